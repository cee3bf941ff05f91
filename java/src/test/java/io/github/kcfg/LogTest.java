package io.github.kcfg;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.LinkedList;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

import org.junit.jupiter.api.Test;
import org.slf4j.event.Level;
import org.slf4j.event.SubstituteLoggingEvent;
import org.slf4j.helpers.SubstituteLogger;

class LogTest {
    @Test
    void oneLineAnHourIsAboveDebug() {
        Queue<SubstituteLoggingEvent> lines = new LinkedList<>();
        AtomicLong minutes = new AtomicLong(-10);
        Log log = new Log(new SubstituteLogger("test", lines, false), () -> TimeUnit.MINUTES.toNanos(minutes.get()));
        log.info("first");
        minutes.addAndGet(59);
        log.warn("too early");
        minutes.addAndGet(1);
        log.warn("second");
        log.info("too early");
        lines.removeIf(line -> line.getLevel().toInt() < Level.INFO.toInt());
        assertEquals(2, lines.size());
        assertEquals("first", lines.remove().getMessage());
        assertEquals("second", lines.remove().getMessage());
    }
}
