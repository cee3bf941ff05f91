package io.github.kcfg;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.util.Collections;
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
    void clientsWithADefaultIdAreSimilarIfTheirSettingsAre() {
        assertEquals(similarity("producer", "producer-1", "1"), similarity("producer", "producer-2", "1"));
        assertNotEquals(similarity("producer", "producer-1", "1"), similarity("producer", "producer-2", "all"));
        assertEquals(similarity("producer", "job", "1"), similarity("producer", "job", "all"));
        assertNotEquals(similarity("producer", "job-1", "1"), similarity("producer", "job-2", "1"));
        assertNotEquals(similarity("producer", "job", "1"), similarity("consumer", "job", "1"));
    }

    @ParameterizedTest
    @CsvSource({"acks, -1, all", "acks, 1, 1", "enable.idempotence, TRUE, all", "enable.idempotence, false, ''", "transactional.id, a, all"})
    void theLimitKnowsWhichSettingsImplyAcksAll(String key, String value, String acks) {
        assertEquals(acks, Report.of("kafka.producer", Collections.singletonMap(key, value)).configuredAcks());
    }

    private static Object similarity(String kind, String clientId, String acks) {
        Map<String, Object> configs = new HashMap<>();
        configs.put("client.id", clientId);
        configs.put("acks", acks);
        configs.put("per.batch", new Object());
        return Report.of("kafka." + kind, configs).similarity();
    }
}
