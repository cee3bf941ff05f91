package io.github.kcfg;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.HashMap;
import java.util.Map;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClusterTest {
    @ParameterizedTest
    @CsvSource({
        // failures, succeeded before, interval, shortest delay, longest delay
        "0, false, 300000, 150000, 300000",
        "0, true,  300000, 270000, 300000",
        "1, false, 300000,  27000,  30000",
        "1, true,  300000,  27000,  30000",
        "1, true,   10000,   9000,  10000",
        "2, false, 300000, 270000, 300000",
        "9, true,   10000,   9000,  10000",
    })
    void syncDelayIsAtMostOneInterval(int failures, boolean succeededBefore, long intervalMs, long shortest, long longest) {
        assertEquals(shortest, Cluster.syncDelayMs(failures, succeededBefore, intervalMs, 1));
        assertEquals(longest, Cluster.syncDelayMs(failures, succeededBefore, intervalMs, 0));
    }

    @Test
    void aClosedReportIsTriedOnceAMinuteForEachKey() {
        long start = Cluster.now();
        assertTrue(Cluster.claimClosedReport("a", start));
        assertTrue(Cluster.claimClosedReport("b", start));
        assertFalse(Cluster.claimClosedReport("a", start + 59_999));
        assertTrue(Cluster.claimClosedReport("a", start + 60_000));
    }

    @Test
    void clientsWithADefaultIdAreSimilarIfTheirSettingsAre() {
        assertEquals(similarity("producer", "producer-1", "1"), similarity("producer", "producer-2", "1"));
        assertNotEquals(similarity("producer", "producer-1", "1"), similarity("producer", "producer-2", "all"));
        assertEquals(similarity("producer", "job", "1"), similarity("producer", "job", "all"));
        assertNotEquals(similarity("producer", "job-1", "1"), similarity("producer", "job-2", "1"));
        assertNotEquals(similarity("producer", "job", "1"), similarity("consumer", "job", "1"));
    }

    private static Object similarity(String kind, String clientId, String acks) {
        Map<String, Object> configs = new HashMap<>();
        configs.put("client.id", clientId);
        configs.put("acks", acks);
        configs.put("per.batch", new Object());
        return Report.of("kafka." + kind, configs).similarity();
    }
}
