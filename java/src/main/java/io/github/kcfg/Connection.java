package io.github.kcfg;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.lang.reflect.Method;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

import org.apache.kafka.clients.ClientUtils;
import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.network.ByteBufferSend;
import org.apache.kafka.common.network.ChannelBuilder;
import org.apache.kafka.common.network.ChannelState;
import org.apache.kafka.common.network.NetworkSend;
import org.apache.kafka.common.network.Selector;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.utils.Time;

/**
 * Sends three requests over Kafka's own TLS and SASL, to one broker at a time.
 *
 * <p>A KafkaProducer would create a topic that operators have deleted, log a hundred lines, and keep
 * its connections. Kafka's classes for requests and records differ between its versions, and the bytes do not.
 */
final class Connection {
    private static final int PRODUCE = 0, FETCH = 1, METADATA = 3, TIMEOUT_MS = 10_000, MAX_RESPONSE = 4 << 20;
    private static final int BATCH_HEADER = 61, CRC = 17, ATTRIBUTES = 21, LAST_OFFSET_DELTA = 23, MARKER_TYPE = 68;
    private static final Pattern ADDRESS = Pattern.compile("(?:.*//)?\\[?(.+?)]?:(\\d+)");
    private static final Pattern INTERVAL = Pattern.compile("\"intervalMs\":([1-9]\\d{3,7})[,}]");

    private final AbstractConfig config;
    private final List<String> seeds;
    private Selector selector;
    private String broker; // that is connected
    private String clusterId, reports, leader;
    private int partition = -1;
    private long headerOffset; // how far the overrides were read

    Connection(Map<String, Object> configs) throws ReflectiveOperationException {
        Map<String, Object> resolved = new HashMap<>(configs);
        resolved.remove("config.providers");
        config = new AbstractConfig(AdminClientConfig.configDef(), resolved, false);
        seeds = new ArrayList<>(config.getList("bootstrap.servers"));
        selector = newSelector();
    }

    /** Replaces the selector, which holds the key store and trust store as they were when it was created. */
    void reloadCredentials() {
        try {
            Selector replacement = newSelector();
            disconnect();
            selector.close();
            selector = replacement;
        } catch (ReflectiveOperationException e) {
            // Some applications delete their key store after startup. The loaded certificate may still be valid.
            Log.PROCESS.debug("kcfg: could not reload the credentials; keeping the previous ones");
        }
    }

    private Selector newSelector() throws ReflectiveOperationException {
        // Both take a LogContext, whose package depends on the version of Kafka.
        Method create = Arrays.stream(ClientUtils.class.getMethods()).filter(m -> m.getName().equals("createChannelBuilder"))
            .findAny().orElseThrow(NoSuchMethodException::new);
        Object log = create.getParameterTypes()[2].getConstructor(String.class).newInstance("kcfg: ");
        return Selector.class.getConstructor(int.class, long.class, Metrics.class, Time.class, String.class, Map.class, boolean.class, ChannelBuilder.class, log.getClass())
            .newInstance(MAX_RESPONSE, -1L, new Metrics(), Time.SYSTEM, "kcfg", Collections.emptyMap(), false, create.invoke(null, config, Time.SYSTEM, log), log);
    }

    /** Chooses a partition for the reports, and returns the id of the cluster. */
    String findReports(String topic) throws IOException, InterruptedException {
        Map<Integer, String> leaders = leaders(reports = topic);
        if (!leaders.containsKey(partition)) {
            partition = new ArrayList<>(leaders.keySet()).get((int) (Math.random() * leaders.size()));
            headerOffset = 0; // the topics may be new
        }
        leader = leaders.get(partition);
        return clusterId;
    }

    /** Returns the addresses of the partitions that have a leader. */
    private Map<Integer, String> leaders(String topic) throws IOException, InterruptedException {
        Collections.shuffle(seeds);
        ByteBuffer in = null;
        for (int i = leader == null ? 0 : -1; in == null; i++)
            try {
                in = call(i < 0 ? leader : seeds.get(i), put(request(METADATA, 4).putInt(1), topic).put((byte) 0)); // do not create it
            } catch (IOException e) {
                if (i + 1 == Math.min(3, seeds.size()))
                    throw e;
            }
        Map<Integer, String> brokers = new HashMap<>(), leaders = new HashMap<>();
        for (int n = skip(in, 4).getInt(); n > 0; n--) { // behind the throttle time
            brokers.put(in.getInt(), string(in) + ":" + in.getInt());
            string(in); // rack
        }
        clusterId = string(in);
        check(skip(in, 8).getShort(), topic); // behind the controller and the number of topics
        string(in);
        for (int n = skip(in, 1).getInt(); n > 0; n--) {
            leaders.put(skip(in, 2).getInt(), brokers.get(in.getInt()));
            skip(in, 4 * in.getInt()); // replicas
            skip(in, 4 * in.getInt()); // those in sync
        }
        leaders.values().removeIf(address -> address == null);
        check(leaders.isEmpty() ? Errors.LEADER_NOT_AVAILABLE.code() : 0, topic);
        return leaders;
    }

