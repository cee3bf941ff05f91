package io.github.kcfg;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.security.MessageDigest;
import java.util.HashMap;
import java.util.List;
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
        assertEquals("last-run-319d175aa3ccf90aa0b24d2e8d4c04b9", key("cluster", "c1", "user", "alice",
            "clientId", "export-shop-export-29384760-x7k2p", "host", "shop-export-29384760-x7k2p", "application", "shop-1.2.3.jar",
            "mainClass", "com.example.Export", "applicationName", "shop", "kind", "producer", "acks", "1"));
        assertEquals("last-run-2c89e8480aff5992caea40bfeb2a9656", key("cluster", "c1", "clientId", "orders-web01-4711",
            "host", "web01.example.com", "application", "example.com/orders@v1.4.2", "kind", "producer,consumer", "acks", "all"));
        assertEquals("last-run-22c9b6ee9d3015c00883f1954beed3d0", key("cluster", "c1", "clientId", "consumer-shop-ip-10-0-1-123",
            "host", "ip-10-0-1-123", "kind", "consumer"));
    }

    @Test
    void readsHostsAsGoDoes() throws Exception {
        List<String> rows = Files.readAllLines(Paths.get("../internal/control/testdata/runs.tsv"));
        for (String row : rows.subList(1, rows.size())) {
            String[] fields = row.split("\t", -1);
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(String.join("\0", "", "", fields[2], "", "", "", "", "", fields[3], "").getBytes(UTF_8));
            assertEquals(String.format("last-run-%032x", new BigInteger(1, hash).shiftRight(128)), key("host", fields[0], "clientId", fields[1]), row);
        }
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
