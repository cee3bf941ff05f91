package io.github.kcfg;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.math.BigInteger;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Derives the record key that all runs of a client share, so that compaction keeps only the last run. This is a port of
 * internal/control/lastrun.go and internal/naming.
 */
final class SharedKey {
    /** The CronJob's name, the minutes since 1970, and a random suffix. */
    private static final Pattern CRON_JOB_POD = Pattern.compile("^(.*)-[1-3]\\d{7}-[a-z0-9]{5}(?:\\.|$)");
    /** Such a name after Kubernetes has cut it before the random suffix. */
    private static final Pattern CUT_CRON_JOB_POD = Pattern.compile("^([^.]{49,52})-[1-3]\\d{4,7}[a-z0-9]{5}(?:\\.|$)");
    private static final Pattern GENERATED_POD = Pattern.compile(
        "^(.+?)(?:-[0-9a-f]{8,10}-[a-z0-9]{5}|(?:-[0-9b-df-hj-np-tv-xz]{4,10})?-[0-9b-df-hj-np-tv-xz]{5,15})$");
    private static final Pattern ORDINAL_HOST = Pattern.compile("^(.+?)(?:(?:-\\d+)+|-[a-z])$");
    private static final Pattern MACHINE_NAME = Pattern.compile("^[0-9a-f]{12}$|\\d.*\\d|..[^v]\\d$");
    private static final Pattern GENERIC_NAME = Pattern.compile("(?:kafka|kgo|app|pod|client|producer|consumer|admin|worker|[-_.;,|&?+~=])*+");
    /** Kafka numbers its default IDs. A high number is a sign of a client per batch, each of which would get its own key. */
    private static final Pattern RECURRING_CLIENT_ID = Pattern.compile("^(producer|consumer(?:-.+)?|adminclient)-\\d{3,}$");

    private SharedKey() {
    }

    /** Returns the key for a report's fields, which include the config acks. */
    static String of(Map<String, String> report) throws NoSuchAlgorithmException {
        String host = report.getOrDefault("host", "");
        String cronJob = nameIn(host, CRON_JOB_POD, CUT_CRON_JOB_POD);
        String clientId = replaceHost(report.getOrDefault("clientId", ""), host, cronJob);
        String program = report.getOrDefault("application", "").split("@", 2)[0].replaceFirst("-v?\\d+\\.\\d.*$", "");
        MessageDigest hash = MessageDigest.getInstance("SHA-256");
        for (String field : Arrays.asList(report.get("cluster"), report.get("user"), RECURRING_CLIENT_ID.matcher(clientId).replaceFirst("$1"), program,
            report.get("mainClass"), report.get("applicationName"), report.get("kind"), report.get("acks"), cronJob))
            hash.update((field == null ? "\0" : field + "\0").getBytes(UTF_8));
        return String.format("last-run-%032x", new BigInteger(1, Arrays.copyOf(hash.digest(), 16)));
    }

    /** Returns the name that the first fitting pattern finds in a host. */
    private static String nameIn(String host, Pattern... patterns) {
        return Arrays.stream(patterns).map(pattern -> pattern.matcher(host)).filter(Matcher::find).map(found -> found.group(1)).findFirst().orElse("");
    }

    /** Removes the host's name and a process ID from a client ID, except for the part that tells applications apart. */
    private static String replaceHost(String id, String host, String cronJob) {
        String shortHost = host.split("\\.", 2)[0];
        for (String name : Arrays.asList(host, shortHost)) {
            int i = id.lastIndexOf(name);
            if (i < 0 || name.isEmpty())
                continue;
            String before = id.substring(0, i).replaceFirst("\\d+@$", "");
            String after = id.substring(i + name.length()).replaceFirst("^[-_.:@/#]\\d{3,}$", "");
            String lower = shortHost.toLowerCase(Locale.ROOT);
            String workload = cronJob.isEmpty() ? nameIn(lower, GENERATED_POD, ORDINAL_HOST).replaceFirst("^ip$", "") : cronJob;
            boolean isWord = workload.isEmpty() && !MACHINE_NAME.matcher(lower).find() && name.equals(shortHost) && !id.startsWith("@", i - 1);
            if (isWord)
                return before + name + after;
            return before + (GENERIC_NAME.matcher(before.replaceFirst("[-0-9_.:@/# ]+$", "")).matches() ? workload : cronJob) + after;
        }
        return id;
    }
}
