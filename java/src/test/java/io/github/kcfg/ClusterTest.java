package io.github.kcfg;

import static org.junit.jupiter.api.Assertions.assertEquals;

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
}
