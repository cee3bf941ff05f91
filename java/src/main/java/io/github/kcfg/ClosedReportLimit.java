package io.github.kcfg;

import java.util.ArrayList;
import java.util.List;

/**
 * Limits the closed reports of a process, so that a client for each batch costs little more than its tombstone.
 * internal/agent/closelimit.go has the same rules.
 */
final class ClosedReportLimit {
    static final ClosedReportLimit PROCESS = new ClosedReportLimit();

    private static final long PAUSE_MS = 60_000;
    private static final int MAX_PER_TOPIC = 20; // in that time, because each client may have a new ID

    private static final class Attempt {
        Object topic, similarity;
        String acks;
        long at;
    }

    private final List<Attempt> attempts = new ArrayList<>();

    /**
     * Returns whether a client may try to leave a closed report, and if so, records the attempt. Similar clients with the
     * same acks get one attempt a minute. The first client with other acks passes MAX_PER_TOPIC, so that many safe
     * producers cannot hide an unsafe one.
     */
    synchronized boolean claim(Object topic, Object similarity, String acks, long now) {
        attempts.removeIf(other -> now - other.at >= PAUSE_MS);
        int recent = 0;
        boolean hasNewAcks = true;
        for (Attempt other : attempts) {
            if (!other.topic.equals(topic))
                continue;
            if (other.acks.equals(acks) && other.similarity.equals(similarity))
                return false;
            recent++;
            hasNewAcks &= !other.acks.equals(acks);
        }
        if (recent >= MAX_PER_TOPIC && !hasNewAcks)
            return false;
        Attempt attempt = new Attempt();
        attempt.topic = topic;
        attempt.similarity = similarity;
        attempt.acks = acks;
        attempt.at = now;
        return attempts.add(attempt);
    }
}
