import java.util.HashMap;
import java.util.Map;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.ExponentialBackoffRetry;
import org.apache.zookeeper.ZooKeeper;

/** Curator's mutex, in place of the recipe of ZooKeeperDriver. The workers share one client. */
final class CuratorLocks {
  /** Each thread has its own, because a shared mutex would wake all of its waiters at each release. */
  private static final ThreadLocal<Map<String, InterProcessMutex>> mutexes = ThreadLocal.withInitial(HashMap::new);
  private static volatile CuratorFramework curator;

  static ZooKeeper open(String addresses, int sessionTimeoutMs) throws Exception {
    curator = CuratorFrameworkFactory.builder()
        .connectString(addresses)
        .sessionTimeoutMs(sessionTimeoutMs)
        .connectionTimeoutMs(sessionTimeoutMs)
        .retryPolicy(new ExponentialBackoffRetry(1_000, 3))
        // Otherwise it would learn the other addresses, and might leave the leader.
        .ensembleTracker(false)
        .build();
    curator.start();
    curator.blockUntilConnected();
    return curator.getZookeeperClient().getZooKeeper();
  }

  /** Returns when the lock was granted. */
  static double runCycle(String name) throws Exception {
    InterProcessMutex mutex = mutexes.get().computeIfAbsent(name, path -> new InterProcessMutex(curator, path));
    mutex.acquire();
    double grantedMs = ZooKeeperDriver.nowMs();
    mutex.release();
    return grantedMs;
  }
}
