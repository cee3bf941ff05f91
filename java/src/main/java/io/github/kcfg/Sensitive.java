package io.github.kcfg;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Decides which values and names are withheld. This is a port of CheckIdentity and CheckName in package sensitive,
 * which explains the rules. Go's further rules for keys and for assignments inside values need no port, because
 * Report sends only Kafka's own keys, and only names and single words as their values.
 */
final class Sensitive {
    /** Lower than the limit in Go, because Java's regular expressions backtrack and recurse. */
    private static final int MAX_LENGTH = 999;
    private static final int MAX_DECODINGS = 3;
    private static final Pattern LISTED_USER_AND_PASSWORD = Pattern.compile(
        "(?s)(?:^|[\\s\"',;\\[])-[uU][\\s\"',=].+[\\s\"',]-[pP][\\s\"',=]+(?:[0-9.:\\]}][0-9.:\\]}=-]*)?[^\\s\"',=0-9.:\\]}/-]");
    private static final Pattern[] CREDENTIAL_PATTERNS = {
        Pattern.compile(":\\\\?/\\\\?/[^/?#\\r\\n]*@"),
        Pattern.compile("(?:^|[^\\w/])/\\\\?/[^\\s/?#]+@"),
        Pattern.compile(":\\\\?/\\\\?/[^\\s/?#@:\\[]*:[0-9]*[^\\s0-9/?#@,][^\\s@]*@"),
        Pattern.compile("://(?:[\\w.-]{2,})?:[/?#,][^\\s@]*@"),
        Pattern.compile("(?i)(?:sql|postgres|mariadb|sqlserver|oracle|clickhouse|rediss?|amqps?|mongodb)(?:\\+\\w+)?://[\\w.-]*:[^\\s=@]+@"),
        Pattern.compile(":.+@(?:tcp[46]?|unix|cloudsql[\\w-]*)\\("),
        Pattern.compile("\\w[:/][^@\\r\\n]*[^\\s@:/]@[\\w.-]+:[0-9]+/\\w"),
        Pattern.compile("(?:^|[\\s,;\"'=(\\[])[\\w.-]+:[^\\s/](?:\\S*|.*[^\\s\"'=])@/(?:[^/]|$)"),
        Pattern.compile("(?i)jdbc:oracle:\\w+:[^/@]+/[^@]+@"),
        Pattern.compile("----[- \\t]*(?i:begin)"),
        Pattern.compile("[0-9]Q~[\\w.~-]{30}"),
        Pattern.compile("(?:^|[^\\w+/-])(?:[\\w+/-]{43}|[\\w+/-]{86}=)=(?:[^\\w=]|$)"),
        Pattern.compile("(?i)(?:^|[,;\\r\\n])\\PL*bearer[\\s\\pZ\\pC]+[^,;]*[\\pL\\pN]"),
        Pattern.compile("(?:^|[,;\\r\\n])\\PL*(?i:basic|digest|negotiate)[\\s\\pZ\\pC][^,;\\pL\\pN]*"
            + "[\\pL\\pN](?:[a-z]{0,2}(?:[\\s,;]|$)|[a-z]{15}|[a-z]*[^\\s,;a-z])"),
        Pattern.compile("(?:^|[,;\\r\\n])\\PL*(?i:token|(?:api|shared)[-_ ]?key|password|secret)[\\s\\pZ\\pC]+"
            + "[^\\s,;\\pL\\pN-]*[\\pL\\pN](?:[^\\s,;]{0,2}|[^\\s,;]{15,}|[^\\s,;]*[^\\s,;a-z][^\\s,;]*)\\s*(?:[,;\\r\\n]|$)"),
        Pattern.compile("(?:^|[,;\\r\\n])\\PL*(?i:token|(?:api|shared)[-_ ]?key|password|secret)\\s+[^\\s\\pL\\pN]*-[^\\s,;=]+[A-Z]"),
        Pattern.compile("(?:^|[\\s\"',;\\[])(?:-u|--(?:proxy-)?user)[\\s\"',=]+[^\\s:]*[^\\s:0-9][^\\s:]*:/?[^\\s/]"),
        Pattern.compile("(?:^|[\\s,;])-[uU][\\s=]+\\S+\\s(?:.*\\s)?-[pP][\\s=]+[0-9.:]*[^\\s0-9.:/-]"),
        LISTED_USER_AND_PASSWORD
    };
    private static final Pattern ESCAPE_SEQUENCE = Pattern.compile("%[0-9A-Fa-f]{2}|\\\\u00[0-9A-Fa-f]{2}");
    private static final Pattern NUMBERED_CLIENT_ID = Pattern.compile("^[\\w.-]+:(?:(?:[a-z]+|v?[0-9]+)[:._/-])*v?[0-9]+@[\\w.:-]+$");
    private static final Pattern DSN = Pattern.compile("(?:^|[\\s,;\"'=(\\[])((\\w[\\w.@-]*):(@*[^\\s@]+)@([^\\s,;\"']+))");
    private static final Pattern NOT_CREDENTIALS = Pattern.compile("^(?:[^:]+:(?:\\\\?/\\\\?/|[0-9]+[/,;\"']|[0-9]+:[\\w-]+,)|[A-Z]:[/\\\\]|(?:User|mailto|jdbc|arn|urn|file|classpath|git@[\\w.-]+):)");
    private static final Pattern VERSION_OR_DIGEST = Pattern.compile("^(?:sha256:|v[0-9]+(?:\\.|$)|[0-9]+\\.[0-9]+\\.[0-9]+$)");
    private static final Pattern MAIL_DOMAIN = Pattern.compile("^[\\w.-]+\\.[A-Za-z]+$");
    private static final Pattern COMMAND_OPTION = Pattern.compile("((?:^|[\\s\"',;\\[])--?[A-Za-z][\\w.-]*)(?:[\\s\"',]+([^\\s\"',-])|\\s+([\"'][,\"']*-))");
    private static final Pattern EMPTY_VALUE = Pattern.compile("^[\\s=:>]+(?:(?:\"\"|''|\\\\\"\\\\\")\\s*[,;&)\\]}]|[,;&)\\]}\\s\"'\\\\]*$)");
    private static final Pattern QUOTED_VALUE = Pattern.compile("^[\\s=:>]+(?:\"[^\"]+\"|'[^']+')");
    private static final Pattern QUANTITY_VALUE = Pattern.compile("^(?:[0-9]{1,7}|true|false|\\[\\])(?:[\\s,;&\"'}]|$)");
    private static final Pattern SPACED_KEY = Pattern.compile("(\\w)[ \\t](?i:key)\\b");
    private static final Pattern LEADING_NUMBER = Pattern.compile("^:[0-9]+(?:[\\s\\p{Punct}]|$)");
    private static final String LAST_NUMBER = "[0-9]{1,5}[\"'\\\\)\\]}>.,;]*(?:\\s|$|\",\")";
    private static final String PORT_IN_TEXT = "[0-9]{2,5}[,;:\"'\\\\)\\]}]";
    private static final String PORT_IN_URL = "[0-9]{2,5}(?:/|[?&][\\w.-]+=)";
    private static final String WEIGHT_IN_LIST = "[0-9]{1,5}(?:,[\\w./-]+:|[;|][\\w./-]+:[0-9])";
    private static final String VERSION_OR_TAG = "[0-9]{1,5}(?:\\.[0-9]|-[a-z]{3}|@sha256:)";
    private static final String BUILD_OR_RANGE = "[0-9]{1,5}-(?:SNAPSHOT|rc[0-9]+|[0-9a-f]{7,}|[0-9-]{4,5})(?:[\\s,;\"'\\]}]|$)";
    private static final Pattern LEADING_PORT = Pattern.compile(
        "^:(?:" + String.join("|", LAST_NUMBER, PORT_IN_TEXT, PORT_IN_URL, WEIGHT_IN_LIST, VERSION_OR_TAG, BUILD_OR_RANGE) + ")");
    private static final Pattern SECRET_WORD = Pattern.compile("(?:password|passwd|passphrase|passcode|pwd|pswd|secret|credential|creds"
        + "|jwt|userinfo|basicauth|apikey|accesskey|accountkey|authkey|encryptionkey|licensekey"
        + "|masterkey|privatekey|secretkey|sharedkey|signingkey|storagekey|subscriptionkey)$");
    private static final Pattern SECRET_SUFFIX = Pattern.compile("(?:token|pass|pw|sas|credentials|authorization|signature|sig)$");
    private static final Pattern ORDINARY_WORD = Pattern.compile("(?:bypass|compass|trespass|surpass|overpass|underpass|kansas|monkey|turkey"
        + "|donkey|hockey|jockey|whiskey|lackey)$");
    private static final Pattern USER_AND_PASSWORD = Pattern.compile("([^:@]+):[^@]+@(.+)", Pattern.DOTALL);
    private static final String QUOTES_AND_SPACES = " \t\"'\\";

