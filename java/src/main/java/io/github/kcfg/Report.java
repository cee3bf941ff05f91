package io.github.kcfg;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Collections;
import java.util.LinkedHashMap;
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
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.types.Password;

/** What one client tells of itself, in the format of docs/topics.md. */
final class Report {
    static final int MAX_BYTES = 64 << 10;
    private static final int MAX_NAME_BYTES = 200;
    private static final String ASSIGNORS = "partition.assignment.strategy";
    private static final String CLASSIC_KEYS = "session.timeout.ms|heartbeat.interval.ms|" + ASSIGNORS;
    private static final String NO_SHARE_KEYS = CLASSIC_KEYS + "|auto\\..*|enable.auto.commit|group.(instance.id|protocol|remote.assignor)|isolation.level";
    /** A value that is not an identifier is sent only if it is a single word. */
    private static final Pattern WORD = Pattern.compile("[\\w.@+-]+|[\\w.-]+:\\d{1,5}(@[\\w.-]+)?|by_duration:[\\w.]+");
    private static final Pattern JAAS_OPTION = Pattern.compile("([\\w.-]+)\\s*=\\s*(\"(?:[^\"\\\\]|\\\\.)*+\"|'(?:[^'\\\\]|\\\\.)*+'|[^\\s;]+)");

    final String instance = UUID.randomUUID().toString();
    volatile String kind;
    private final Instant since = Instant.now();
    private final Map<String, Object> configs;
    private final LinkedList<String> offsets = new LinkedList<>(); // of the last reports in the partition
    private int partition;
    private String fixed; // the members that do not change

    private Report(String kind, Map<String, Object> configs) {
        this.kind = kind;
        this.configs = configs;
    }

    /** Returns null for the namespace of what is no client, such as Streams itself or a Connect worker. */
    static Report of(String namespace, Map<String, Object> configs) {
        return String.valueOf(namespace).matches("kafka.(producer|consumer|admin.client)") ? new Report(namespace.split("\\.")[1], configs) : null;
    }

    private static boolean mayLeave(String value) {
        return value != null && Sensitive.reason(value, false) == null && WORD.matcher(value).matches();
    }

    private static boolean mayLeave(String key, String value) {
        switch (key) {
            case ASSIGNORS:
                return value.matches("(org\\.apache\\.kafka\\.[\\w.]+,?)+");
            case "client.id":
            case "group.instance.id":
                return !value.isEmpty() && Sensitive.reason(value, true) == null;
            case "group.id":
            case "transactional.id":
                return !value.isEmpty() && Sensitive.reason(value, false) == null;
            default:
                return mayLeave(value);
        }
    }

    /** Returns the header of the next record for a partition. */
    String replaces(int next) {
        if (partition != next)
            offsets.clear();
        partition = next;
        return String.join(",", offsets);
    }

    void written(long offset) {
        offsets.add(Long.toString(offset));
        if (offsets.size() > 5)
            offsets.removeFirst();
    }

    String json(String clusterId, long intervalMs) throws IOException {
        if (fixed == null)
            fixed = describe();
        return "{\"version\":1,\"cluster\":\"" + clusterId + "\",\"intervalMs\":" + intervalMs + fixed + "}";
    }

    private String describe() throws IOException {
        ConfigDef def = kind.equals("producer") ? ProducerConfig.configDef() : kind.equals("admin") ? AdminClientConfig.configDef() : ConsumerConfig.configDef();
        Map<String, String> values = values(def);
        String foreign = kind.equals("share") ? NO_SHARE_KEYS : "consumer".equalsIgnoreCase(values.get("group.protocol")) ? "share\\..*|" + CLASSIC_KEYS : "share\\..*";
        StringJoiner entries = new StringJoiner(",", "[", "]");
        values.forEach((name, value) -> {
            ConfigDef.ConfigKey key = def.configKeys().get(name);
            if (!name.matches(foreign) && mayLeave(name, value))
                entries.add("{\"key\":\"" + name + "\",\"value\":" + quote(value) + ",\"type\":" + key.type.ordinal() + ",\"isDefault\":" + value.equals(text(key.defaultValue)) + "}");
        });
        Properties kafka = new Properties();
        try (InputStream in = ConfigDef.class.getResourceAsStream("/kafka/kafka-version.properties")) {
            if (in != null)
                kafka.load(in);
        }
        return member("instance", instance) + member("kind", kind) + names(values) + member("application", application(Report.class.getClassLoader()))
            + optionalName("applicationName", text(configs.get(KcfgReporter.APPLICATION_NAME_CONFIG)))
            + optionalName("mainClass", MainClass.find())
            + ",\"software\":\"apache-kafka-java/" + kafka.getProperty("version", "unknown") + "\",\"since\":\"" + since + "\",\"configs\":" + entries;
    }

