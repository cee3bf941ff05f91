package com.example;

import java.util.Collection;
import java.util.List;
import java.util.Map;

import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.sink.SinkConnector;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.sink.SinkTask;

/** Prints the value of each record. */
public class Printer extends SinkConnector {
    @Override public Class<OnlyTask> taskClass() { return OnlyTask.class; }
    @Override public List<Map<String, String>> taskConfigs(int maxTasks) { return List.of(Map.of()); }
    @Override public ConfigDef config() { return new ConfigDef(); }
    @Override public String version() { return "1"; }
    @Override public void start(Map<String, String> config) {}
    @Override public void stop() {}

    public static class OnlyTask extends SinkTask {
        @Override
        public void put(Collection<SinkRecord> records) {
            records.forEach(record -> System.out.println("received " + record.value()));
        }

        @Override public String version() { return "1"; }
        @Override public void start(Map<String, String> config) {}
        @Override public void stop() {}
    }
}
