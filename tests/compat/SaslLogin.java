import java.util.Collections;
import java.util.concurrent.CountDownLatch;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.ACL;
import org.apache.zookeeper.data.Id;

/** Logs in with SASL, as the JAAS file says, and creates a node that only this user may use. Arguments: server, path, user. */
public class SaslLogin {
  public static void main(String[] arguments) throws Exception {
    CountDownLatch authenticated = new CountDownLatch(1);
    try (ZooKeeper client = new ZooKeeper(arguments[0], 30_000, event -> {
      System.out.println(event.getState());
      if (event.getState() == KeeperState.SaslAuthenticated || event.getState() == KeeperState.AuthFailed) {
        authenticated.countDown();
      }
    })) {
      authenticated.await();
      client.create(arguments[1], new byte[0], Collections.singletonList(new ACL(31, new Id("sasl", arguments[2]))), CreateMode.PERSISTENT);
      System.out.println(client.getChildren(arguments[1], false));
    }
  }
}
