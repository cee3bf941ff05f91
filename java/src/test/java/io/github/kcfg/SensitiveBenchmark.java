package io.github.kcfg;

import java.util.Arrays;

/**
 * Times the filter on the longest names that make its patterns backtrack. To run it after "mvn --file java package":
 *
 * <pre>java -cp java/target/classes:java/target/test-classes io.github.kcfg.SensitiveBenchmark</pre>
 */
public final class SensitiveBenchmark {
    private static final int LENGTH = 999;
    private static final int ROUNDS = 21;

    private SensitiveBenchmark() {
    }

    public static void main(String[] args) {
        String[][] names = { // the start, the repeated part and the end
            {"", "orders ", ""}, {"", "-u,", " "}, {"", "-u ", ""}, {"", ",", " x"}, {"", "-", " x"}, {"", ":", " x"},
            {"", "a:", "@ x"}, {"", "a/", "@ x"}, {"", "(a:", "@ x"}, {"", "\\", "x"}, {"", "sk-", ""},
            {"token ", "A", " x"}, {"password", "= ", "x"}, {"", "Authorization Token ", "Service"},
            {"", "jdbc:oracle:thin:", "@ x"}, {"orders:", "1.", "1@pod-7"}, {"", "=a:", " @//"},
            // These have an escaped line break and three layers of percent escapes, so they are checked eight times.
            {"", "orders ", "\\n%252520"}, {"", "=a:", "\\n @//%252520"}, {"", "-u,", "\\n%252520"}
        };
        for (String[] parts : names) // warms up the JVM
            medianMillis(longestName(parts[0], parts[1], parts[2]));
        double baseline = 0;
        for (String[] parts : names) {
            double millis = medianMillis(longestName(parts[0], parts[1], parts[2]));
            if (baseline == 0)
                baseline = millis;
            System.out.printf("%7.1f ms %6.1f x  %s{%s}%s%n", millis, millis / baseline, parts[0], parts[1], parts[2]);
        }
    }

    /** Repeats part between start and end as often as the filter's limit allows. */
    static String longestName(String start, String part, String end) {
        StringBuilder name = new StringBuilder(start);
        while (name.length() + part.length() + end.length() <= LENGTH)
            name.append(part);
        return name.append(end).toString();
    }

    private static double medianMillis(String name) {
        long[] nanos = new long[ROUNDS];
        for (int i = 0; i < ROUNDS; i++) {
            long start = System.nanoTime();
            Sensitive.reason(name, true);
            nanos[i] = System.nanoTime() - start;
        }
        Arrays.sort(nanos);
        return nanos[ROUNDS / 2] / 1e6;
    }
}
