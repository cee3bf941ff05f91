package io.github.kcfg;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Finds credentials before an @. This is a port of sensitive/login.go.
 *
 * <p>Unlike in Go, some patterns start with an atomic group, (?>...). It stops at the first place where a login can
 * start. A later start finds nothing more, and trying each one would take quadratic time.
 */
final class Logins {
    private static final Pattern URL_WITH_USER = Pattern.compile(":\\\\?/\\\\?/[^/?#\\r\\n]*@");
    private static final Pattern URL_WITHOUT_SCHEME = Pattern.compile("(?:^|[^\\w/])/\\\\?/[^\\s/?#]+@");
    private static final Pattern URL_WITH_DELIMITER_IN_PASSWORD = Pattern.compile(
        ":\\\\?/\\\\?/[^\\s/?#@:\\[]*:[0-9]*[^\\s0-9/?#@,][^\\s@]*@");
    private static final Pattern URL_WITH_DELIMITER_FIRST = Pattern.compile("://(?:[\\w.-]{2,})?:[/?#,][^\\s@]*@");
    private static final Pattern DATABASE_URL = Pattern.compile(
        "(?i)(?:sql|postgres|mariadb|sqlserver|oracle|clickhouse|rediss?|amqps?|mongodb)"
        + "(?:\\+\\w+)?://[\\w.-]*:[^\\s=@]+@");

    private static final Pattern BASE64_AFTER_PORT = Pattern.compile(":([0-9]+/[A-Za-z0-9+/]{8,})(={0,2})@");
    private static final String CAPITALIZED_WORD = "[A-Z]+[a-z]{3,}[0-9]*|[A-Z][a-z]{2}|[A-Z][aeiouy]|[AEIOU][a-z]|Mc";
    /** The repeated group is possessive, because Java would otherwise recurse once for each word. */
    private static final Pattern PATH_ELEMENT = Pattern.compile(
        "[a-z0-9]*|[A-Z0-9]*|[A-Z]?[a-z]+[A-Z]{1,4}|(?:[a-z]*|[A-Z])[0-9]?(?:" + CAPITALIZED_WORD + ")*+(?:ID|V?[0-9]*)");

    private static final Pattern ORACLE_URL = Pattern.compile("(?is)jdbc:oracle:\\w+:[^/@]+/.+@");
    private static final Pattern ORACLE_URL_WITHOUT_LOGIN = Pattern.compile("(?i)jdbc:oracle:\\w+:/?@");
    private static final String ORACLE_EASY_CONNECT = "(?:tcps?:)?//[\\w\\[]";
    private static final String ORACLE_SERVICE = "[\\w.-]+:[0-9]+/\\w";
    private static final String ORACLE_SID = "[\\w.-]+:15[0-9]{2}:[A-Za-z]";
    private static final String ORACLE_DESCRIPTOR = "\\(\\s*(?i:description|address)";
    private static final Pattern ORACLE_LOGIN = Pattern.compile("(?dm)^(?>.*?[\\w$#\\]\"]/).+@\\\\?[\"']?(?:"
        + String.join("|", ORACLE_EASY_CONNECT, ORACLE_SERVICE, ORACLE_SID, ORACLE_DESCRIPTOR) + ")");

    private static final Pattern USER_AND_PASSWORD = Pattern.compile("([^:@]+):[^@]+@(.+)", Pattern.DOTALL);
    /** The repeated group is possessive, because Java would otherwise recurse once for each repetition. */
    private static final Pattern NUMBERED_CLIENT_ID = Pattern.compile(
        "^[\\w.-]+:(?:(?:[a-z]+|v?[0-9]+)[:._/-])*+v?[0-9]+@[\\w.:-]+$");

