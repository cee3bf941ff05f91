package io.github.kcfg;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.security.NoSuchAlgorithmException;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.HashMap;
import java.util.LinkedList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.UUID;
import java.util.jar.Attributes;
import java.util.jar.Manifest;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.common.MetricName;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.types.Password;

/** Builds the report of one client, in the format that docs/topics.md describes. */
final class Report {
    static final int MAX_BYTES = 64 << 10;
    /** An application that is redeployed into a running JVM gets a new class loader, and so counts as a new process. */
    private static final Instant PROCESS_START = Instant.now();
    private static final int MAX_NAME_BYTES = 200;
    private static final String ASSIGNORS = "partition.assignment.strategy";
    private static final String CLASSIC_KEYS = "session.timeout.ms|heartbeat.interval.ms|" + ASSIGNORS;
    private static final String NON_SHARE_KEYS = CLASSIC_KEYS + "|auto\\..*|enable.auto.commit|group.(instance.id|protocol|remote.assignor)|isolation.level";
    /** Except for IDs and assignors, a config value is reported only if it matches this pattern. */
    private static final Pattern SINGLE_WORD = Pattern.compile("[\\w.@+-]+|[\\w.-]+:\\d{1,5}(@[\\w.-]+)?|by_duration:[\\w.]+");
    /** Kafka's keys whose value is one of a few words. Like numbers, they can match a password only by chance. */
    private static final Pattern CHOICE_KEY = Pattern.compile("acks|auto.offset.reset|client.dns.lookup|compression.type|group.protocol"
        + "|group.remote.assignor|isolation.level|metadata.recovery.strategy|metrics.recording.level|share.(acknowledgement|acquire).mode");
    /** The same as pushconfig.RepeatsWithheld, which readers recognize. */
    private static final String REPEATS_WITHHELD = "value repeats a withheld value";
    private static final Pattern DEFAULT_CLIENT_ID = Pattern.compile("(producer|consumer(-.+)?|adminclient)-\\d+");
    private static final Pattern JAAS_OPTION = Pattern.compile("([\\w.-]+)\\s*=\\s*(\"(?:[^\"\\\\]|\\\\.)*+\"|'(?:[^'\\\\]|\\\\.)*+'|[^\\s;]+)");

    final String instance = UUID.randomUUID().toString();
    private volatile String kind;
    private volatile boolean asyncConsumer;
    private volatile boolean hasConnected;
    private final Instant since = Instant.now();
    private final Map<String, Object> configs;
    private final LinkedList<String> offsets = new LinkedList<>(); // the offsets of the latest reports in the partition
    private int partition;
    private String identityFields; // caches the JSON fields that never change
    private final Map<String, String> keyFields = new HashMap<>(); // what SharedKey needs, as it is reported
    private boolean withholdsName;
    private Passwords passwords; // found with the first report, so that the client's constructor does not wait

    private Report(String kind, Map<String, Object> configs) {
        this.kind = kind;
        this.configs = configs;
    }

    /**
     * Returns null if the metrics namespace does not belong to a client, as for Streams itself or a Connect
     * worker.
     */
    static Report of(String namespace, Map<String, Object> configs) {
        return String.valueOf(namespace).matches("kafka.(producer|consumer|admin.client)") ? new Report(namespace.split("\\.")[1], configs) : null;
    }

    /** Detects the consumer's implementation from its metrics, because the configuration does not show it. */
    void observe(MetricName metric) {
        if (metric.group().startsWith("consumer-share"))
            kind = "share";
        if (metric.name().equals("application-event-queue-size"))
            asyncConsumer = true;
        if (metric.group().endsWith("-node-metrics"))
            hasConnected = true;
    }

    /** Returns whether the client has got as far as a connection, which one whose constructor failed has not. */
    boolean hasConnected() {
        return hasConnected;
    }

    boolean isAdmin() {
        return kind.equals("admin");
    }

    /** Returns a value that differs for producers with different acks. It is empty for Kafka's default. */
    String configuredAcks() {
        String acks = formatValue(configs.get("acks"));
        if (!acks.isEmpty())
            return acks.equals("-1") ? "all" : acks;
        boolean isIdempotent = formatValue(configs.get("enable.idempotence")).equalsIgnoreCase("true") || configs.get("transactional.id") != null;
        return isIdempotent ? "all" : "";
    }

    /**
     * Returns a value that is equal for clients of the same kind and client ID. Kafka numbers its default IDs, so
     * for those, the other settings take the place of the ID.
     */
    List<Object> similarity() {
        String clientId = formatValue(configs.get("client.id"));
        if (!DEFAULT_CLIENT_ID.matcher(clientId).matches())
            return Arrays.asList(kind, clientId.hashCode());
        Map<String, Object> settings = new HashMap<>(configs);
        settings.remove("client.id");
        settings.values().removeIf(value -> !(value instanceof String || value instanceof Number || value instanceof Boolean));
        return Arrays.asList(kind, settings.hashCode()); // a hash retains no credentials
    }

