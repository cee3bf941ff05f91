package io.github.kcfg;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.lang.ref.WeakReference;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URL;
import java.net.URLClassLoader;
import java.util.Collections;

import org.apache.kafka.common.metrics.KafkaMetricsContext;
import org.apache.kafka.common.metrics.MetricsReporter;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class KcfgReporterTest {
    private static long countReporterThreads() {
        return Thread.getAllStackTraces().keySet().stream().filter(t -> t.getName().startsWith("kcfg")).count();
    }

    @Test
    @Timeout(30)
    void classLoaderIsCollectedEvenIfTheBrokerNeverResponds() throws Exception {
        WeakReference<ClassLoader> loader = useAndClose();
        while (loader.get() != null) {
            System.gc();
            Thread.sleep(50);
        }
        assertEquals(0, countReporterThreads());
    }

    private static WeakReference<ClassLoader> useAndClose() throws Exception {
        ClassLoader parentWithoutKcfg = new ClassLoader(Report.class.getClassLoader()) {
            @Override
            protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
                if (name.startsWith("io.github.kcfg"))
                    throw new ClassNotFoundException(name);
                return super.loadClass(name, resolve);
            }
        };
        try (URLClassLoader loader = new URLClassLoader(new URL[] {Report.class.getProtectionDomain().getCodeSource().getLocation()}, parentWithoutKcfg);
             ServerSocket broker = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            MetricsReporter reporter = (MetricsReporter) loader.loadClass(KcfgReporter.class.getName()).getConstructor().newInstance();
            reporter.configure(Collections.singletonMap("bootstrap.servers", "127.0.0.1:" + broker.getLocalPort()));
            reporter.contextChange(new KafkaMetricsContext("kafka.producer"));
            broker.setSoTimeout(20_000);
            try (Socket connection = broker.accept()) {
                assertEquals(0, connection.getInputStream().read()); // the first byte of a request's size
                assertEquals(1, countReporterThreads());
                reporter.close();
                reporter.close();
            }
            return new WeakReference<>(loader);
        }
    }
}
