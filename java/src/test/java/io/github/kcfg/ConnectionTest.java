package io.github.kcfg;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;

import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.protocol.Errors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class ConnectionTest {
    private static final int BROKERS = 5;

    private final List<ServerSocket> brokers = new ArrayList<>();
    private final List<ServerSocket> asked = new CopyOnWriteArrayList<>();
    private final Set<ServerSocket> unreachable = ConcurrentHashMap.newKeySet();
    private Connection connection;

    @BeforeEach
    void start() throws Exception {
        for (int i = 0; i < BROKERS; i++) {
            ServerSocket broker = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"));
            brokers.add(broker);
            new Thread(() -> serveUnknownTopic(broker)).start();
        }
        connection = new Connection(Collections.singletonMap("bootstrap.servers",
            brokers.stream().map(broker -> "127.0.0.1:" + broker.getLocalPort()).collect(Collectors.joining(","))));
    }

    @AfterEach
    void stop() throws IOException {
        connection.close();
        for (ServerSocket broker : brokers)
            broker.close();
    }

    private void serveUnknownTopic(ServerSocket broker) {
        // The size, correlation ID, throttle time, broker count, cluster ID, controller ID, topic count and error code.
        byte[] response = ByteBuffer.allocate(28).putInt(24).putInt(0).putInt(0).putInt(0).putShort((short) 0).putInt(0).putInt(1)
            .putShort(Errors.UNKNOWN_TOPIC_OR_PARTITION.code()).array();
        while (!broker.isClosed())
            try (Socket socket = broker.accept()) {
                asked.add(broker);
                DataInputStream in = new DataInputStream(socket.getInputStream());
                in.readFully(new byte[in.readInt()]);
                if (!unreachable.contains(broker))
                    socket.getOutputStream().write(response);
            } catch (IOException e) {
                // The test has closed the broker.
            }
    }

    private void retryAndExpect(Class<? extends Exception> failure) {
        assertThrows(failure, () -> connection.choosePartition("reports", true));
        connection.disconnect();
    }

    @Test
    void retriesAskOneBrokerInRotation() {
        for (int i = 1; i <= 2 * BROKERS; i++) {
            retryAndExpect(UnknownTopicOrPartitionException.class);
            assertEquals(i, asked.size());
        }
        assertEquals(BROKERS, new HashSet<>(asked).size());
        assertEquals(asked.subList(0, BROKERS), asked.subList(BROKERS, 2 * BROKERS));
    }

    private void bootstrapFrom(String host) throws ReflectiveOperationException {
        connection.close();
        connection = new Connection(Collections.singletonMap("bootstrap.servers", host + ":" + brokers.get(0).getLocalPort()));
    }

    @Test
    void eachAddressOfANameIsTried() throws Exception {
        bootstrapFrom("first-is-down.test");
        retryAndExpect(UnknownTopicOrPartitionException.class);
        unreachable.addAll(brokers);
        retryAndExpect(IOException.class);
        unreachable.clear();
        retryAndExpect(UnknownTopicOrPartitionException.class);
        assertEquals(3, asked.size());
    }

    @Test
    void anUnknownHostAlwaysFailsWithTheSameMessage() throws Exception {
        bootstrapFrom("unknown.test");
        Set<String> messages = new HashSet<>();
        for (int i = 0; i < 2; i++)
            messages.add(assertThrows(IOException.class, () -> connection.choosePartition("reports", true)).toString());
        assertEquals(1, messages.size(), messages.toString());
    }

    @Test
    void retrySkipsUnreachableBrokers() {
        unreachable.addAll(brokers);
        retryAndExpect(IOException.class);
        assertEquals(BROKERS, asked.size());

        unreachable.remove(asked.get(BROKERS - 1));
        retryAndExpect(UnknownTopicOrPartitionException.class);
        assertEquals(2 * BROKERS, asked.size());
    }
}