    private static boolean isReportable(String value) {
        return value != null && Sensitive.reason(value, false) == null && SINGLE_WORD.matcher(value).matches();
    }

    private static boolean isReportable(String key, Map<String, String> values) {
        String value = values.get(key);
        switch (key) {
            case ASSIGNORS:
                return value.matches("(org\\.apache\\.kafka\\.[\\w.]+,?)+");
            case "client.id":
            case "group.id":
            case "group.instance.id":
            case "transactional.id":
                return !value.isEmpty() && Names.reason(key, values) == null;
            default:
                return isReportable(value);
        }
    }

    /**
     * Returns the "replaces" header for the next report: the offsets of this client's earlier reports in
     * nextPartition. The offsets are forgotten when the partition changes.
     */
    private String replacesHeader(int nextPartition) {
        if (partition != nextPartition)
            offsets.clear();
        partition = nextPartition;
        return String.join(",", offsets);
    }

    /**
     * Returns the batch for a report, or for a tombstone if json is null. With a sharedKey, a copy of the report under that
     * key precedes the report, and a tombstone follows it, so that compaction keeps one report for all runs.
     */
    Batch batch(String json, String sharedKey, String clusterId, int nextPartition) {
        Batch batch = new Batch();
        if (sharedKey != null)
            batch.add(sharedKey, json.replace(instance, sharedKey)); // readers skip a report whose key is not its instance
        if (json != null)
            batch.add(instance, json, "replaces", replacesHeader(nextPartition));
        else
            batch.add(instance, null, "replaces", replacesHeader(nextPartition), "cluster", clusterId); // a report has the cluster in its value
        if (sharedKey != null)
            batch.add(instance, null, "cluster", clusterId);
        return batch;
    }

    /** Remembers the offset of a report that was just written. Only the last five offsets are kept. */
    void addOffset(long offset) {
        offsets.add(Long.toString(offset));
        if (offsets.size() > 5)
            offsets.removeFirst();
    }

    String json(String clusterId, long intervalMs) throws IOException {
        // A slow constructor may register its metrics after the first report, so the kind and values are not cached.
        ConfigDef def = kind.equals("producer") ? ProducerConfig.configDef() : kind.equals("admin") ? AdminClientConfig.configDef() : ConsumerConfig.configDef();
        Map<String, String> values = effectiveValues(def);
        if (identityFields == null) {
            passwords = new Passwords(configs);
            identityFields = identity(values);
            keyFields.put("acks", values.get("acks"));
        }
        return "{\"version\":1,\"cluster\":\"" + clusterId + "\",\"intervalMs\":" + intervalMs + jsonField("kind", kind) + identityFields
            + ",\"configs\":" + entries(def, values) + "}";
    }

    /** Returns the last report of a closed client. Readers rely on "closed" being its last field. */
    String closedJson(String clusterId, long intervalMs) throws IOException {
        String json = json(clusterId, intervalMs);
        return json.substring(0, json.length() - 1) + ",\"closedAt\":\"" + Instant.now() + "\",\"closed\":true}";
    }

    /** Returns the key for a copy of the closed report, or null if no other client can stand for this one, or the report is too large. */
    String sharedKey(String clusterId, String closedJson) {
        if (withholdsName || closedJson.getBytes(StandardCharsets.UTF_8).length > MAX_BYTES / 2)
            return null;
        keyFields.put("cluster", clusterId);
        keyFields.put("kind", kind);
        try {
            return SharedKey.of(keyFields);
        } catch (NoSuchAlgorithmException e) { // every Java platform has SHA-256
            return null;
        }
    }

    /** Returns a pattern for the keys that this client ignores. */
    private String unusedKeys(String groupProtocol) {
        if (kind.equals("share"))
            return NON_SHARE_KEYS;
        if (!groupProtocol.matches("(?i)consumer|streams"))
            return "share\\..*";
        return "share\\..*|" + CLASSIC_KEYS;
    }

    private String entries(ConfigDef def, Map<String, String> values) {
        String unused = unusedKeys(values.getOrDefault("group.protocol", "classic"));
        StringJoiner entries = new StringJoiner(",", "[", "]");
        values.forEach((name, value) -> {
            ConfigDef.ConfigKey key = def.configKeys().get(name);
            boolean repeatsPassword = key.type == ConfigDef.Type.STRING && !CHOICE_KEY.matcher(name).matches() && passwords.areIn(value);
            if (!name.matches(unused) && isReportable(name, values) && !repeatsPassword)
                entries.add("{\"key\":\"" + name + "\",\"value\":" + quote(value) + ",\"type\":" + key.type.ordinal() + ",\"isDefault\":" + value.equals(formatValue(key.defaultValue)) + "}");
        });
        return entries.toString();
    }

