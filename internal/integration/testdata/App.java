import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import javax.management.ObjectName;

import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;

/** Keeps clients open until its input ends. The arguments are key=value for all that follow, and kind:key=value:... for a client. */
public class App {
    public static void main(String[] args) throws Exception {
        Properties common = new Properties();
        for (String part : List.of("key", "value")) {
            common.put(part + ".serializer", "org.apache.kafka.common.serialization.StringSerializer");
            common.put(part + ".deserializer", "org.apache.kafka.common.serialization.StringDeserializer");
        }
        List<AutoCloseable> clients = new ArrayList<>();
        for (String arg : args) {
            if (!arg.matches("\\w+:.*")) {
                common.put(arg.split("=")[0], arg.split("=", 2)[1]);
                continue;
            }
            Properties p = (Properties) common.clone();
            for (String pair : arg.split(":", 2)[1].split(":"))
                p.put(pair.split("=")[0], pair.split("=")[1]);
            clients.add(switch (arg.split(":")[0]) {
                case "producer" -> {
                    KafkaProducer<?, ?> producer = new KafkaProducer<>(p);
                    if (p.containsKey("topic"))
                        producer.partitionsFor(p.getProperty("topic")); // waits for a connection
                    yield producer;
                }
                case "consumer" -> new KafkaConsumer<>(p);
                case "pause" -> (AutoCloseable) () -> Thread.sleep(Long.parseLong(p.getProperty("ms"))); // delays closing the later clients
                case "admin" -> Admin.create(p);
                case "share" -> (AutoCloseable) Class.forName("org.apache.kafka.clients.consumer.KafkaShareConsumer").getConstructor(Properties.class).newInstance(p);
                default -> {
                    StreamsBuilder builder = new StreamsBuilder();
                    builder.stream(p.getProperty("topic"), Consumed.with(Serdes.Bytes(), Serdes.Bytes())).foreach((key, value) -> { });
                    KafkaStreams streams = new KafkaStreams(builder.build(), p);
                    streams.start();
                    yield streams;
                }
            });
        }
        if (ManagementFactory.getPlatformMBeanServer().queryNames(new ObjectName("kafka.producer:type=producer-metrics,*"), null).isEmpty())
            throw new AssertionError("JMX is off");
        System.in.readAllBytes();
        for (AutoCloseable client : clients)
            client.close();
    }
}
