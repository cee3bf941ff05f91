package com.example;

import java.util.List;
import java.util.Map;

import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;

/** Writes a greeting to the topic "orders" twice a second. */
public class Greeter extends SourceConnector {
    @Override public Class<OnlyTask> taskClass() { return OnlyTask.class; }
    @Override public List<Map<String, String>> taskConfigs(int maxTasks) { return List.of(Map.of()); }
    @Override public ConfigDef config() { return new ConfigDef(); }
    @Override public String version() { return "1"; }
    @Override public void start(Map<String, String> config) {}
    @Override public void stop() {}

    public static class OnlyTask extends SourceTask {
        @Override
        public List<SourceRecord> poll() throws InterruptedException {
            Thread.sleep(500);
            return List.of(new SourceRecord(Map.of(), Map.of(), "orders", null, "hello"));
        }

        @Override public String version() { return "1"; }
        @Override public void start(Map<String, String> config) {}
        @Override public void stop() {}
    }
}