    private String identity(Map<String, String> values) throws IOException {
        Properties versionInfo = new Properties();
        try (InputStream in = ConfigDef.class.getResourceAsStream("/kafka/kafka-version.properties")) {
            if (in != null)
                versionInfo.load(in);
        }
        String version = versionInfo.getProperty("version");
        String application = application(Report.class.getClassLoader());
        if (!isReportable(application) || passwords.areIn(application))
            application = "";
        keyFields.put("application", application);
        return jsonField("instance", instance) + nameFields(values) + jsonField("application", application)
            + optionalName("applicationName", formatValue(configs.get(KcfgReporter.APPLICATION_NAME_CONFIG)))
            + optionalName("mainClass", MainClass.find())
            + ",\"software\":\"apache-kafka-java/" + (isReportable(version) && !passwords.areIn(version) ? version : "unknown") + "\",\"since\":\"" + since + "\""
            + ",\"processStart\":\"" + PROCESS_START + "\"";
    }

    /**
     * Returns the values that the client uses, for the keys that may be reported. Where Kafka adjusts a default, the
     * result can differ from the configuration that the client logs.
     */
    private Map<String, String> effectiveValues(ConfigDef def) {
        Map<String, String> values = new TreeMap<>();
        // The types before LIST are BOOLEAN, STRING and the numeric types.
        for (ConfigDef.ConfigKey key : def.configKeys().values())
            if (key.name.equals(ASSIGNORS) || key.type.compareTo(ConfigDef.Type.LIST) < 0 && !key.internalConfig && !key.name.matches("(.*\\.)?(sasl|security|ssl)\\..*|.*\\.class(es)?"))
                values.put(key.name, formatValue(configs.containsKey(key.name) ? ConfigDef.parseType(key.name, configs.get(key.name), key.type) : key.defaultValue));
        if (configs.containsKey("reconnect.backoff.ms"))
            setUnlessConfigured(values, "reconnect.backoff.max.ms", values.get("reconnect.backoff.ms"));
        if ("".equals(values.get("group.id")))
            setUnlessConfigured(values, "enable.auto.commit", "false");
        // With group.protocol=streams, Streams creates the asynchronous consumer directly and configures it as "classic".
        if (asyncConsumer && "classic".equalsIgnoreCase(values.get("group.protocol")))
            values.put("group.protocol", "streams");
        if (kind.equals("producer"))
            deriveProducerValues(values);
        return values;
    }

    private void deriveProducerValues(Map<String, String> values) {
        values.replace("acks", "-1", "all");
        if (!values.get("transactional.id").isEmpty())
            setUnlessConfigured(values, "enable.idempotence", "true");
        else if (idempotenceIsOptIn())
            setUnlessConfigured(values, "enable.idempotence", "false");
        if (values.get("enable.idempotence").equals("true"))
            setUnlessConfigured(values, "acks", "all");
        if (!values.get("acks").equals("all") || values.get("retries").equals("0") || Integer.parseInt(values.get("max.in.flight.requests.per.connection")) > 5)
            setUnlessConfigured(values, "enable.idempotence", "false");

        long lingerMs = Math.min(Long.parseLong(values.get("linger.ms")), Integer.MAX_VALUE);
        long attemptMs = Math.min(lingerMs + Long.parseLong(values.get("request.timeout.ms")), Integer.MAX_VALUE);
        if (attemptMs > Long.parseLong(values.get("delivery.timeout.ms")))
            setUnlessConfigured(values, "delivery.timeout.ms", Long.toString(attemptMs));
    }

    /**
     * Kafka 3.0.0 and 3.1.0 ignore their default of enable.idempotence=true (KAFKA-13598). The fix removed
     * ProducerConfig.maybeOverrideEnableIdempotence. Checking for that method instead of the version also detects
     * vendors' builds that have the bug under other version numbers.
     */
    private static boolean idempotenceIsOptIn() {
        return Arrays.stream(ProducerConfig.class.getDeclaredMethods()).anyMatch(method -> method.getName().equals("maybeOverrideEnableIdempotence"));
    }

    /** Sets a value that the Kafka client derives from other keys, unless the application configured the key. */
    private void setUnlessConfigured(Map<String, String> values, String key, String value) {
        if (!configs.containsKey(key))
            values.replace(key, value);
    }

