package io.github.kcfg;

import java.util.regex.Pattern;

/** Finds secrets in command-line options. This is a port of sensitive/option.go. */
final class Options {
    /** The user is matched up to its first character that is not a digit, so that Java need not try each of them. */
    private static final Pattern USER_OPTION_WITH_PASSWORD = Pattern.compile(
        "(?:^|[\\s\"',;\\[])(?:-u|--(?:proxy-)?user)[\\s\"',=]+[0-9]*+[^\\s:0-9][^\\s:]*+:/?[^\\s/]");
    private static final Pattern USER_AND_PASSWORD_OPTIONS = Pattern.compile(
        "(?:^|[\\s,;])-[uU][\\s=]+\\S+\\s(?:.*\\s)?-[pP][\\s=]+[0-9.:]*[^\\s0-9.:/-]");
    /** The atomic group stops at the first -u. A later one finds nothing more, and trying each takes quadratic time. */
    private static final Pattern LISTED_USER_AND_PASSWORD_OPTIONS = Pattern.compile(
        "(?s)^(?>.*?(?:^|[\\s\"',;\\[])-[uU][\\s\"',=]).+[\\s\"',]-[pP][\\s\"',=]+"
        + "(?:[0-9.:\\]}][0-9.:\\]}=-]*)?[^\\s\"',=0-9.:\\]}/-]");
    private static final Pattern COMMAND_OPTION = Pattern.compile(
        "((?:^|[\\s\"',;\\[])--?[A-Za-z][\\w.-]*)(?:[\\s\"',]+([^\\s\"',-])|\\s+([\"'][,\"']*-))");

    private Options() {
    }

    static boolean hasLoginOptions(String text) {
        return Patterns.matchesAny(text, USER_OPTION_WITH_PASSWORD, USER_AND_PASSWORD_OPTIONS)
            || hasListedLoginOptions(text);
    }

    static boolean hasListedLoginOptions(String text) {
        return LISTED_USER_AND_PASSWORD_OPTIONS.matcher(text).find();
    }

    static String asAssignments(String text) {
        return COMMAND_OPTION.matcher(text).replaceAll("$1=$2$3");
    }
}
