import com.sun.security.auth.login.ConfigFile;
import java.io.File;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import org.apache.zookeeper.server.quorum.QuorumPeerConfig;

/** For each folder, prints what ZooKeeper makes of its zoo.cfg and of the -D options in its file `options`, or "refused". */
public class EffectiveSettings {
    public static void main(String[] folders) throws Exception {
        Properties original = System.getProperties();
        for (String folder : folders) {
            System.setProperties((Properties) original.clone());
            for (String option : Files.readAllLines(Path.of(folder, "options"))) {
                String[] parts = option.substring("-D".length()).split("=", 2);
                System.setProperty(parts[0], parts[1]);
            }
            try {
                System.out.println(settingsOf(folder + "/zoo.cfg"));
            } catch (Exception refusal) {
                System.err.println(folder + ": " + refusal + ", " + refusal.getCause());
                System.out.println("refused");
            }
        }
    }

    static String settingsOf(String file) throws Exception {
        QuorumPeerConfig config = new QuorumPeerConfig();
        config.parse(file);
        String jaas = System.getProperty("java.security.auth.login.config");
        new ConfigFile(new File(jaas).toURI());
        InetSocketAddress clients = config.getClientPortAddress();
        return String.join("\t", config.getDataDir().getCanonicalPath(), config.getDataLogDir().getCanonicalPath(),
                clients.getAddress().getHostAddress() + ":" + clients.getPort(), "" + config.getTickTime(),
                "" + config.getMaxClientCnxns(), "" + Boolean.getBoolean("zookeeper.sessionRequireClientSASLAuth"), jaas);
    }
}