    static String formatValue(Object value) {
        if (value instanceof List)
            return ((List<?>) value).stream().map(Report::formatValue).collect(Collectors.joining(","));
        return value instanceof Class ? ((Class<?>) value).getName() : value == null ? "" : value.toString().trim();
    }

    private static String jsonField(String name, String value) {
        return ",\"" + name + "\":\"" + (isReportable(value) ? value : "") + "\"";
    }

    /** Returns a JSON field, or nothing if the name is empty or must be withheld. */
    private String optionalName(String field, String name) {
        if (name.isEmpty())
            return "";
        String reason = orRepeatsPassword(Sensitive.reason(name, false), name);
        if (name.getBytes(StandardCharsets.UTF_8).length > MAX_NAME_BYTES)
            reason = "value is longer than " + MAX_NAME_BYTES + " bytes";
        if (reason != null) {
            Log.PROCESS.warn("kcfg: {} is not reported: {}", field, reason);
            return "";
        }
        keyFields.put(field, name);
        return "," + quote(field) + ":" + quote(name);
    }

    /** Returns the JSON fields that identify the client. A withheld name is empty, and "withheld" gives the reason. */
    private String nameFields(Map<String, String> values) {
        Map<String, String> names = new LinkedHashMap<>();
        names.put("user", user());
        names.put("clientId", values.get("client.id"));
        names.put("group", values.get("group.id"));
        names.put("host", host());
        StringBuilder fields = new StringBuilder();
        StringJoiner withheld = new StringJoiner(",", ",\"withheld\":{", "}").setEmptyValue("");
        names.forEach((field, value) -> {
            String name = value == null ? "" : value;
            String reason = orRepeatsPassword(field.equals("clientId") ? Names.reason("client.id", values) : Sensitive.reason(name, false), name);
            if (reason != null) {
                withheld.add(quote(field) + ":" + quote(reason));
                withholdsName = true;
                name = "";
            }
            keyFields.put(field, name);
            fields.append("," + quote(field) + ":" + quote(name));
        });
        return fields.toString() + withheld;
    }

    private String orRepeatsPassword(String reason, String name) {
        return reason == null && passwords.areIn(name) ? REPEATS_WITHHELD : reason;
    }

    /** Returns a JSON string. */
    static String quote(String text) {
        StringBuilder json = new StringBuilder("\"");
        for (char c : text.toCharArray()) {
            if (c < ' ' || c == '"' || c == '\\')
                json.append(String.format("\\u%04x", (int) c));
            else
                json.append(c);
        }
        return json.append('"').toString();
    }

    /**
     * Returns the principal, or null if the configuration does not reveal it, as with a JAAS file, a delegation token or
     * a client certificate. A client with neither SASL nor a key store is ANONYMOUS.
     */
    private String user() {
        if (!formatValue(configs.get("security.protocol")).matches("(?i)SASL.*"))
            return configs.keySet().stream().anyMatch(key -> key.matches("ssl.(keystore|engine).*")) ? null : "ANONYMOUS";
        Object jaas = configs.get("sasl.jaas.config");
        Map<String, String> options = new TreeMap<>();
        for (Matcher m = JAAS_OPTION.matcher(jaas instanceof Password ? ((Password) jaas).value() : formatValue(jaas)); m.find();)
            options.put(m.group(1), m.group(2).replaceAll("^[\"']|[\"']$", "").replaceAll("\\\\(.)", "$1"));
        return formatValue(configs.get("sasl.mechanism")).matches("PLAIN|SCRAM-.*") && !options.containsKey("tokenauth") ? options.get("username") : null;
    }

    /**
     * Returns the name of a Spring Boot program, or else the main class or jar. It omits the command-line
     * arguments, which may contain secrets.
     */
    static String application(ClassLoader loader) throws IOException {
        for (URL url : Collections.list(loader.getResources("META-INF/MANIFEST.MF")))
            try (InputStream in = url.openStream()) {
                Attributes manifest = new Manifest(in).getMainAttributes();
                String start = manifest.getValue("Start-Class"), title = manifest.getValue("Implementation-Title"), version = manifest.getValue("Implementation-Version");
                if (start != null)
                    return (isReportable(title) ? title : start) + (isReportable(version) ? "@v" + version : "");
            } catch (IOException e) {
                Log.PROCESS.debug("kcfg: skipped a manifest", e);
            }
        return System.getProperty("sun.java.command", "").split(" ")[0].replaceAll(".*[/\\\\]|\\.jar$", "");
    }

    private static String host() {
        try {
            return InetAddress.getLocalHost().getHostName();
        } catch (IOException e) {
            return null;
        }
    }
}
