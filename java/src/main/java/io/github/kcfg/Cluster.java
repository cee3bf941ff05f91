package io.github.kcfg;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;

/** Reports all clients of this process that connect in the same way. Its thread ends with the last of them. */
final class Cluster {
    private static final long FIRST_DELAY_MS = 2_000, RETRY_MS = 30_000, HOUR_MS = 3_600_000, GOODBYE_MS = 500;
    private static final Map<Map<String, Object>, Cluster> ALL = new HashMap<>();

    private final Map<String, Object> way, configs;
    private final Map<Report, Long> firstDue = new ConcurrentHashMap<>(); // of the open clients
    private final Set<Report> listed = ConcurrentHashMap.newKeySet();
    private final Semaphore changes = new Semaphore(0);
    private final Thread thread = new Thread(this::run, "kcfg-reporter");

    // These belong to the thread.
    private Connection connection;
    private long intervalMs = 300_000, nextVisit = now() + FIRST_DELAY_MS, nextHeader = now();
    private boolean worked, failing;

    private Cluster(Map<String, Object> way, Map<String, Object> configs) {
        this.way = way;
        this.configs = configs;
        thread.setDaemon(true);
    }

    static long now() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }

    static Cluster join(Map<String, Object> configs, Report report) {
        Map<String, Object> way = new HashMap<>(configs);
        way.keySet().removeIf(key -> !key.matches("(bootstrap|kcfg|sasl|security|ssl)\\..*"));
        synchronized (ALL) {
            Cluster cluster = ALL.computeIfAbsent(way, key -> new Cluster(key, configs));
            cluster.firstDue.put(report, now() + FIRST_DELAY_MS); // a client that is closed sooner costs nothing
            if (cluster.thread.getState() == Thread.State.NEW)
                cluster.thread.start();
            cluster.changes.release();
            return cluster;
        }
    }

    /** Has the thread say goodbye for a client. The last client waits for it, since the process may end next. */
    void leave(Report report) {
        synchronized (ALL) {
            firstDue.remove(report);
            changes.release();
            if (!firstDue.isEmpty() || !ALL.remove(way, this))
                return;
        }
        try {
            if (listed.isEmpty())
                thread.interrupt();
            thread.join(GOODBYE_MS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        thread.interrupt();
    }

    private void run() {
        try {
            do {
                long due = nextVisit;
                for (Map.Entry<Report, Long> client : firstDue.entrySet())
                    if (!failing && !listed.contains(client.getKey()))
                        due = Math.min(due, client.getValue() + FIRST_DELAY_MS / 2); // those that start together share a visit
                changes.tryAcquire(due - now(), TimeUnit.MILLISECONDS);
                changes.drainPermits();
                step(now() >= due);
            } while (!firstDue.isEmpty() || !listed.isEmpty());
        } catch (InterruptedException e) {
            Log.PROCESS.debug("kcfg: the last client was closed");
        } finally {
            if (connection != null)
                connection.close();
        }
    }

    private void step(boolean visit) throws InterruptedException {
        try {
            for (Report report : new ArrayList<>(listed))
                if (!firstDue.containsKey(report)) {
                    connection.produce(report, null);
                    listed.remove(report);
                }
            if (visit && !firstDue.isEmpty())
                visit();
        } catch (IOException | ReflectiveOperationException | RuntimeException | LinkageError e) {
            fail(e);
        } finally {
            if (connection != null)
                connection.disconnect();
        }
    }

    private void visit() throws IOException, ReflectiveOperationException, InterruptedException {
        String prefix = configs.get(KcfgReporter.TOPICS_PREFIX_CONFIG).toString().trim();
        if (connection == null)
            connection = new Connection(configs);
        else if (failing)
            connection.reloadCredentials();
        String clusterId = connection.findReports(prefix + "_kcfg_clients");
        if (failing || now() >= nextHeader) {
            nextHeader = now() + HOUR_MS;
            try {
                intervalMs = connection.readInterval(prefix + "_kcfg_dynamic_configs", intervalMs);
            } catch (IOException | RuntimeException e) {
                Log.PROCESS.debug("kcfg: could not read the cluster's sync interval", e);
            }
        }
        boolean all = now() >= nextVisit;
        for (Map.Entry<Report, Long> client : firstDue.entrySet())
            if (client.getValue() <= now() && (listed.add(client.getKey()) || all))
                connection.produce(client.getKey(), client.getKey().json(clusterId, intervalMs));
        if (all) // processes that start together do not stay together
            nextVisit = now() + intervalMs - ThreadLocalRandom.current().nextLong(intervalMs / (worked ? 10 : 2));
        worked = true;
        failing = false;
    }

    private void fail(Throwable e) {
        boolean notSetUp = e instanceof UnknownTopicOrPartitionException;
        boolean mayPass = !notSetUp && (e instanceof IOException || e instanceof RetriableException);
        nextVisit = now() + (mayPass && !failing ? Math.min(RETRY_MS, intervalMs) : mayPass || worked ? intervalMs : HOUR_MS);
        failing = true;
        listed.clear(); // no goodbye would arrive
        if (notSetUp)
            Log.PROCESS.info("kcfg: this cluster is not set up: {} not found; run kcfg setup", e.getMessage());
        else // the messages of other exceptions may quote the configuration
            Log.PROCESS.warn("kcfg: could not report; the clients keep running: {}",
                mayPass || e instanceof ApiException || e instanceof LinkageError ? e.toString() : e.getClass().getName());
    }
}