    private static final Pattern DSN_WITH_NETWORK = Pattern.compile(
        "(?m)^(?>.*?:).+@(?:tcp[46]?|unix|cloudsql[\\w-]*)\\(");
    private static final Pattern DSN_WITH_PORT_AND_PATH = Pattern.compile(
        "(?:^|[@\\r\\n])(?>[^@\\r\\n]*?\\w[:/])[^@\\r\\n]*[^\\s@:/]@[\\w.-]+:[0-9]+/\\w");
    /** The user and the first character of the password. The two patterns below are dsnWithoutAddress in Go. */
    private static final String DSN_START = "(?<![^\\s,;\"'=(\\[])[\\w.-]+:[^\\s/]";
    private static final Pattern DSN_WITHOUT_ADDRESS = Pattern.compile(
        "(?<!\\S)(?>\\S*?" + DSN_START + ")\\S*@/(?:[^/]|$)");
    private static final Pattern DSN_WITH_SPACES_WITHOUT_ADDRESS = Pattern.compile(
        "(?dm)^(?>.*?" + DSN_START + ").*[^\\s\"'=]@/(?:[^/]|$)");
    private static final Pattern DSN = Pattern.compile(
        "(?:^|[\\s,;\"'=(\\[])((\\w[\\w.@-]*):(@*+[^\\s@]++)@([^\\s,;\"']+))");
    private static final Pattern NOT_CREDENTIALS = Pattern.compile(
        "^(?:[^:]+:(?:\\\\?/\\\\?/|[0-9]+[/,;\"']|[0-9]+:[\\w-]+,)|[A-Z]:[/\\\\]"
        + "|(?:User|mailto|jdbc|arn|urn|file|classpath|git@[\\w.-]+):)");
    private static final Pattern VERSION_OR_DIGEST = Pattern.compile(
        "^(?:sha256:|v[0-9]+(?:\\.|$)|[0-9]+\\.[0-9]+\\.[0-9]+$)");
    private static final Pattern MAIL_DOMAIN = Pattern.compile("^[\\w.-]+\\.[A-Za-z]+$");
    private static final Pattern TAGS_AND_MAILBOX = Pattern.compile(
        "#?[\\pL\\w.:/=+-][\\pL\\w.:/=+,;-]*[,;][\\pL\\w.:/=+-]+");
    private static final Pattern QUOTED_MAILBOX = Pattern.compile(
        "(?:^|[:=,\\[{])[\"'](?:User:|mailto:)?[\\pL\\w.+,/-]+\\z");

    private Logins() {
    }

    static boolean hasLogin(String text, boolean isName) {
        if (!text.contains("@"))
            return false;
        return hasUrlWithUser(text) || hasOracleLogin(text) || hasUserAndPassword(text, isName) || hasDsn(text, isName)
            || !passwordsLikePaths(text).isEmpty();
    }

    /** Returns the base64 passwords of logins such as depot:2/RMaEfTX6Idq@db, which start like a port and a path. */
    static List<String> passwordsLikePaths(String text) {
        List<String> passwords = new ArrayList<>();
        for (Matcher match = BASE64_AFTER_PORT.matcher(text); match.find();) {
            String encoded = match.group(1);
            String padding = match.group(2);
            if (!Arrays.stream(encoded.split("[/+]")).allMatch(element -> PATH_ELEMENT.matcher(element).matches()))
                passwords.add(encoded + padding);
        }
        return passwords;
    }

    static boolean hasUrlWithUser(String text) {
        return Patterns.matchesAny(text,
            URL_WITH_USER, URL_WITHOUT_SCHEME, URL_WITH_DELIMITER_IN_PASSWORD, URL_WITH_DELIMITER_FIRST, DATABASE_URL);
    }

    static boolean hasOracleLogin(String text) {
        return ORACLE_URL.matcher(text).find()
            || ORACLE_LOGIN.matcher(ORACLE_URL_WITHOUT_LOGIN.matcher(text).replaceAll(" ")).find();
    }

    static boolean hasUserAndPassword(String text, boolean isName) {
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

    static boolean hasDsn(String text, boolean isName) {
        if (Patterns.matchesAny(text,
            DSN_WITH_NETWORK, DSN_WITH_PORT_AND_PATH, DSN_WITHOUT_ADDRESS, DSN_WITH_SPACES_WITHOUT_ADDRESS))
            return true;
        Matcher match = DSN.matcher(text);
        while (match.find()) {
            String candidate = match.group(1);
            String password = match.group(3);
            String address = match.group(4);
            boolean isHarmless = NOT_CREDENTIALS.matcher(candidate).find()
                || VERSION_OR_DIGEST.matcher(address).find()
                || isName && NUMBERED_CLIENT_ID.matcher(candidate).find()
                || isMailAddress(password, address, text.substring(match.end()));
            if (!isHarmless)
                return true;
        }
        return false;
    }

    private static boolean isMailAddress(String password, String address, String rest) {
        if (!MAIL_DOMAIN.matcher(address).find())
            return false;
        boolean isQuoted = QUOTED_MAILBOX.matcher(password).find() && (rest.contains("\"") || rest.contains("'"));
        return isQuoted || TAGS_AND_MAILBOX.matcher(password).matches();
    }
}
