package io.github.kcfg;

import static io.github.kcfg.Patterns.trimEnd;

import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

import org.apache.kafka.common.config.types.Password;

/**
 * Holds the passwords in a client's configuration, so that no reported value repeats one. This is a port of
 * sensitive/password.go, which explains the rules.
 */
final class Passwords {
    private static final int MIN_LENGTH = 6;
    private static final int MAX_LENGTH = 128;
    /** A longer value is searched for logins in overlapping parts, because Java's regular expressions backtrack. */
    private static final int PART_LENGTH = 998;
    private static final int MAX_TEXT_LENGTH = 32767;

    private static final Pattern[] URL_PASSWORDS = {
        Pattern.compile("/\\\\?/[^\\s:/]*:(\\S+?)@[^\\s@,;/]*+(?:[\\s,;/]|$)"), Pattern.compile("/\\\\?/[^\\s:/]*:(\\S+)@")};
    private static final Pattern[] DSN_PASSWORDS = {
        Pattern.compile("[\\w.-]:(\\S+?)@[^\\s@,;/]*+(?:[\\s,;/]|$)"), Pattern.compile("[\\w.-]:(\\S+)@")};
    private static final Pattern ORACLE_PASSWORD = Pattern.compile("\\w/\"?(\\S+?)\"?@[^\\s@]*+(?:\\s|$)");
    private static final Pattern[] OPTION_PASSWORDS = {
        Pattern.compile("(?:^|\\s)(?:-u|--(?:proxy-)?user)[\\s=]+[\"']?[^\\s:]+:([^\\s\"']+)"),
        Pattern.compile("(?:^|\\s)-[uU]\\s.*\\s-[pP]\\s+[\"']?([^\\s\"']+)")};
    private static final Pattern LABELED_PASSWORD = Pattern.compile(
        "(?i)\\b(?:bearer|basic|token|api[-_]?key|password|secret)\\s+([^\\s,;\"']+)");
    private static final Pattern QUOTED_PASSWORD = Pattern.compile(
        "\"((?:[^\"\\\\]|\\\\.)*+)|'((?:[^'\\\\]|\\\\.)*+)|\\\\\"(.*?)\\\\\"");
    private static final Pattern OPTION_BEFORE_VALUE = Pattern.compile(
        "((?:^|[\\s\"',;\\[])--?[A-Za-z][\\w.-]*+)[\"']?[\\s,]++([^\\s,-])");
    private static final Pattern NAME_KEY = Pattern.compile(
        "client.id|client.rack|group.id|group.instance.id|transactional.id|application.id|kcfg.application.name");
    private static final List<String> VALUE_ENDS = Arrays.asList("\\s", "[\\s;]", "[\\s;,&\"')\\]}]");
    private static final Pattern PLACEHOLDER = Pattern.compile(
        "(?i)anonymous|bearer|default|disabled|enabled|kerberos|oauth2|optional|required");

    private final Set<String> all = new HashSet<>();

    /** Reads every key of the client, including the application's own, which are never reported. */
    Passwords(Map<?, ?> configs) {
        configs.forEach((key, value) -> {
            // Other objects are skipped, because their toString is the application's code.
            if (value instanceof Password)
                addEntry(String.valueOf(key), ((Password) value).value(), true);
            else if (value instanceof String)
                addEntry(String.valueOf(key), (String) value, false);
            else if (value instanceof List)
                ((List<?>) value).stream().filter(String.class::isInstance).forEach(e -> addEntry(String.valueOf(key), (String) e, false));
        });
    }

    /** Returns whether text contains one of the passwords, as written or after its escapes are decoded. */
    boolean areIn(String text) {
        return !all.isEmpty() && Sensitive.decodings(text).stream().anyMatch(decoded -> all.stream().anyMatch(decoded::contains));
    }

    private void addEntry(String key, String written, boolean hasPasswordType) {
        if (written == null)
            return;
        String value = start(written, MAX_TEXT_LENGTH).trim();
        if (hasPasswordType || isPassword(key, value)) {
            add(value);
            for (String element : value.split(",")) {
                add(element);
                add(element.substring(element.indexOf(':') + 1));
            }
        }
        // A name that is sent, such as orders:eu-west-1@pod-7, must not withhold itself.
        if (!NAME_KEY.matcher(key).matches() || Sensitive.reason(value, true) != null)
            addEmbedded(value);
    }

    private static boolean isPassword(String key, String value) {
        return value.length() >= MIN_LENGTH && Keys.isPassword(start(key, PART_LENGTH), start(value, MAX_LENGTH));
    }

    private void addEmbedded(String written) {
        for (String text : Sensitive.decodings(written)) {
            for (int i = 0; i == 0 || i + PART_LENGTH / 2 < text.length(); i += PART_LENGTH / 2)
                addLogins(start(text.substring(i), PART_LENGTH));
            for (Matcher match = LABELED_PASSWORD.matcher(text); match.find();) {
                if (!Authorizations.ORDINARY_WORD.matcher(match.group(1)).find())
                    add(match.group(1));
            }
            addAssigned(text);
            String rewritten = Assignments.SPACED_KEY.matcher(OPTION_BEFORE_VALUE.matcher(text).replaceAll("$1=$2")).replaceAll("$1key");
            if (!rewritten.equals(text))
                addAssigned(rewritten);
        }
    }

    private void addLogins(String text) {
        addMatches(text, OPTION_PASSWORDS);
        if (!text.contains("@"))
            return;
        if (Logins.hasUrlWithUser(text))
            addMatches(text, URL_PASSWORDS);
        if (Logins.hasUserAndPassword(text, false) || Logins.hasDsn(text, false))
            addMatches(text, DSN_PASSWORDS);
        if (Logins.hasOracleLogin(text))
            addMatches(text, ORACLE_PASSWORD);
        Logins.passwordsLikePaths(text).forEach(this::add);
    }

    private void addMatches(String text, Pattern... patterns) {
        for (Pattern pattern : patterns) {
            for (Matcher match = pattern.matcher(text); match.find();)
                add(match.group(1));
        }
    }

    private void addAssigned(String text) {
        for (int i = 1; i < text.length(); i++) {
            if (text.charAt(i) != '=' && text.charAt(i) != ':' || Assignments.endsHostOrScheme(text, i))
                continue;
            String before = trimEnd(text.substring(Math.max(0, i - MAX_LENGTH), i), " \t\"'\\");
            String name = before.substring(trimEnd(before, Tokens.BASE64_URL_ALPHABET + ".").length());
            String rest = text.substring(i + 1, Math.min(text.length(), i + 1 + MAX_LENGTH)).replaceFirst("^[ \t]+", "");
            Matcher match = QUOTED_PASSWORD.matcher(rest);
            if (match.lookingAt()) {
                String quoted = match.group(1) != null ? match.group(1) : match.group(2) != null ? match.group(2) : match.group(3);
                addIfPassword(name, quoted);
                addIfPassword(name, quoted.replaceAll("\\\\(.)", "$1"));
            } else {
                VALUE_ENDS.forEach(end -> addIfPassword(name, rest.split(end, 2)[0]));
            }
        }
    }

    private void addIfPassword(String name, String value) {
        if (isPassword(name, value))
            add(value);
    }

    private void add(String candidate) {
        for (String password : Sensitive.decodings(candidate.trim())) {
            if (password.length() >= MIN_LENGTH && !PLACEHOLDER.matcher(password).matches())
                all.add(start(password, MAX_LENGTH));
        }
    }

    private static String start(String text, int length) {
        return text.substring(0, Math.min(text.length(), length));
    }
}
