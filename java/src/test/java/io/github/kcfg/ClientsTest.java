package io.github.kcfg;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.io.OutputStream;
import java.lang.management.ManagementFactory;
import java.lang.reflect.Field;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import javax.management.ObjectName;

import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.serialization.Deserializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Compares reports with the state of real clients. Select their version with -Dkafka.version. */
class ClientsTest {
    private static final String REPORTER = KcfgReporter.class.getName();

    private final Map<String, Object> configs = new HashMap<>();
    private ServerSocket broker;
    private final Thread acceptor = new Thread(this::dropConnections);

    @BeforeEach
    void listen() throws Exception {
        broker = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
        configs.put("bootstrap.servers", "127.0.0.1:" + broker.getLocalPort());
        configs.put("metric.reporters", REPORTER);
        acceptor.start();
    }

    /** An unanswered connection would block a producer's close for request.timeout.ms. */
    private void dropConnections() {
        try {
            while (true)
                broker.accept().close();
        } catch (IOException closed) {
            // The test is over.
        }
    }

    @AfterEach
    void close() throws Exception {
        broker.close();
        acceptor.join();
    }

    @ParameterizedTest
    @CsvSource({"client.id,defaults", "acks,1", "acks,all", "enable.idempotence,true", "transactional.id,orders",
        "request.timeout.ms,300000", "linger.ms,100000", "linger.ms,9223372036854775807", "delivery.timeout.ms,40000"})
    void producerValuesAreTheEffectiveOnes(String key, String value) throws Exception {
        configs.put(key, value);
        try (KafkaProducer<String, String> producer = newProducer()) {
            String json = reports(producer).get(0);
            assertValue(json, "enable.idempotence", field(producer, "transactionManager") != null);
            assertValue(json, "delivery.timeout.ms", field(field(producer, "accumulator"), "deliveryTimeoutMs"));
        }
    }

    @ParameterizedTest
    @CsvSource({"orders-1,false", "ghp_canary0123456789,true", "canary0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZa=,true",
        "app:canary@db,true", "app:1234@db,true", "--password canary,true"})
    void aDefaultClientIdIsWithheldWithTheNameThatItContains(String name, boolean withheld) throws Exception {
        configs.put("transactional.id", name);
        configs.put("group.id", name);
        try (KafkaProducer<String, String> producer = newProducer()) {
            configs.put("client.id", "consumer-" + name + "-1");
            for (String json : Arrays.asList(reports(producer).get(0), Report.of("kafka.consumer", configs).json("cluster", 1000))) {
                assertEquals(withheld, !json.contains(name), json);
                assertEquals(withheld, json.contains("\"withheld\":{\"clientId\""), json);
            }
        }
    }

    @Test
    void configureWorksOnAThreadThatCannotLoadKafka() throws Exception {
        // A new loader, because other tests have already initialized Kafka's classes.
        URL[] jars = Stream.of(KcfgReporter.class, Metrics.class, org.slf4j.Logger.class)
            .map(type -> type.getProtectionDomain().getCodeSource().getLocation()).toArray(URL[]::new);
        ClassLoader platform = ClassLoader.getSystemClassLoader().getParent();
        Thread thread = Thread.currentThread();
        ClassLoader original = thread.getContextClassLoader();
        try (URLClassLoader application = new URLClassLoader(jars, platform)) {
            thread.setContextClassLoader(platform);
            Class<?> reporter = application.loadClass(REPORTER);
            reporter.getMethod("configure", Map.class).invoke(reporter.getConstructor().newInstance(), configs);
            assertSame(platform, thread.getContextClassLoader());
            Class.forName("org.apache.kafka.clients.admin.AdminClientConfig", true, application); // throws if it is broken
        } finally {
            thread.setContextClassLoader(original);
        }
    }

    @Test
    void aRepeatedEntryReportsOnceAndKeepsJmx() throws Exception {
        configs.put("client.id", "twice");
        ObjectName bean = new ObjectName("kafka.producer:type=producer-metrics,client-id=twice");
        for (Object list : Arrays.asList(REPORTER, REPORTER + ", " + REPORTER, Arrays.asList(REPORTER, REPORTER))) {
            configs.put("metric.reporters", list);
            try (KafkaProducer<String, String> producer = newProducer()) {
                assertEquals(1, reports(producer).size());
                assertTrue(ManagementFactory.getPlatformMBeanServer().isRegistered(bean));
            }
            assertFalse(ManagementFactory.getPlatformMBeanServer().isRegistered(bean));
        }
    }

    @Test
    void theStreamsProtocolHasNoClassicKeys() throws Exception {
        assumeTrue(Consumer.class.getResource("internals/StreamsRebalanceData.class") != null);
        configs.put("key.deserializer", StringDeserializer.class);
        configs.put("value.deserializer", StringDeserializer.class);
        try (Consumer<?, ?> classic = new KafkaConsumer<>(configs)) {
            assertValue(reports(field(classic, "delegate")).get(0), "heartbeat.interval.ms", 3000);
        }
        // Streams calls this constructor.
        try (Consumer<?, ?> consumer = (Consumer<?, ?>) Class.forName("org.apache.kafka.clients.consumer.internals.AsyncKafkaConsumer")
                .getConstructor(ConsumerConfig.class, Deserializer.class, Deserializer.class, Optional.class)
                .newInstance(new ConsumerConfig(configs), null, null, Optional.empty())) {
            String json = reports(consumer).get(0);
            assertValue(json, "group.protocol", "streams");
            assertFalse(json.matches(".*(heartbeat.interval|session.timeout|assignment.strategy).*"), json);
        }
    }

    @Test
    void credentialsAreReplacedOnlyIfTheKeyStoreIsReadable(@TempDir Path dir) throws Exception {
        Path file = dir.resolve("client.jks");
        KeyStore store = KeyStore.getInstance("JKS");
        store.load(null, null);
        try (OutputStream out = Files.newOutputStream(file)) {
            store.store(out, "changeit".toCharArray());
        }
        configs.put("security.protocol", "SSL");
        configs.put("ssl.keystore.location", file.toString());
        configs.put("ssl.keystore.password", "changeit");
        Connection connection = new Connection(configs);
        Object original = field(connection, "selector");

        Path moved = Files.move(file, dir.resolve("moved"));
        connection.reloadCredentials();
        assertSame(original, field(connection, "selector"));

        Files.move(moved, file);
        connection.reloadCredentials();
        assertNotSame(original, field(connection, "selector"));
        connection.close();
    }

    private KafkaProducer<String, String> newProducer() {
        return new KafkaProducer<String, String>(configs, new StringSerializer(), new StringSerializer()) {
            @Override
            public void close() {
                close(Duration.ofMillis(1)); // the broker never answers
            }
        };
    }

    private static List<String> reports(Object client) throws Exception {
        List<String> reports = new ArrayList<>();
        for (Object reporter : ((Metrics) field(client, "metrics")).reporters()) {
            if (reporter instanceof KcfgReporter && field(reporter, "report") != null)
                reports.add(((Report) field(reporter, "report")).json("cluster", 1000));
        }
        return reports;
    }

    private static void assertValue(String json, String key, Object value) {
        assertTrue(json.contains("\"" + key + "\",\"value\":\"" + value + "\""), key + "=" + value + " in " + json);
    }

    private static Object field(Object owner, String name) throws Exception {
        Class<?> type = owner instanceof KafkaProducer ? KafkaProducer.class : owner.getClass();
        Field field = type.getDeclaredField(name);
        field.setAccessible(true);
        return field.get(owner);
    }
}
