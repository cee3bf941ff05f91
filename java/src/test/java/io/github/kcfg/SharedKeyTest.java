package io.github.kcfg;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.util.HashMap;
import java.util.Map;

import org.junit.jupiter.api.Test;

class SharedKeyTest {
    private static String key(String... pairs) throws Exception {
        Map<String, String> report = new HashMap<>();
        for (int i = 0; i < pairs.length; i += 2)
            report.put(pairs[i], pairs[i + 1]);
        return SharedKey.of(report);
    }

    @Test
    void agreesWithGo() throws Exception {
        assertEquals("last-run-5853a743519b3a7891c7174668c913e2", key("cluster", "c1", "user", "alice",
            "clientId", "export-shop-export-29384760-x7k2p", "host", "shop-export-29384760-x7k2p", "application", "shop-1.2.3.jar",
            "mainClass", "com.example.Export", "applicationName", "shop", "kind", "producer", "acks", "1"));
        assertEquals("last-run-2c89e8480aff5992caea40bfeb2a9656", key("cluster", "c1", "clientId", "orders-web01-4711",
            "host", "web01.example.com", "application", "example.com/orders@v1.4.2", "kind", "producer,consumer", "acks", "all"));
        assertEquals("last-run-22c9b6ee9d3015c00883f1954beed3d0", key("cluster", "c1", "clientId", "consumer-shop-ip-10-0-1-123",
            "host", "ip-10-0-1-123", "kind", "consumer"));
    }

    @Test
    void aDeploymentIsNotACronJob() throws Exception {
        assertEquals(key("host", "web01"), key("host", "shop-58947665-x7k2p"));
        assertNotEquals(key("host", "web01"), key("host", "shop-29384760-x7k2p"));
    }

    @Test
    void onlyHighNumbersOfDefaultIdsShareAKey() throws Exception {
        assertEquals(key("clientId", "producer-100"), key("clientId", "producer-52817"));
        assertEquals(key("clientId", "consumer-a-100"), key("clientId", "consumer-a-101"));
        assertNotEquals(key("clientId", "consumer-a-100"), key("clientId", "consumer-b-100"));
        assertNotEquals(key("clientId", "producer-1"), key("clientId", "producer-2"));
        assertNotEquals(key("clientId", "shard-100"), key("clientId", "shard-101"));
    }
}
