package io.github.kcfg;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.math.BigInteger;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Derives the record key that all runs of a client share, so that compaction keeps only the last run. This is a port of
 * internal/control/lastrun.go.
 */
final class SharedKey {
    /** The CronJob's name, the minutes since 1970, and a random suffix. */
    private static final Pattern CRON_JOB_POD = Pattern.compile("^(.*)-[1-3]\\d{7}-[a-z0-9]{5}(?:\\.|$)");
    /** Kafka numbers its default IDs. A high number is a sign of a client per batch, each of which would get its own key. */
    private static final Pattern RECURRING_CLIENT_ID = Pattern.compile("^(producer|consumer(?:-.+)?|adminclient)-\\d{3,}$");

    private SharedKey() {
    }

    /** Returns the key for a report's fields, which include the config acks. */
    static String of(Map<String, String> report) throws NoSuchAlgorithmException {
        String host = report.getOrDefault("host", "");
        Matcher pod = CRON_JOB_POD.matcher(host);
        boolean isCronJob = pod.find();
        String clientId = replaceHost(report.getOrDefault("clientId", ""), host, isCronJob ? pod.group(1) : "");
        String program = report.getOrDefault("application", "").split("@", 2)[0].replaceFirst("-v?\\d+\\.\\d.*$", "");
        MessageDigest hash = MessageDigest.getInstance("SHA-256");
        for (String field : Arrays.asList(report.get("cluster"), report.get("user"), RECURRING_CLIENT_ID.matcher(clientId).replaceFirst("$1"), program,
            report.get("mainClass"), report.get("applicationName"), report.get("kind"), report.get("acks"), isCronJob ? "cron" : ""))
            hash.update((field == null ? "\0" : field + "\0").getBytes(UTF_8));
        return String.format("last-run-%032x", new BigInteger(1, Arrays.copyOf(hash.digest(), 16)));
    }

    /** Replaces the host's name in a client ID, together with a process ID beside it. */
    private static String replaceHost(String id, String host, String replacement) {
        for (String name : Arrays.asList(host, host.split("\\.", 2)[0])) {
            int i = id.lastIndexOf(name);
            if (i >= 0 && !name.isEmpty())
                return id.substring(0, i).replaceFirst("\\d+@$", "") + replacement + id.substring(i + name.length()).replaceFirst("^[-_.:@/#]\\d{3,}", "");
        }
        return id;
    }
}
