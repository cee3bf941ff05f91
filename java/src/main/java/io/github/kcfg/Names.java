package io.github.kcfg;

import java.util.Arrays;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Decides which of a client's IDs are withheld. Kafka builds default IDs from other names, and the filter may not
 * recognize a withheld name once it has a prefix or a suffix. name.go in package clientfile has the same rules.
 *
 * <p>For example, the default client ID of a transactional producer is "producer-" and its transactional.id. If that
 * name is withheld, the client ID is withheld too. The application can set client.id to get a visible ID.
 */
final class Names {
    private static final String UUID = "[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}";
    /**
     * The first group is the application.id of Kafka Streams. Most clients of Streams have no key with that name as
     * its value.
     */
    private static final Pattern STREAMS_CLIENT_ID = Pattern.compile(
        "(?s)(.+)-" + UUID + "-(?:(?:StreamThread|StateUpdater)-\\d+-.+|global-consumer|admin)");
    /** Before Kafka 4, processing.guarantee=exactly_once appends a task ID such as 0_1 instead of the UUID. */
    private static final Pattern STREAMS_TRANSACTIONAL_ID = Pattern.compile("(?s)(.+)-(?:" + UUID + "-\\d+|\\d+_\\d+)");

    private Names() {
    }

    /**
     * Returns why the value of client.id, group.id, group.instance.id or transactional.id is withheld, or null if it
     * may be sent.
     */
    static String reason(String key, Map<String, String> values) {
        String name = values.getOrDefault(key, "");
        String reason = Sensitive.reason(name, key.equals("client.id") || key.equals("group.instance.id"));
        if (reason == null && key.equals("transactional.id"))
            return applicationIdReason(STREAMS_TRANSACTIONAL_ID, name);
        if (reason == null && key.equals("client.id"))
            return defaultClientIdReason(name, values);
        return reason;
    }

    private static String defaultClientIdReason(String clientId, Map<String, String> values) {
        String reason = applicationIdReason(STREAMS_CLIENT_ID, clientId);
        if (!clientId.startsWith("producer-") && !clientId.startsWith("consumer-"))
            return reason;
        for (String key : Arrays.asList("transactional.id", "group.id", "group.instance.id"))
            if (reason == null && values.containsKey(key) && clientId.contains(values.get(key)))
                reason = reason(key, values);
        return reason;
    }

    private static String applicationIdReason(Pattern pattern, String id) {
        Matcher match = pattern.matcher(id);
        return match.matches() ? Sensitive.reason(match.group(1), false) : null;
    }
}
