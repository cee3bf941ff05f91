package io.github.kcfg;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;

import org.apache.kafka.common.config.types.Password;
import org.junit.jupiter.api.Test;

class PasswordsTest {
    private static String report(Object... pairs) throws Exception {
        Map<String, Object> configs = new HashMap<>();
        for (int i = 0; i < pairs.length; i += 2)
            configs.put((String) pairs[i], pairs[i + 1]);
        return Report.of("kafka.consumer", configs).json("cluster", 1000);
    }

    private static Passwords passwords(String key, Object value) {
        return new Passwords(Collections.singletonMap(key, value));
    }

    @Test
    void passwordsAgreeWithGoOnTheSharedSamples() throws Exception {
        List<String> samples = Files.readAllLines(Paths.get("../sensitive/testdata/passwords.tsv"));
        samples.removeIf(line -> line.startsWith("#"));
        assertFalse(samples.isEmpty());
        for (String line : samples) {
            String[] columns = line.split("\t");
            assertEquals(columns[0].equals("held"), passwords(columns[1], columns[2]).areIn("a-" + columns[3] + "-z"), line);
        }
    }

    @Test
    void aGeneratedPasswordIsFoundInEveryForm() throws Exception {
        Random random = new Random(1);
        for (int i = 0; i < 300; i++) {
            String password = random.ints(12 + i % 20, '!', '~' + 1)
                .collect(StringBuilder::new, StringBuilder::appendCodePoint, StringBuilder::append).toString();
            String quoted = '"' + password.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
            for (Passwords found : new Passwords[] {
                passwords("db.password", password), passwords("redis.authstring", password), passwords("x", new Password(password)),
                passwords("sasl.jaas.config", "m required username=\"depot-1\" password=" + quoted + ";"),
                passwords("db.url", "https://depot:" + URLEncoder.encode(password, "UTF-8") + "@db")}) {
                assertTrue(found.areIn("a" + password + "z"), password);
                assertFalse(found.areIn("depot-1"), password);
            }
        }
    }

    @Test
    void aLoginIsFoundAnywhereInALongValue() {
        for (int length = 1; length < 3000; length += 37) {
            String padding = String.format("%" + length + "s", "");
            assertTrue(passwords("db.urls", padding + "amqp://ann:hunter2@mq" + padding).areIn("hunter2"));
        }
    }

    @Test
    void noFieldOfAReportRepeatsAPassword() throws Exception {
        for (String password : new String[] {"hunter2", "other-1"}) {
            String jaas = "m required username=\"u-hunter2\" password=\"" + password + "\";";
            String json = report("security.protocol", "SASL_SSL", "sasl.mechanism", "PLAIN", "sasl.jaas.config", new Password(jaas),
                "client.id", "c-hunter2", "group.id", "g-hunter2", "group.instance.id", "i-hunter2", "client.rack", "r-hunter2",
                "kcfg.application.name", "a-hunter2");
            for (String prefix : new String[] {"u", "c", "g", "i", "r", "a"})
                assertEquals(!password.equals("hunter2"), json.contains(prefix + "-hunter2"), json);
            assertEquals(password.equals("hunter2"), json.contains("\"clientId\":\"value repeats a withheld value\""), json);
        }
    }

    @Test
    void anOrdinaryPasswordWithholdsNoSetting() throws Exception {
        String expected = report("client.id", "kafka-1").replaceFirst(".*\"configs\"", "");
        for (String password : new String[] {"", "1", "true", "kafka", "latest", "300000", "read_uncommitted"})
            assertEquals(expected, report("client.id", "kafka-1", "ssl.key.password", password).replaceFirst(".*\"configs\"", ""));
    }
}
