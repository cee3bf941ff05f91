import java.nio.file.*;
import java.util.*;
import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.common.security.JaasContext;
import org.apache.kafka.common.security.auth.SaslExtensions;
import org.apache.kafka.common.security.authenticator.LoginManager;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerToken;
import org.apache.kafka.common.security.oauthbearer.internals.*;
import org.apache.kafka.common.utils.Utils;

/**
 * Gets an OAuth token with each properties file, as Kafka's tools do, and writes the first SASL message or the error to
 * FILE.result. It connects to no broker.
 */
public class Login {
    public static void main(String[] files) throws Exception {
        for (String file : files) {
            String result = "";
            try {
                result = firstMessage(Utils.loadProps(file));
            } catch (Exception e) {
                for (Throwable cause = e; cause != null; cause = cause.getCause()) {
                    result += cause + "\n";
                }
            }
            Files.writeString(Path.of(file + ".result"), result);
        }
    }

    static String firstMessage(Properties properties) throws Exception {
        properties.put("bootstrap.servers", "127.0.0.1:1");
        System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", properties.getProperty("sasl.oauthbearer.token.endpoint.url", ""));
        Map<String, ?> values = new AdminClientConfig(properties).values();
        LoginManager login = LoginManager.acquireLoginManager(JaasContext.loadClientContext(values), "OAUTHBEARER", OAuthBearerRefreshingLogin.class, values);
        try {
            String token = login.subject().getPrivateCredentials(OAuthBearerToken.class).iterator().next().value();
            SaslExtensions extensions = login.subject().getPublicCredentials(SaslExtensions.class).iterator().next();
            return new String(new OAuthBearerClientInitialResponse(token, extensions).toBytes(), "UTF-8");
        } finally {
            login.release();
        }
    }
}
