package io.github.kcfg;

import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs at most one INFO or WARN line an hour. Further lines are logged at DEBUG. */
final class Log {
    /** Shared by all clients, so that a process with many short-lived clients does not flood its log. */
    static final Log PROCESS = new Log(LoggerFactory.getLogger(KcfgReporter.class), System::nanoTime);

    private final Logger logger;
    private final LongSupplier nanoTime;
    private long nextLineNanos;

    Log(Logger logger, LongSupplier nanoTime) {
        this.logger = logger;
        this.nanoTime = nanoTime;
        nextLineNanos = nanoTime.getAsLong();
    }

    void debug(String format, Object... arguments) {
        logger.debug(format, arguments);
    }

    void info(String format, Object... arguments) {
        if (logger.isInfoEnabled() && tryAcquire())
            logger.info(format, arguments);
        else
            debug(format, arguments);
    }

    void warn(String format, Object... arguments) {
        if (tryAcquire())
            logger.warn(format, arguments);
        else
            debug(format, arguments);
    }

    private synchronized boolean tryAcquire() {
        long now = nanoTime.getAsLong();
        if (now - nextLineNanos < 0)
            return false;
        nextLineNanos = now + TimeUnit.HOURS.toNanos(1);
        return true;
    }
}
