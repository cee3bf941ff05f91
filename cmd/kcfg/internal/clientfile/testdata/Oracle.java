import java.io.File;
import java.io.FileInputStream;
import java.io.InputStream;
import java.io.PrintWriter;
import java.util.Properties;

import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.common.KafkaException;

/** Parses each file of a directory with the classes of Kafka, and writes the result to FILE.kafka. */
public class Oracle {
    public static void main(String[] args) throws Exception {
        for (File file : new File(args[0]).listFiles()) {
            try (InputStream in = new FileInputStream(file); PrintWriter out = new PrintWriter(file + ".kafka")) {
                Properties p = new Properties();
                for (String key : new String[] {"key.serializer", "value.serializer", "key.deserializer", "value.deserializer", "bootstrap.servers", "group.id"})
                    p.put(key, "java.lang.Object");
                p.load(in);
                try {
                    (file.getName().startsWith("producer") ? new ProducerConfig(p) : new ConsumerConfig(p))
                        .values().forEach((key, value) -> out.println(key + "=" + value));
                } catch (KafkaException e) {
                    out.println("refused=" + e.getMessage());
                }
            }
        }
    }
}
