import java.io.File;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import org.apache.zookeeper.ZooKeeper;

/**
 * Connects with TLS. Prints the subject of its certificate as Java formats it, then the x509
 * identity that the server reports. Arguments: hosts, key store, its password, CA file.
 */
public class TlsIdentity {
  public static void main(String[] args) throws Exception {
    System.setProperty("zookeeper.client.secure", "true");
    System.setProperty(
        "zookeeper.clientCnxnSocket", "org.apache.zookeeper.ClientCnxnSocketNetty");
    System.setProperty("zookeeper.ssl.keyStore.location", args[1]);
    System.setProperty("zookeeper.ssl.keyStore.password", args[2]);
    System.setProperty("zookeeper.ssl.trustStore.location", args[3]);

    KeyStore store = KeyStore.getInstance(new File(args[1]), args[2].toCharArray());
    X509Certificate own = (X509Certificate) store.getCertificate("own");
    System.out.println(own.getSubjectX500Principal().getName());

    ZooKeeper client = new ZooKeeper(args[0], 30000, event -> {});
    for (var identity : client.whoAmI()) {
      if (identity.getAuthScheme().equals("x509")) {
        System.out.println("x509:" + identity.getUser());
      }
    }
    System.exit(0);
  }
}
