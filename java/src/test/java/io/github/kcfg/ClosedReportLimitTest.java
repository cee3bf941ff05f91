package io.github.kcfg;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.stream.IntStream;

import org.junit.jupiter.api.Test;

class ClosedReportLimitTest {
    private final ClosedReportLimit limit = new ClosedReportLimit();

    @Test
    void similarClientsTryOnceAMinuteForEachValueOfAcks() {
        assertTrue(limit.claim("topic", "a", "all", 0));
        assertTrue(limit.claim("topic", "b", "all", 0));
        assertTrue(limit.claim("topic", "a", "1", 0));
        assertFalse(limit.claim("topic", "a", "all", 59_999));
        assertTrue(limit.claim("topic", "a", "all", 60_000));
    }

    @Test
    void randomIdsGetTwentyAttemptsAMinuteAndHideNoUnsafeProducer() {
        assertEquals(20, IntStream.range(0, 100).filter(id -> limit.claim("topic", id, "all", 0)).count());
        assertEquals(1, IntStream.range(0, 100).filter(id -> limit.claim("topic", id, "1", 0)).count());
        assertTrue(limit.claim("other", 99, "all", 0));
        assertTrue(limit.claim("topic", 99, "all", 60_000));
    }
}