    private Sensitive() {
    }

    /**
     * Returns why a string is withheld, or null if it may be sent. isName is true for a client ID or group
     * instance ID.
     */
    static String reason(String text, boolean isName) {
        if (text.length() > MAX_LENGTH)
            return "value is longer than " + MAX_LENGTH + " characters";
        if (hasCredential(text, isName))
            return "value looks like a credential";
        if (!UTF_8.newEncoder().canEncode(text))
            return "value is not valid UTF-8";
        return null;
    }

    private static boolean hasCredential(String text, boolean isName) {
        for (int i = 0; i <= MAX_DECODINGS; i++) {
            if (Tokens.hasToken(text))
                return true;
            if (text.matches("[\\w.,-]*"))
                return hasAssignment(text) || LISTED_USER_AND_PASSWORD.matcher(text).find();
            if (matchesCredentialPattern(text) || hasUserAndPassword(text, isName) || hasDsn(text, isName) || hasAssignment(text))
                return true;
            if (!ESCAPE_SEQUENCE.matcher(text).find())
                return false;
            text = decode(text);
        }
        return true;
    }

    /** Replaces each escape with its byte. Several escapes can form one UTF-8 character. */
    private static String decode(String text) {
        Matcher escape = ESCAPE_SEQUENCE.matcher(new String(text.getBytes(UTF_8), ISO_8859_1));
        StringBuffer bytes = new StringBuffer();
        while (escape.find()) {
            String hex = escape.group().substring(escape.group().length() - 2);
            escape.appendReplacement(bytes, "");
            bytes.append((char) Integer.parseInt(hex, 16));
        }
        escape.appendTail(bytes);
        return new String(bytes.toString().getBytes(ISO_8859_1), UTF_8);
    }

