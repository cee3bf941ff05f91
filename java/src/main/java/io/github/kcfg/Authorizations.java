package io.github.kcfg;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Finds Authorization values and labeled secrets. This is a port of sensitive/authorization.go. */
final class Authorizations {
    /** Go also skips delimiters here. Starting at the last delimiter finds the same values without backtracking. */
    private static final String ELEMENT_START = "(?:^|[,;\\r\\n])[^\\pL,;\\r\\n]*+";
    private static final String LABEL = "(?i:token|(?:api|shared)[-_ ]?key|password|secret)";

    private static final Pattern LEADING_BEARER = Pattern.compile(
        ELEMENT_START + "(?i:bearer)[\\s\\pZ\\pC]+[^,;]*[\\pL\\pN]");
    private static final Pattern LEADING_SCHEME = Pattern.compile(
        ELEMENT_START + "(?i:basic|digest|negotiate)[\\s\\pZ\\pC][^,;\\pL\\pN]*"
        + "[\\pL\\pN](?:[a-z]{0,2}(?:[\\s,;]|$)|[a-z]{15}|[a-z]*[^\\s,;a-z])");
    private static final Pattern BEARER_TOKEN = Pattern.compile(
        "(?:Bearer|(?:^|[^A-Za-z])(?i:bearer))\\s+[\\w.~+/-]{16}");
    private static final Pattern HEADER_NAME = Pattern.compile("(?i)authorization");
    private static final Pattern HEADER_SCHEME = Pattern.compile("(?i)(?<!\\w)(?:bearer|basic|token|api[-_]?key)\\s+");
    static final Pattern ORDINARY_WORD = Pattern.compile("^\\pL[a-z]{3,14}\\.?(?:[\\s,;\"'\\\\)\\]}]|\\z)");
    private static final Pattern LABELED_SECRET = Pattern.compile(
        ELEMENT_START + LABEL + "[\\s\\pZ\\pC]+[^\\s,;\\pL\\pN-]*[\\pL\\pN]"
        + "(?:[^\\s,;]{0,2}|[^\\s,;]{15,}|[a-z]*[^\\s,;a-z][^\\s,;]*)\\s*(?:[,;\\r\\n]|$)");
    private static final Pattern LABELED_SECRET_WITH_HYPHEN = Pattern.compile(
        ELEMENT_START + LABEL + "\\s+[^\\s\\pL\\pN]*-[^\\s,;=]+[A-Z]");

    private Authorizations() {
    }

    static boolean hasAuthorization(String text) {
        return Patterns.matchesAny(text, LEADING_SCHEME, LEADING_BEARER, BEARER_TOKEN)
            || hasSchemeAfterHeaderName(text);
    }

    static boolean hasLabeledSecret(String text) {
        return Patterns.matchesAny(text, LABELED_SECRET, LABELED_SECRET_WITH_HYPHEN);
    }

    private static boolean hasSchemeAfterHeaderName(String text) {
        Matcher name = HEADER_NAME.matcher(text);
        if (!name.find())
            return false;
        String rest = Patterns.trimEnd(text.substring(name.end()), " \t\r\n\"'\\)]}");
        Matcher scheme = HEADER_SCHEME.matcher(rest);
        while (scheme.find()) {
            if (!ORDINARY_WORD.matcher(rest.substring(scheme.end())).find())
                return true;
        }
        return false;
    }
}