    /** Returns the values in use, of the keys that may leave. */
    private Map<String, String> values(ConfigDef def) {
        Map<String, String> values = new TreeMap<>();
        for (ConfigDef.ConfigKey key : def.configKeys().values())
            if (key.name.equals(ASSIGNORS) || key.type.compareTo(ConfigDef.Type.LIST) < 0 && !key.internalConfig && !key.name.matches("(.*\\.)?(sasl|security|ssl)\\..*|.*\\.class(es)?"))
                values.put(key.name, text(configs.containsKey(key.name) ? ConfigDef.parseType(key.name, configs.get(key.name), key.type) : key.defaultValue));
        if (configs.containsKey("reconnect.backoff.ms"))
            derive(values, "reconnect.backoff.max.ms", values.get("reconnect.backoff.ms"));
        if ("".equals(values.get("group.id")))
            derive(values, "enable.auto.commit", "false");
        if (kind.equals("producer")) {
            values.replace("acks", "-1", "all");
            if (!values.get("transactional.id").isEmpty())
                derive(values, "enable.idempotence", "true");
            if (values.get("enable.idempotence").equals("true"))
                derive(values, "acks", "all");
            if (!values.get("acks").equals("all") || values.get("retries").equals("0") || Integer.parseInt(values.get("max.in.flight.requests.per.connection")) > 5)
                derive(values, "enable.idempotence", "false");
        }
        return values;
    }

    /** Sets what the client sets itself unless the application does. */
    private void derive(Map<String, String> values, String key, String value) {
        if (!configs.containsKey(key))
            values.replace(key, value);
    }

    private static String text(Object value) {
        if (value instanceof List)
            return ((List<?>) value).stream().map(Report::text).collect(Collectors.joining(","));
        return value instanceof Class ? ((Class<?>) value).getName() : value == null ? "" : value.toString().trim();
    }

    private static String member(String name, String value) {
        return ",\"" + name + "\":\"" + (mayLeave(value) ? value : "") + "\"";
    }

    /** Returns a JSON field, or nothing if the name is empty or must be withheld. */
    private static String optionalName(String field, String name) {
        if (name.isEmpty())
            return "";
        String reason = Sensitive.reason(name, false);
        if (name.getBytes(StandardCharsets.UTF_8).length > MAX_NAME_BYTES)
            reason = "value is longer than " + MAX_NAME_BYTES + " bytes";
        if (reason != null) {
            Cluster.LOG.warn("kcfg: {} is not reported: {}", field, reason);
            return "";
        }
        return "," + quote(field) + ":" + quote(name);
    }

    /** Returns the JSON fields that identify the client. A withheld name is empty, and "withheld" gives the reason. */
    private String names(Map<String, String> values) {
        Map<String, String> names = new LinkedHashMap<>();
        names.put("user", user());
        names.put("clientId", values.get("client.id"));
        names.put("group", values.get("group.id"));
        names.put("host", host());
        StringBuilder fields = new StringBuilder();
        StringJoiner withheld = new StringJoiner(",", ",\"withheld\":{", "}").setEmptyValue("");
        names.forEach((field, value) -> {
            String name = value == null ? "" : value;
            String reason = Sensitive.reason(name, field.equals("clientId"));
            if (reason != null) {
                withheld.add(quote(field) + ":" + quote(reason));
                name = "";
            }
            fields.append("," + quote(field) + ":" + quote(name));
        });
        return fields.toString() + withheld;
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

    /** Returns the principal, or null where the configuration does not tell it. */
    private String user() {
        if (!text(configs.get("security.protocol")).matches("(?i)SASL.*"))
            return configs.keySet().stream().anyMatch(key -> key.matches("ssl.(keystore|engine).*")) ? null : "ANONYMOUS";
        Object jaas = configs.get("sasl.jaas.config");
        Map<String, String> options = new TreeMap<>();
        for (Matcher m = JAAS_OPTION.matcher(jaas instanceof Password ? ((Password) jaas).value() : text(jaas)); m.find();)
            options.put(m.group(1), m.group(2).replaceAll("^[\"']|[\"']$", "").replaceAll("\\\\(.)", "$1"));
        return text(configs.get("sasl.mechanism")).matches("PLAIN|SCRAM-.*") && !options.containsKey("tokenauth") ? options.get("username") : null;
    }

    /** Returns the name of a Spring Boot program, else the main class or jar. The arguments behind it may be secret. */
    static String application(ClassLoader loader) throws IOException {
        for (URL url : Collections.list(loader.getResources("META-INF/MANIFEST.MF")))
            try (InputStream in = url.openStream()) {
                Attributes manifest = new Manifest(in).getMainAttributes();
                String start = manifest.getValue("Start-Class"), title = manifest.getValue("Implementation-Title"), version = manifest.getValue("Implementation-Version");
                if (start != null)
                    return (mayLeave(title) ? title : start) + (mayLeave(version) ? "@v" + version : "");
            } catch (IOException e) {
                Cluster.LOG.debug("kcfg: skipped a manifest", e);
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
