package io.github.kcfg;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.URL;
import java.net.URLClassLoader;
import java.net.URLDecoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ReportTest {
    private static String report(String... pairs) throws Exception {
        Map<String, Object> configs = new HashMap<>();
        for (int i = 0; i < pairs.length; i += 2)
            configs.put(pairs[i], pairs[i + 1]);
        return Report.of("kafka.consumer", configs).json("cluster", 1000);
    }

    @Test
    void applicationNameIsFilteredAndBounded() throws Exception {
        assertTrue(report("kcfg.application.name", " Order API ").contains("\"applicationName\":\"Order API\""));
        for (String name : Arrays.asList("", "password=hunter2", String.format("%0201d", 0)))
            assertFalse(report("kcfg.application.name", name).contains("applicationName"), name);
    }

    @Test
    void theMainClassComesFromTheCommandOrTheJar(@TempDir Path dir) throws Exception {
        assertTrue(report().contains("\"mainClass\":\"org.apache.maven.surefire.booter.ForkedBooter\""));
        assertEquals("a.Orders", MainClass.find("a.Orders hunter2", "lib.jar", null));
        assertEquals("a.Orders", MainClass.find("shop/a.Orders", "", null));
        assertEquals("", MainClass.find("deleted.jar hunter2", "deleted.jar", null));
        Path jar = dir.resolve("my app.jar");
        Manifest manifest = new Manifest();
        manifest.getMainAttributes().putValue("Manifest-Version", "1.0");
        for (String name : Arrays.asList("Main", "Start")) {
            manifest.getMainAttributes().putValue(name + "-Class", name);
            new JarOutputStream(Files.newOutputStream(jar), manifest).close();
            assertEquals(name, MainClass.find(jar + " hunter2", jar.toString(), null));
        }
    }

    @Test
    void filterAgreesWithGoOnTheSharedSamples() throws Exception {
        List<String> samples = Files.readAllLines(Paths.get("../sensitive/testdata/samples.tsv"));
        samples.removeIf(line -> line.startsWith("#"));
        assertTrue(samples.size() > 100);
        assertTrue(report("client.dns.lookup", "default").contains("client.dns.lookup"));
        for (String line : samples) {
            String value = URLDecoder.decode(line.split("\t")[1], "UTF-8");
            if (line.matches("held-(key|prefix|infix)\t.*")) {
                assertFalse(report(value, "hunter2").contains("hunter2"), line);
                continue;
            }
            if (line.startsWith("name\t"))
                assertFalse(report("client.dns.lookup", value).contains("client.dns.lookup"), line);
            boolean withheld = line.startsWith("held");
            String json = report("client.id", value, "group.id", line.startsWith("leaves") ? "orders" : value);
            assertEquals(!withheld, json.contains(Report.quote(value.trim())), line);
            assertEquals(withheld, json.contains("\"withheld\""), line);
            if (withheld)
                assertTrue(Sensitive.reason(value.replace("%", "%25").replace(":", "%3A"), true) != null, line);
        }
    }

    @Test
    void theLongestNumberedClientIdNeedsLittleStack() throws Exception {
        String id = SensitiveBenchmark.longestName("orders:", "1.", "1@pod-7");
        assertNull(Sensitive.reason("orders:1@pod-7", true)); // loads the classes, which needs more stack
        FutureTask<String> reason = new FutureTask<>(() -> Sensitive.reason(id, true));
        new Thread(null, reason, "small stack", 160 * 1024).start();
        assertNull(reason.get());
    }

    @Test
    void aWithheldNameIsEmptyAndHasAReason() throws Exception {
        String json = report("client.id", "shop:ab/cd@db", "group.id", String.format("%01000d", 0),
            "security.protocol", "SASL_SSL", "sasl.mechanism", "PLAIN", "sasl.jaas.config", "m required username='a\ud800';");
        assertTrue(json.contains("\"user\":\"\",\"clientId\":\"\",\"group\":\"\""), json);
        assertTrue(json.contains(",\"withheld\":{\"user\":\"value is not valid UTF-8\","
            + "\"clientId\":\"value looks like a credential\",\"group\":\"value is longer than 999 characters\"},"), json);
    }

    @ParameterizedTest
    @CsvSource({"billing,false", "key-service:pod-7,false", "ghp_canary0123456789,true", "app:1234@db,true",
        "canary0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZa=,true", "app:canary@db,true", "--password canary,true"})
    void anIdIsWithheldWithTheNameThatItIsBuiltFrom(String name, boolean secret) throws Exception {
        List<String> rows = Files.readAllLines(Paths.get("../cmd/kcfg/internal/clientfile/testdata/client_ids.tsv"));
        rows.removeIf(row -> row.startsWith("#"));
        assertFalse(rows.isEmpty());
        for (String row : rows) {
            String[] columns = row.replace("UUID", "0b1f6f2e-93a1-4f0c-8f5e-1c9d8f1f7a10").replace("NAME", name).split("\t");
            Map<String, Object> configs = new HashMap<>();
            configs.put("client.id", columns[2]);
            for (int i = 3; i < columns.length; i++)
                configs.put(columns[i].split("=", 2)[0], columns[i].split("=", 2)[1]);
            String kind = columns[1].equals("Producer") ? "producer" : columns[1].equals("AdminClient") ? "admin.client" : "consumer";
            String json = Report.of("kafka." + kind, configs).json("cluster", 1000);

            boolean withheld = secret && columns[0].equals("withheld");
            assertTrue(json.contains("\"clientId\":" + Report.quote(withheld ? "" : columns[2])), json);
            assertEquals(withheld, json.contains("\"withheld\":{\"clientId\""), json);
            assertEquals(!secret && row.contains("NAME"), json.contains(name), json);
        }
    }

    /** Readers skip a report with more than 1,000 items. */
    @Test
    void theApplicationsOwnKeysAddNoItems() throws Exception {
        String[] pairs = new String[4000];
        Arrays.setAll(pairs, i -> "orders.setting" + i);
        int items = report(pairs).split("\"isDefault\"").length;
        assertEquals(report().split("\"isDefault\"").length, items);
        assertTrue(items > 10 && items < 1000);
    }

    @Test
    void namesAreEscaped() throws Exception {
        String json = report("client.id", "a\"b\\c\nd");
        for (String field : Arrays.asList("clientId", "value"))
            assertTrue(json.contains("\"" + field + "\":\"a\\u0022b\\u005cc\\u000ad\""), json);
    }

    @Test
    void userIsTheSaslUsernameAndNeverPartOfThePassword() throws Exception {
        for (String options : new String[] {"username=\"alice\" password=\"x\\\" username=hunter2 \"", "password='username=hunter2' username=alice"}) {
            String json = report("security.protocol", "sasl_ssl", "sasl.mechanism", "PLAIN", "sasl.jaas.config", "m required " + options + ";");
            assertTrue(json.contains("\"user\":\"alice\""), json);
            assertFalse(json.contains("hunter2"));
        }
        assertTrue(report("security.protocol", "SSL", "ssl.keystore.location", "k").contains("\"user\":\"\""));
    }

    @Test
    void onlyBuiltInAssignorsAreReported() throws Exception {
        assertTrue(report().contains("RangeAssignor"));
        assertFalse(report("partition.assignment.strategy", "com.example.Assignor").contains("Assignor"));
    }

    @Test
    void aSpringBootJarHasItsOwnName(@TempDir Path dir) throws Exception {
        Files.write(Files.createDirectory(dir.resolve("META-INF")).resolve("MANIFEST.MF"), Arrays.asList(
            "Main-Class: org.springframework.boot.loader.launch.JarLauncher", "Start-Class: com.example.Orders",
            "Implementation-Title: orders", "Implementation-Version: 2.1.0"));
        try (URLClassLoader loader = new URLClassLoader(new URL[] {dir.toUri().toURL()})) {
            assertEquals("orders@v2.1.0", Report.application(loader));
            assertEquals("com.example.Orders", MainClass.find("org.springframework.boot.loader.launch.JarLauncher", ".", loader));
        }
    }
}
