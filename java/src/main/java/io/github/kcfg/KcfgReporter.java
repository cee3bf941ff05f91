package io.github.kcfg;

import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;

import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.common.metrics.JmxReporter;
import org.apache.kafka.common.metrics.KafkaMetric;
import org.apache.kafka.common.metrics.MetricsContext;
import org.apache.kafka.common.metrics.MetricsReporter;

/**
 * Reports a client's configuration to the operators of its cluster.
 *
 * <pre>metric.reporters=io.github.kcfg.KcfgReporter</pre>
 *
 * Kafka creates one reporter for each client. The reporter registers a {@code Report} with the client's
 * {@code Cluster}, whose thread sends the report over a {@code Connection}. The reporter never causes the
 * client to fail. It blocks the client only in close, for at most half a second. If the environment variable
 * KCFG_DISABLED is true, the reporter only keeps the JMX metrics working.
 *
 * <p>A shaded Kafka client cannot use this class, because it expects a MetricsReporter from its own renamed package.
 * Such a client fails to start, with a ClassCastException or NoClassDefFoundError.
 */
public final class KcfgReporter implements MetricsReporter {
    /**
     * The prefix of kcfg's topic names. The default is the environment variable KCFG_TOPICS_PREFIX, or no
     * prefix.
     */
    public static final String TOPICS_PREFIX_CONFIG = "kcfg.topics.prefix";
    /** The name under which operators see the client, at most 200 bytes. The default is derived from the client ID. */
    public static final String APPLICATION_NAME_CONFIG = "kcfg.application.name";

    /**
     * Detects that metric.reporters lists this class twice: Kafka passes the same context to all reporters of
     * a client.
     */
    private static final Set<MetricsContext> CONTEXTS = Collections.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));

    private boolean started;
    private Map<String, Object> configs;
    private MetricsReporter jmx;
    private volatile Report report;
    private Cluster cluster;

    @Override
    public void configure(Map<String, ?> originals) {
        configs = new HashMap<>(originals);
        // Kafka warns about unused keys. Reading a key from the original map marks it as used.
        originals.get(APPLICATION_NAME_CONFIG);
        if (originals.get(TOPICS_PREFIX_CONFIG) == null)
            configs.put(TOPICS_PREFIX_CONFIG, System.getenv().getOrDefault("KCFG_TOPICS_PREFIX", ""));
        initializeAdminConfig();
        // Since Kafka 4, metric.reporters defaults to JmxReporter. Listing only this class must not disable JMX.
        String key = AdminClientConfig.METRIC_REPORTER_CLASSES_CONFIG;
        if (listsOnlyThisClass(configs.get(key))
                && String.valueOf(AdminClientConfig.configDef().defaultValues().get(key)).contains("JmxReporter")) {
            jmx = new JmxReporter();
            jmx.configure(originals);
        }
    }

    /**
     * Recent versions of AdminClientConfig load classes with the context class loader while they initialize. On the
     * common pool of a Spring Boot jar, or on a reporter thread started from there, that would fail, and the
     * application could never create an admin client again.
     */
    private static void initializeAdminConfig() {
        Thread thread = Thread.currentThread();
        try {
            ClassLoader original = thread.getContextClassLoader();
            thread.setContextClassLoader(AdminClientConfig.class.getClassLoader());
            try {
                AdminClientConfig.configNames();
            } finally {
                thread.setContextClassLoader(original);
            }
        } catch (SecurityException | LinkageError e) {
            Log.PROCESS.debug("kcfg: could not initialize AdminClientConfig", e);
        }
    }

    private static boolean listsOnlyThisClass(Object reporters) {
        for (String entry : Report.formatValue(reporters).split(",")) {
            String name = entry.trim();
            if (!name.isEmpty() && !name.equals(KcfgReporter.class.getName()))
                return false;
        }
        return true;
    }

    @Override
    public void contextChange(MetricsContext context) {
        if (!started) {
            started = true;
            if (CONTEXTS.add(context))
                startReporting(context);
            else
                jmx = null; // the first instance registers the MBeans
        }
        if (jmx != null)
            jmx.contextChange(context);
    }

    private void startReporting(MetricsContext context) {
        try {
            if (Disabled.IN_THIS_PROCESS)
                return;
            report = Report.of(context.contextLabels().get(MetricsContext.NAMESPACE), configs);
            if (report != null)
                cluster = Cluster.register(configs, report);
        } catch (RuntimeException | LinkageError | OutOfMemoryError e) { // OutOfMemoryError: the thread could not start
            Log.PROCESS.warn("kcfg: this client is not reported: {}", e.getClass().getName());
        }
    }

    @Override
    public void init(List<KafkaMetric> metrics) {
        if (jmx != null)
            jmx.init(metrics);
    }

    @Override
    public void metricChange(KafkaMetric metric) {
        if (jmx != null)
            jmx.metricChange(metric);
        if (report != null)
            report.observe(metric.metricName());
    }

    @Override
    public void metricRemoval(KafkaMetric metric) {
        if (jmx != null)
            jmx.metricRemoval(metric);
    }

    @Override
    public void close() {
        if (jmx != null)
            jmx.close();
        if (cluster != null)
            cluster.deregister(report);
    }
}
