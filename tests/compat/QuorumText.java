import java.io.StringReader;
import java.util.Properties;
import org.apache.zookeeper.server.quorum.flexible.QuorumHierarchical;

/** Reads a list of servers with groups and weights, and prints it as ZooKeeper writes it. Argument: the list. */
public class QuorumText {
  public static void main(String[] arguments) throws Exception {
    Properties servers = new Properties();
    servers.load(new StringReader(arguments[0]));
    System.out.print(new QuorumHierarchical(servers));
  }
}
