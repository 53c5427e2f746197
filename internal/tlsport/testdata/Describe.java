import java.io.FileInputStream;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.X509Certificate;
import java.util.*;
import javax.net.ssl.*;

// Prints what Java serves and trusts, for each line "file|store password|alias|key password" of its input.
public class Describe {
    static String names(Certificate[] certs, Collection<String> into) {
        for (Certificate c : certs) into.add(((X509Certificate) c).getSubjectX500Principal().getName().substring(3));
        return String.join(" ", into);
    }

    public static void main(String[] args) throws Exception {
        for (Scanner in = new Scanner(System.in, "UTF-8"); in.hasNextLine(); ) {
            String line = in.nextLine();
            String[] f = line.split("\\|", -1);
            KeyStore store = KeyStore.getInstance("PKCS12"); // also reads JKS
            store.load(new FileInputStream(f[0]), f[1].isEmpty() ? null : f[1].toCharArray());
            String chain = "";
            if (!f[2].isEmpty() && store.getKey(f[2], (f[3].isEmpty() ? f[1] : f[3]).toCharArray()) != null) {
                chain = names(store.getCertificateChain(f[2]), new ArrayList<>());
            }
            TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
            trust.init(store);
            System.out.println(line + "|" + chain + "|" + names(((X509TrustManager) trust.getTrustManagers()[0]).getAcceptedIssuers(), new TreeSet<>()));
        }
    }
}
