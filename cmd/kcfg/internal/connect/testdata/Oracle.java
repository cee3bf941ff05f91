import java.nio.file.*;
import java.util.*;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.utils.Utils;

/** Connects with each properties file, as Kafka's tools do, and writes the outcome to FILE.result. */
public class Oracle {
    public static void main(String[] files) throws Exception {
        for (String file : files) {
            Properties properties = Utils.loadProps(file);
            String result = "connected";
            try (Admin admin = Admin.create(properties)) {
                admin.listTopics().names().get();
            } catch (Exception e) {
                result = "";
                for (Throwable cause = e; cause != null; cause = cause.getCause()) {
                    result += cause + "\n";
                }
            }
            Files.writeString(Path.of(file + ".result"), result);
        }
    }
}