    /** Writes a report, or with null a goodbye. After an error the next visit takes any partition. */
    void produce(Report report, String json) throws IOException, InterruptedException {
        int to = partition;
        partition = -1;
        ByteBuffer record = ByteBuffer.allocate(Report.MAX_BYTES).put(new byte[3]); // attributes, time and offset
        field(field(record, report.instance), json).put((byte) 2); // one header
        field(field(record, "replaces"), report.replaces(to));
        long now = System.currentTimeMillis();
        ByteBuffer batch = ByteBuffer.allocate(Report.MAX_BYTES).putLong(0).putInt(0).putInt(-1).put((byte) 2).putInt(0).putShort((short) 0)
            .putInt(0).putLong(now).putLong(now).putLong(-1).putShort((short) -1).putInt(-1).putInt(1); // no producer id, one record
        int size = varint(batch, record.position()).put(record.array(), 0, record.position()).position(), crc = -1;
        for (int i = ATTRIBUTES * 8; i < size * 8; i++) // Java 8 has no CRC-32C
            crc = crc >>> 1 ^ -((crc ^ batch.get(i / 8) >> i % 8) & 1) & 0x82F63B78;
        batch.putInt(8, size - 12).putInt(CRC, ~crc);
        ByteBuffer out = request(PRODUCE, 7).putShort((short) -1).putShort((short) 1).putInt(TIMEOUT_MS); // no transaction, acks=1
        report.written(exchange(leader, reports, put(out.putInt(1), reports).putInt(1).putInt(to).putInt(size).put(batch.array(), 0, size), 0).getLong());
        partition = to;
    }

    /** Returns the interval of the last header that was committed since the last call, else the given one. */
    long readInterval(String topic, long intervalMs) throws IOException, InterruptedException {
        String address = leaders(topic).get(0);
        long offset = headerOffset, uncommitted = intervalMs;
        headerOffset = 0; // an error begins anew
        for (long before = -1; offset > before;) {
            before = offset;
            ByteBuffer out = request(FETCH, 4).putInt(-1).putInt(0).putInt(0).putInt(1 << 20).put((byte) 1); // at once, read_committed
            ByteBuffer in = exchange(address, topic, put(out.putInt(1), topic).putInt(1).putInt(0).putLong(offset).putInt(1 << 20), 4);
            skip(in, 16 * Math.max(0, skip(in, 16).getInt()) + 4); // two offsets, the aborted transactions, a size
            while (in.remaining() > BATCH_HEADER && in.remaining() >= 12 + in.getInt(in.position() + 8)) {
                ByteBuffer batch = ByteBuffer.allocate(12 + in.getInt(in.position() + 8));
                in.get(batch.array());
                offset = batch.getLong(0) + batch.getInt(LAST_OFFSET_DELTA) + 1;
                for (Matcher header = INTERVAL.matcher(new String(batch.array(), UTF_8)); header.find();)
                    uncommitted = Long.parseLong(header.group(1));
                if ((batch.getShort(ATTRIBUTES) & 0x20) != 0 && batch.limit() > MARKER_TYPE) // the end of a transaction
                    intervalMs = uncommitted = batch.getShort(MARKER_TYPE) == 1 ? uncommitted : intervalMs;
            }
        }
        headerOffset = offset;
        return uncommitted;
    }

    /** Sends a request about one partition, and returns the response behind that partition's error code. */
    private ByteBuffer exchange(String address, String topic, ByteBuffer request, int bytesBeforeTopics) throws IOException, InterruptedException {
        ByteBuffer in = call(address, request);
        string(skip(in, bytesBeforeTopics + 4));
        check(skip(in, 8).getShort(), topic);
        return in;
    }

    private ByteBuffer call(String address, ByteBuffer request) throws IOException, InterruptedException {
        Matcher host = ADDRESS.matcher(address);
        if (!address.equals(broker) && host.matches()) {
            disconnect();
            selector.connect(address, new InetSocketAddress(host.group(1), Integer.parseInt(host.group(2))), -1, -1);
            broker = address;
        }
        for (long deadline = Cluster.now() + TIMEOUT_MS; Cluster.now() < deadline;) {
            if (request != null && selector.isChannelReady(address)) {
                selector.send(new NetworkSend(address, ByteBufferSend.sizePrefixed(ByteBuffer.wrap(request.array(), 0, request.position()))));
                request = null;
            }
            selector.poll(1_000);
            if (Thread.interrupted())
                throw new InterruptedException();
            if (!selector.completedReceives().isEmpty())
                return skip(selector.completedReceives().iterator().next().payload(), 4); // the correlation id
            ChannelState lost = selector.disconnected().get(address);
            if (lost != null && lost.exception() != null)
                throw lost.exception();
            if (lost != null)
                break;
        }
        disconnect();
        throw new IOException("the broker did not respond");
    }

    void disconnect() {
        if (broker != null)
            selector.close(broker);
        broker = null;
    }

    void close() {
        selector.close();
    }

    private static void check(short code, String topic) {
        if (code != 0)
            throw Errors.forCode(code).exception("topic " + topic);
    }

    private static ByteBuffer request(int key, int version) {
        return put(ByteBuffer.allocate(Report.MAX_BYTES).putShort((short) key).putShort((short) version).putInt(0), "kcfg-reporter");
    }

    private static ByteBuffer put(ByteBuffer out, String text) {
        return out.putShort((short) text.getBytes(UTF_8).length).put(text.getBytes(UTF_8));
    }

    private static ByteBuffer field(ByteBuffer out, String text) {
        return text == null ? varint(out, -1) : varint(out, text.getBytes(UTF_8).length).put(text.getBytes(UTF_8));
    }

    private static ByteBuffer varint(ByteBuffer out, int value) {
        int rest = value << 1 ^ value >> 31;
        for (; rest > 0x7F; rest >>>= 7)
            out.put((byte) (rest | 0x80));
        return out.put((byte) rest);
    }

    private static String string(ByteBuffer in) {
        byte[] text = new byte[Math.max(0, in.getShort())];
        in.get(text);
        return new String(text, UTF_8);
    }

    private static ByteBuffer skip(ByteBuffer in, int bytes) {
        in.position(in.position() + bytes);
        return in;
    }
}
