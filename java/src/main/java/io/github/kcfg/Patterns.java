package io.github.kcfg;

import java.util.Arrays;
import java.util.regex.Pattern;

/** Helpers for the classes that {@link Sensitive} calls. */
final class Patterns {
    private Patterns() {
    }

    static boolean matchesAny(String text, Pattern... patterns) {
        return Arrays.stream(patterns).anyMatch(pattern -> pattern.matcher(text).find());
    }

    static String trimEnd(String text, String characters) {
        int end = text.length();
        while (end > 0 && characters.indexOf(text.charAt(end - 1)) >= 0)
            end--;
        return text.substring(0, end);
    }
}
