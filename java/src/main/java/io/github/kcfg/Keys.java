package io.github.kcfg;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Decides whether a key says that its value is a password. This is a port of isPassword in package sensitive, and of
 * what it calls in key.go and glued.go.
 */
final class Keys {
    /** These lists have each word before those that it starts with. */
    private static final List<String> GLUED_ANYWHERE = words(
        "authorization auth cookie keytab key mnemonic pepper sasl security signature token");
    private static final List<String> GLUED_AFTER_NEIGHBOR = words("bearer hmac otp psk salt totp cred pin ssl");
    private static final List<String> GLUED_BEFORE_NEIGHBOR = words("pass psw pw sas sig cred pin ssl");
    private static final List<String> GLUED_WORDS = words(
        String.join(" ", GLUED_ANYWHERE) + " " + String.join(" ", GLUED_AFTER_NEIGHBOR) + " " + String.join(" ", GLUED_BEFORE_NEIGHBOR));
    private static final List<String> NEIGHBORS = words(
        "access account admin alg api app auth aws azure backup base basic blob broker bytes ca cache card cert"
        + " cipher client cluster code config consumer content cookie crypto current data database db default device digest"
        + " enable encrypt endpoint engine env file hash header hex host http id jaas kafka key ldap list location login mail master"
        + " material mode mongo mqtt mysql name new number old param password path pem phrase policy postgres primary private prod producer protocol"
        + " provider proxy raw redis registry request root scheme secondary secret seed server service session sha shared sign sim smtp"
        + " source store str text tls token trust type uri url use val vault verify version webhook wifi user");
    private static final List<String> UNSPLIT_WORDS = words(Assignments.ORDINARY_WORDS.replace('|', ' ')
        + " authed authentic author oauth oauthbearer cookiecutter cybersecurity"
        + " insecurity keyboard keycap keycloak keydb keydown keyed keyframe keyhole keying keyless keynote keypad keypress keyspace keystone"
        + " keystore keystroke keyword mickey peppered peppermint pepperoni saltation salted salting saltlake saltstack saltwater sassign"
        + " tokenisa tokenise tokenisi tokeniz tokenless tokenomic tokensper");

    private static final Pattern CAMEL_BOUNDARY = Pattern.compile("(?<=[a-z])(?=[A-Z])|(?<=.)(?=[A-Z][a-z])");
    private static final Pattern SECRET_WORD = Pattern.compile(Assignments.SECRET_WORDS);
    private static final Pattern LAST_SECRET_WORD = Pattern.compile("(?:" + Assignments.SECRET_WORDS + ")s?$");
    private static final Pattern PASSWORD_WORD = Pattern.compile("password|passwd|passphrase|pwd");
    private static final Pattern SECRET_RUN = Pattern.compile("(?!.*(?:" + Assignments.ORDINARY_WORDS + ")s?$)"
        + "(?:.*(?:token|pass|pw|psw|sas|authorization|signature|sig|key|cookie)"
        + "|auth|cred|pin|salt|bearer|psk|hmac|otp|totp|keytab|pepper|mnemonic)s?");
    private static final Pattern DESCRIBING_KEY = Pattern.compile(
        "(?:(?:^|[^a-z]|app|client|key|secret|token)id|algorithm|alias|audience|bytes|class|cluster|dir|domain|endpoint|env|field|file|"
        + "format|group|host|issuer|length|location|mechanism|method|mode|[^a-z]ms|name|namespace|path|policy|prefix|principal|protocol|"
        + "provider|queue|realm|ref|region|role|scope|server|service|size|source|timeout|topic|ttl|type|uri|url|user|version)s?[^a-z]*$");
    private static final Pattern CONTENT_WORD = Pattern.compile(
        "(?:[^a-z]*(?:base|code|data|hash|header|hex|phrase|seed|str|string|text|val|value))?[^a-z]*$");
    private static final Pattern PLAIN_WORD = Pattern.compile("(?:[a-z]+[0-9][a-z]+|[a-z]*(?:[A-Z][a-z]{2,})*+(?:I[dD])?|[A-Z]*)[0-9]*");

    private Keys() {
    }

    private static List<String> words(String text) {
        return Arrays.asList(text.split(" "));
    }

    static boolean isPassword(String written, String value) {
        String key = splitGluedWords(CAMEL_BOUNDARY.matcher(written).replaceAll("."));
        boolean namesSecret = SECRET_WORD.matcher(key).find() || endsWithSecretWord(key)
            || Arrays.stream(key.split("[^a-z]+")).anyMatch(word -> SECRET_RUN.matcher(word).matches());
        if (!namesSecret || DESCRIBING_KEY.matcher(key).find())
            return false;
        Matcher content = CONTENT_WORD.matcher(key);
        String subject = content.find() ? key.substring(0, content.start()) : key;
        String last = subject.replaceFirst("(?s).*[^a-z]", "");
        return PASSWORD_WORD.matcher(key).find() || endsWithSecretWord(subject)
            || SECRET_RUN.matcher(last).matches() && !last.matches("keys?")
            || !Arrays.stream(value.split("[-_./:, ]")).allMatch(word -> PLAIN_WORD.matcher(word).matches());
    }

    private static boolean endsWithSecretWord(String key) {
        return LAST_SECRET_WORD.matcher(key.replaceAll("[^a-z]", "")).find();
    }

    private static String splitGluedWords(String written) {
        String key = written.toLowerCase(Locale.ROOT);
        StringBuilder split = new StringBuilder();
        for (int i = 0; i < key.length();) {
            int end = gluedWordEnd(key, i);
            if (end == i) {
                split.append(key.charAt(i++));
                continue;
            }
            split.append(isLetterAt(key, i - 1) ? "." : "").append(key, i, end).append(isLetterAt(key, end) ? "." : "");
            i = end;
        }
        return split.toString();
    }

    private static int gluedWordEnd(String key, int start) {
        for (String word : GLUED_WORDS) {
            int end = start + word.length();
            if (!key.startsWith(word, start) || isInUnsplitWord(key, start, end))
                continue;
            if (GLUED_AFTER_NEIGHBOR.contains(word) && isLetterAt(key, start - 1)
                && NEIGHBORS.stream().noneMatch(key.substring(0, start)::endsWith))
                continue;
            if (key.startsWith("s", end) && !hasNeighborAt(key, end))
                end++;
            if (!isLetterAt(key, end) || !GLUED_BEFORE_NEIGHBOR.contains(word) && isLetterAt(key, end + 1) || hasNeighborAt(key, end))
                return end;
        }
        return start;
    }

    private static boolean hasNeighborAt(String key, int i) {
        return NEIGHBORS.stream().anyMatch(word -> key.startsWith(word, i));
    }

    private static boolean isInUnsplitWord(String key, int start, int end) {
        return UNSPLIT_WORDS.stream().anyMatch(word -> word.length() > end - start
            && key.substring(Math.max(0, end - word.length()), Math.min(key.length(), start + word.length())).contains(word));
    }

    private static boolean isLetterAt(String key, int i) {
        return i >= 0 && i < key.length() && key.charAt(i) >= 'a' && key.charAt(i) <= 'z';
    }
}
