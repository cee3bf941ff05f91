package io.github.kcfg;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Paths;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import javax.management.ObjectName;

import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.slf4j.Logger;

class DisabledTest {
    private final List<Object> warnings = new ArrayList<>();
    private final Log log = new Log((Logger) Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {Logger.class},
        (proxy, method, arguments) -> method.getName().equals("warn") ? warnings.add(arguments[0]) : null), () -> 0);

    @Test
    void theValuesOfGoAreUnderstood() {
        for (String form : new String[] {"%s", "%S", " %s\r\n", "\"%s\"", " '%S' "}) {
            for (String value : new String[] {"true", "t", "1", "yes", "on"})
                assertTrue(Disabled.read(name -> String.format(form, value), log), form + value);
            for (String value : new String[] {"false", "f", "0", "no", "off", ""})
                assertFalse(Disabled.read(name -> String.format(form, value), log), form + value);
        }
        assertFalse(Disabled.read(name -> null, log));
        assertEquals(0, warnings.size());
    }

    @ParameterizedTest
    @CsvSource(value = {"hunter2", "\"true", "\"true'", "''true''", "\"", "2", "y", "true false"}, quoteCharacter = '`')
    void anotherValueIsLoggedWithoutItsText(String value) {
        assertFalse(Disabled.read(name -> value, log));
        assertEquals("[kcfg: KCFG_DISABLED is neither true nor false, so the reporter stays on]", warnings.toString());
    }

    @Test
    void aDeniedVariableLeavesTheReporterOn() {
        assertFalse(Disabled.read(name -> {
            throw new SecurityException();
        }, log));
        assertEquals(1, warnings.size());
    }

    /** Starts a process, because Java cannot change its own environment. */
    @ParameterizedTest
    @CsvSource({"Yes,reports=false jmx=true", "maybe,reports=true jmx=true"})
    void aDisabledReporterStartsNoThreadAndKeepsJmx(String value, String expected) throws Exception {
        ProcessBuilder builder = new ProcessBuilder(Paths.get(System.getProperty("java.home"), "bin", "java").toString(),
            "-cp", System.getProperty("java.class.path"), DisabledTest.class.getName()).redirectErrorStream(true);
        builder.environment().put("KCFG_DISABLED", value);
        Process process = builder.start();
        try (BufferedReader out = new BufferedReader(new InputStreamReader(process.getInputStream(), "UTF-8"))) {
            List<String> lines = out.lines().collect(Collectors.toList());
            assertTrue(lines.contains(expected), lines.toString());
        }
        assertEquals(0, process.waitFor());
    }

    public static void main(String[] args) throws Exception {
        try (ServerSocket broker = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"))) {
            Map<String, Object> configs = new HashMap<>();
            configs.put("bootstrap.servers", "127.0.0.1:" + broker.getLocalPort());
            configs.put("metric.reporters", KcfgReporter.class.getName());
            KafkaProducer<String, String> producer = new KafkaProducer<>(configs, new StringSerializer(), new StringSerializer());
            boolean reports = Thread.getAllStackTraces().keySet().stream().anyMatch(t -> t.getName().startsWith("kcfg"));
            boolean jmx = !ManagementFactory.getPlatformMBeanServer().queryNames(new ObjectName("kafka.producer:type=producer-metrics,*"), null).isEmpty();
            System.out.println("reports=" + reports + " jmx=" + jmx);
            producer.close(Duration.ZERO);
        }
    }
}
