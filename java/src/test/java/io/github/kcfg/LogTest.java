package io.github.kcfg;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Arrays;
import java.util.LinkedList;
import java.util.List;
import java.util.Queue;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

import org.junit.jupiter.api.Test;
import org.slf4j.event.Level;
import org.slf4j.event.SubstituteLoggingEvent;
import org.slf4j.helpers.SubstituteLogger;

class LogTest {
    private static final String RECOVERED = "kcfg: reporting works again";

    private final Queue<SubstituteLoggingEvent> events = new LinkedList<>();
    private long minutes = -10;
    private final Log log = new Log(new SubstituteLogger("test", events, false), () -> TimeUnit.MINUTES.toNanos(minutes));

    private List<String> linesAboveDebug() {
        return events.stream().filter(e -> e.getLevel().toInt() >= Level.INFO.toInt()).map(SubstituteLoggingEvent::getMessage).collect(Collectors.toList());
    }

    @Test
    void eachCauseIsLoggedOnceHoweverLongItLasts() {
        for (int source = 0; source < 100; source++) {
            log.failed(source, Level.INFO, "not set up");
            log.failed(source, Level.WARN, "denied");
            log.warn("{} is too long", "name");
            minutes += 5;
        }
        assertEquals(Arrays.asList("not set up", "denied", "name is too long"), linesAboveDebug());
    }

    @Test
    void requestIdsDoNotMakeACauseNew() {
        log.failed(1, Level.WARN, "[" + new UUID(1, 2) + "]: Too many connects");
        log.failed(1, Level.WARN, "[" + new UUID(-3, -4) + "]: Too many connects");
        assertEquals(1, linesAboveDebug().size());
    }

    @Test
    void recoveryIsLoggedOnceAndOnlyForTheSourceThatFailed() {
        log.warn("too long");
        log.recovered(1);
        log.failed(1, Level.WARN, "denied");
        log.recovered(2);
        log.failed(1, Level.WARN, "unreachable");
        log.recovered(1);
        log.recovered(1);
        log.failed(1, Level.WARN, "denied");
        assertEquals(Arrays.asList("too long", "denied", "unreachable", RECOVERED, "denied"), linesAboveDebug());
    }

    @Test
    void causeIsLoggedAgainAfterAnHourWithoutIt() {
        log.failed(1, Level.WARN, "denied");
        minutes += 61;
        log.failed(2, Level.WARN, "denied");
        assertEquals(Arrays.asList("denied", "denied"), linesAboveDebug());
    }

    @Test
    void causesBeyondTheLimitWaitForTheNextHour() {
        for (int i = 0; i < 100; i++) {
            log.failed(1, Level.WARN, "flapping");
            log.recovered(1);
        }
        minutes += 59;
        log.failed(1, Level.WARN, "denied");
        assertEquals(20, linesAboveDebug().size());
        events.clear();
        minutes += 1;
        log.failed(1, Level.WARN, "denied");
        assertEquals(Arrays.asList("denied"), linesAboveDebug());
    }
}
