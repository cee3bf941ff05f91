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
 * Shows the operators of a cluster how a client is configured.
 *
 * <pre>metric.reporters=io.github.kcfg.KcfgReporter</pre>
 *
 * Kafka makes one for each client. It gives a {@code Report} to the {@code Cluster} of that client, whose
 * thread sends it over a {@code Connection}. The client never fails because of it, and waits for it only
 * in close, half a second at most.
 */
public final class KcfgReporter implements MetricsReporter {
    /** What the names of kcfg's topics begin with. The default is the variable KCFG_TOPICS_PREFIX, or nothing. */
    public static final String TOPICS_PREFIX_CONFIG = "kcfg.topics.prefix";
    /** The name under which operators see the client, at most 200 bytes. The default is derived from the client ID. */
    public static final String APPLICATION_NAME_CONFIG = "kcfg.application.name";

    /** Kafka passes the same context to all reporters of a client, so a repeated context means a repeated list entry. */
    private static final Set<MetricsContext> CONTEXTS = Collections.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));

    private boolean started;
    private Map<String, Object> configs;
    private MetricsReporter jmx;
    private volatile Report report;
    private Cluster cluster;

    @Override
    public void configure(Map<String, ?> originals) {
        configs = new HashMap<>(originals); // Kafka warns of unused keys only if its own map was not asked for them
        originals.get(APPLICATION_NAME_CONFIG); // marks the key as used
        if (originals.get(TOPICS_PREFIX_CONFIG) == null)
            configs.put(TOPICS_PREFIX_CONFIG, System.getenv().getOrDefault("KCFG_TOPICS_PREFIX", ""));
        // From Kafka 4 on JMX is the default of this list. Naming only this class must not switch it off.
        String key = AdminClientConfig.METRIC_REPORTER_CLASSES_CONFIG;
        if (listsOnlyThisClass(configs.get(key))
                && String.valueOf(AdminClientConfig.configDef().defaultValues().get(key)).contains("JmxReporter")) {
            jmx = new JmxReporter();
            jmx.configure(originals);
        }
    }

    private static boolean listsOnlyThisClass(Object reporters) {
        for (String entry : Report.text(reporters).split(",")) {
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
            report = Report.of(context.contextLabels().get(MetricsContext.NAMESPACE), configs);
            if (report != null)
                cluster = Cluster.join(configs, report);
        } catch (RuntimeException | LinkageError | OutOfMemoryError e) { // the last is for a thread that cannot start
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
            cluster.leave(report);
    }
}
