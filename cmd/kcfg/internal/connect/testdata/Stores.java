import java.nio.file.*;
import java.security.*;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;

/** Writes the test stores with the classes that keytool uses. See generate.sh. */
public class Stores {
    public static void main(String[] args) throws Exception {
        write("trust.jks", "JKS", null);
        write("both.jks", "JKS", "hunter2-key");
        write("both.p12", "PKCS12", "hunter2");
        writeOneCA("untrusted-issuer.p12", "other", certificate("client"), certificate("ca"));
        writeOneCA("one-ca.p12", "ca", certificate("client"));
        System.setProperty("keystore.pkcs12.certProtectionAlgorithm", "PBEWithSHA1AndRC2_40");
        writeOneCA("one-ca-rc2.p12", "ca", certificate("client"));
        System.setProperty("keystore.pkcs12.certProtectionAlgorithm", "PBEWithSHA1AndDESede");
        writeOneCA("one-ca-3des.p12", "ca", certificate("client"));
        System.setProperty("keystore.pkcs12.macAlgorithm", "NONE");
        System.setProperty("keystore.pkcs12.certProtectionAlgorithm", "NONE");
        write("trust-no-mac.p12", "PKCS12", null);
        write("both-no-mac.p12", "PKCS12", "hunter2");
    }

    static void write(String file, String type, String keyPassword) throws Exception {
        KeyStore store = KeyStore.getInstance(type);
        store.load(null, null);
        store.setCertificateEntry("other", certificate("other"));
        store.setCertificateEntry("ca", certificate("ca"));
        if (keyPassword != null) {
            store.setKeyEntry("client", clientKey(), keyPassword.toCharArray(), new Certificate[] {certificate("client"), certificate("ca")});
        }
        save(store, file);
    }

    static void writeOneCA(String file, String trusted, Certificate... chain) throws Exception {
        KeyStore store = KeyStore.getInstance("PKCS12");
        store.load(null, null);
        store.setKeyEntry("client", clientKey(), "hunter2".toCharArray(), chain);
        store.setCertificateEntry(trusted, certificate(trusted));
        save(store, file);
    }

    static Key clientKey() throws Exception {
        String text = Files.readString(Path.of("client.key")).replaceAll("-----.*", "");
        return KeyFactory.getInstance("EC").generatePrivate(new PKCS8EncodedKeySpec(Base64.getMimeDecoder().decode(text)));
    }

    static void save(KeyStore store, String file) throws Exception {
        try (var out = Files.newOutputStream(Path.of(file))) {
            store.store(out, "hunter2".toCharArray());
        }
    }

    static Certificate certificate(String name) throws Exception {
        try (var in = Files.newInputStream(Path.of(name + ".pem"))) {
            return CertificateFactory.getInstance("X.509").generateCertificate(in);
        }
    }
}
