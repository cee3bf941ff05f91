package io.github.kcfg;

import java.util.Locale;
import java.util.function.UnaryOperator;

/** Reads the environment variable that turns kcfg off without a rebuild. Package client accepts the same values. */
final class Disabled {
    private static final String VARIABLE = "KCFG_DISABLED";
    /** Read once, so that an invalid value is logged once. */
    static final boolean IN_THIS_PROCESS = read(System::getenv, Log.PROCESS);

    private Disabled() {
    }

    static boolean read(UnaryOperator<String> environment, Log log) {
        String value;
        try {
            value = environment.apply(VARIABLE);
        } catch (SecurityException e) {
            log.warn("kcfg: the security manager denies access to {}, so the reporter stays on", VARIABLE);
            return false;
        }
        // docker --env-file keeps the quotes.
        value = value == null ? "" : value.trim().replaceFirst("(?s)^([\"'])(.*)\\1$", "$2").trim().toLowerCase(Locale.ROOT);
        if (value.matches("true|t|1|yes|on"))
            return true;
        if (!value.matches("false|f|0|no|off|"))
            log.warn("kcfg: {} is neither true nor false, so the reporter stays on", VARIABLE);
        return false;
    }
}
