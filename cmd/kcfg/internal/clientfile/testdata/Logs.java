import java.time.Duration;
import java.util.Map;

import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Prints the log of real producers. The argument is a bootstrap server, which need not answer. Each file
 * java-VERSION.log is the output of this program with that version of kafka-clients and with Log4j 2:
 *
 * <pre>java -Dlog4j2.level=INFO -cp 'JARS/*' Logs.java 127.0.0.1:PORT</pre>
 */
public class Logs {
    public static void main(String[] args) {
        // A producer without retries is closed, and then created again with a corrected configuration.
        producer(args[0], "restarted", 0).close(Duration.ZERO);
        producer(args[0], "restarted", 99).close(Duration.ZERO);

        // The same two producers are alive at the same time.
        var first = producer(args[0], "duplicated", 0);
        producer(args[0], "duplicated", 99).close(Duration.ZERO);
        first.close(Duration.ZERO);
    }

    static KafkaProducer<String, String> producer(String server, String id, int retries) {
        Map<String, Object> config = Map.of(
            "bootstrap.servers", server, "client.id", id, "acks", "all", "retries", retries, "enable.idempotence", false);
        return new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    }
}
