package io.github.kcfg;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.record.MemoryRecords;
import org.apache.kafka.common.record.RecordBatch;
import org.junit.jupiter.api.Test;

class BatchTest {
    private static Report producer(String... pairs) {
        Map<String, Object> configs = new HashMap<>();
        for (int i = 0; i < pairs.length; i += 2)
            configs.put(pairs[i], pairs[i + 1]);
        return Report.of("kafka.producer", configs);
    }

    private static String sharedKey(String... pairs) throws Exception {
        Report report = producer(pairs);
        return report.sharedKey("c1", report.closedJson("c1", 1000));
    }

    /** Decodes a batch with Kafka's own classes. */
    private static List<String> decode(Batch encoded) {
        RecordBatch batch = MemoryRecords.readableRecords(ByteBuffer.wrap(encoded.encode(1))).batches().iterator().next();
        batch.ensureValid();
        List<String> records = new ArrayList<>();
        batch.forEach(r -> {
            StringBuilder text = new StringBuilder(r.offset() + " " + UTF_8.decode(r.key()) + " " + (r.hasValue() ? UTF_8.decode(r.value()) : null));
            for (Header header : r.headers())
                text.append(" " + header.key() + "=" + new String(header.value(), UTF_8));
            records.add(text.toString());
        });
        assertEquals(records.size() - 1, batch.lastOffset());
        return records;
    }

    @Test
    void aClosedReportLiesBetweenItsCopyAndItsTombstone() throws Exception {
        Report report = producer("client.id", "caf\u00e9");
        report.addOffset(17);
        String json = report.closedJson("c1", 1000), key = report.sharedKey("c1", json);
        String copy = json.replace("\"instance\":\"" + report.instance + "\"", "\"instance\":\"" + key + "\"");
        assertNotEquals(json, copy);
        assertTrue(json.matches(".*,\"closedAt\":\"[-0-9T:.]+Z\",\"closed\":true}"), json);
        assertEquals(Arrays.asList("0 " + key + " " + copy, "1 " + report.instance + " " + json + " replaces=17", "2 " + report.instance + " null cluster=c1"),
            decode(report.batch(json, key, "c1", 0)));
        assertEquals(Arrays.asList("0 " + report.instance + " " + json + " replaces=17"), decode(report.batch(json, null, "c1", 0)));
        assertEquals(Arrays.asList("0 " + report.instance + " null replaces=17 cluster=c1"), decode(report.batch(null, null, "c1", 0)));
    }

    @Test
    void runsShareAKeyUnlessTheirAcksOrNamesDiffer() throws Exception {
        String key = sharedKey("client.id", "job", "acks", "all");
        assertEquals(key, sharedKey("client.id", "job", "acks", "-1", "linger.ms", "7"));
        assertNotEquals(key, sharedKey("client.id", "job", "acks", "1"));
        assertNotEquals(key, sharedKey("client.id", "other", "acks", "all"));
        assertNotEquals(key, sharedKey("client.id", "job", "acks", "all", "kcfg.application.name", "export"));
    }

    @Test
    void aWithheldNameOrALargeReportGetsNoCopy() throws Exception {
        assertNull(sharedKey("client.id", "password=hunter2"));
        Report report = producer("client.id", "job");
        report.closedJson("c1", 1000);
        assertNotNull(report.sharedKey("c1", String.format("%32768s", "")));
        assertNull(report.sharedKey("c1", String.format("%32769s", "")));
    }
}