    private static boolean matchesCredentialPattern(String text) {
        return Arrays.stream(CREDENTIAL_PATTERNS).anyMatch(pattern -> pattern.matcher(text).find());
    }

    private static boolean hasUserAndPassword(String text, boolean isName) {
        for (String field : text.split("[ \t\r\n,;\"'/]")) {
            Matcher candidate = USER_AND_PASSWORD.matcher(field);
            if (!candidate.matches() || isName && NUMBERED_CLIENT_ID.matcher(field).find())
                continue;
            String host = candidate.group(2);
            boolean isAddress = candidate.group(1).matches("User|mailto") && host.matches("[^:(]*");
            if (!isAddress && !field.matches("(?i)jdbc:oracle:(thin|oci):@.*") && !host.startsWith("sha256:"))
                return true;
        }
        return false;
    }

    private static boolean hasDsn(String text, boolean isName) {
        Matcher match = DSN.matcher(text);
        while (match.find()) {
            String candidate = match.group(1);
            String address = match.group(4);
            if (NOT_CREDENTIALS.matcher(candidate).find() || VERSION_OR_DIGEST.matcher(address).find() || isName && NUMBERED_CLIENT_ID.matcher(candidate).find())
                continue;
            boolean isMailInList = match.group(3).matches(".*[,;\"'].*") && MAIL_DOMAIN.matcher(address).find();
            if (!isMailInList)
                return true;
        }
        return false;
    }

    private static boolean hasAssignment(String original) {
        String text = COMMAND_OPTION.matcher(original).replaceAll("$1=$2$3");
        text = SPACED_KEY.matcher(text).replaceAll("$1key");
        for (int i = 1; i < text.length(); i++) {
            if (text.charAt(i) != '=' && text.charAt(i) != ':' || endsHostOrScheme(text, i))
                continue;
            String value = text.substring(i).replaceFirst("^[ \t\r\n\"'\\\\=:>]+", "");
            if (value.isEmpty() || EMPTY_VALUE.matcher(text.substring(i)).find() && !QUOTED_VALUE.matcher(text.substring(i)).find())
                continue;
            String name = trimEnd(text.substring(0, i), QUOTES_AND_SPACES);
            String singular = name.replaceFirst("[sS]\\z", "");
            if (endsWithSecretName(name) || endsWithSecretName(singular) && !QUANTITY_VALUE.matcher(value).find())
                return true;
        }
        return false;
    }

    private static boolean endsWithSecretName(String quoted) {
        String text = trimEnd(quoted, QUOTES_AND_SPACES);
        String before = trimEnd(text, Tokens.BASE64_URL_ALPHABET + ".");
        String[] words = text.substring(before.length()).toLowerCase(Locale.ROOT).split("[^a-z]+");
        if (words.length == 0)
            return false;
        String name = String.join("", words);
        String last = words[words.length - 1];
        boolean inQuery = before.endsWith("?") || before.endsWith("&");
        return SECRET_WORD.matcher(name).find()
            || SECRET_SUFFIX.matcher(last).find() && !ORDINARY_WORD.matcher(last).find()
            || inQuery && name.matches("key|auth|code");
    }

    private static boolean endsHostOrScheme(String text, int i) {
        String word = text.substring(trimEnd(text.substring(0, i), Tokens.BASE64_URL_ALPHABET + ".").length(), i);
        Pattern port = word.matches("(?i)password|passwd|pass|pwd") ? LEADING_PORT : LEADING_NUMBER;
        return Tokens.isAlnum(text.charAt(i - 1)) && (text.startsWith("://", i) || port.matcher(text.substring(i)).find());
    }

    private static String trimEnd(String text, String characters) {
        int end = text.length();
        while (end > 0 && characters.indexOf(text.charAt(end - 1)) >= 0)
            end--;
        return text.substring(0, end);
    }
}
