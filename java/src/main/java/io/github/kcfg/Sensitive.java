package io.github.kcfg;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Decides which values and names are withheld. This is a port of CheckIdentity and CheckName in package sensitive,
 * which explains the rules and uses the same names for its functions and patterns. Go's further rules for keys and
 * for assignments inside values need no port, because Report sends only Kafka's own keys, and only names and single
 * words as their values. {@link Passwords} finds the values that repeat a password from another key.
 */
final class Sensitive {
    /** Lower than the limit in Go, because Java's regular expressions backtrack and recurse. */
    private static final int MAX_LENGTH = 999;
    private static final int MAX_DECODINGS = 3;
    private static final Pattern ESCAPE_SEQUENCE = Pattern.compile("%[0-9A-Fa-f]{2}|\\\\u00[0-9A-Fa-f]{2}");
    private static final Pattern ESCAPED_SPACE = Pattern.compile("(?<!\\\\)\\\\++[nrt]");
    private static final Pattern SIMPLE_NAME = Pattern.compile("[\\w.,-]*");
    private static final Pattern PEM_HEADER = Pattern.compile("(?<!-)----[- \\t]*(?i:begin)");
    private static final Pattern AZURE_CLIENT_SECRET = Pattern.compile("[0-9]Q~[\\w.~-]{30}");
    private static final Pattern BASE64_KEY = Pattern.compile(
        "(?:^|[^\\w+/-])(?:[\\w+/-]{43}|[\\w+/-]{86}=)=(?:[^\\w=]|$)");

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
            if (SIMPLE_NAME.matcher(text).matches())
                return Tokens.hasToken(text) || Assignments.hasAssignment(text) || Options.hasListedLoginOptions(text);
            if (hasListedForm(text, isName))
                return true;
            String spaced = decodeSpaces(text);
            if (!spaced.equals(text) && hasListedForm(spaced, isName))
                return true;
            if (!ESCAPE_SEQUENCE.matcher(text).find())
                return false;
            text = decodeEscapes(text);
        }
        return true;
    }

    private static boolean hasListedForm(String text, boolean isName) {
        return Logins.hasLogin(text, isName)
            || Tokens.hasToken(text)
            || Patterns.matchesAny(text, PEM_HEADER, AZURE_CLIENT_SECRET, BASE64_KEY)
            || Authorizations.hasAuthorization(text)
            || Authorizations.hasLabeledSecret(text)
            || Options.hasLoginOptions(text)
            || Assignments.hasAssignment(text);
    }

    /** Returns text, and the result of decoding each layer of its escapes. */
    static List<String> decodings(String text) {
        List<String> layers = new ArrayList<>();
        layers.add(text);
        while (layers.size() <= MAX_DECODINGS && ESCAPE_SEQUENCE.matcher(text).find()) {
            text = decodeEscapes(text);
            layers.add(text);
        }
        return layers;
    }

    private static String decodeSpaces(String text) {
        Matcher escape = ESCAPED_SPACE.matcher(text);
        StringBuffer decoded = new StringBuffer();
        while (escape.find()) {
            char letter = text.charAt(escape.end() - 1);
            escape.appendReplacement(decoded, letter == 'n' ? "\n" : letter == 'r' ? "\r" : "\t");
        }
        return escape.appendTail(decoded).toString();
    }

    /** Replaces each escape with its byte. Several escapes can form one UTF-8 character. */
    private static String decodeEscapes(String text) {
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
}
