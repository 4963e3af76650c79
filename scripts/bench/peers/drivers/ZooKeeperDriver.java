import static org.apache.zookeeper.ZooDefs.Ids.OPEN_ACL_UNSAFE;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;

/** The driver for ZooKeeper, with ephemeral sequential nodes. Deployment.driver in system.ts has the contract. */
public class ZooKeeperDriver {
  static final int PERMITS = 4;
  static final String PREFIX = "/" + ProcessHandle.current().pid() + "-";
  static final Queue<Double> tookMs = new ConcurrentLinkedQueue<>();
  static volatile boolean isMeasuring, isOver;
  static String addresses, cycle;

  static ZooKeeper open() throws Exception {
    return new ZooKeeper(addresses, 10_000, event -> {});
  }

  /** Closes the session. The client then pauses for 100 ms, which is left to another thread. */
  static void close(ZooKeeper client) {
    new Thread(() -> {
      try {
        client.close();
      } catch (InterruptedException error) {
        throw new IllegalStateException(error);
      }
    }).start();
  }

  static String enqueue(ZooKeeper client, String name, String mode) throws Exception {
    while (true) {
      try {
        return client.create(name + "/" + mode, null, OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL_SEQUENTIAL);
      } catch (KeeperException.NoNodeException firstUse) {
        // Another worker may be faster, so the result does not matter.
        client.create(name, null, OPEN_ACL_UNSAFE, CreateMode.PERSISTENT, (code, path, context, made) -> {}, null);
      }
    }
  }

  static String acquire(ZooKeeper client, String name, boolean isShared) throws Exception {
    String own = enqueue(client, name, isShared ? "r" : "w");
    boolean isSemaphore = cycle.equals("semaphore");
    while (true) {
      CountDownLatch changed = new CountDownLatch(1);
      Watcher watcher = event -> changed.countDown();
      List<String> queue = client.getChildren(name, isSemaphore ? watcher : null);
      queue.sort(Comparator.comparing(child -> child.substring(1)));
      List<String> before = queue.subList(0, queue.indexOf(own.substring(name.length() + 1)));
      if (isShared) before.removeIf(child -> child.startsWith("r"));
      if (before.size() < (isSemaphore ? PERMITS : 1)) return own;
      if (isSemaphore || client.exists(name + "/" + before.get(before.size() - 1), watcher) != null) changed.await();
    }
  }

  static void work(int worker, ZooKeeper client) {
    String name = PREFIX + (cycle.equals("own") || cycle.equals("churn") ? worker : "all");
    while (!isOver) {
      long began = System.nanoTime();
      int sign = 1;
      try {
        if (cycle.equals("churn")) {
          // The next cycle is granted the lock only when this session is closed.
          ZooKeeper own = open();
          acquire(own, name, false);
          close(own);
        } else client.delete(acquire(client, name, cycle.equals("read-write") && worker % 8 != 0), -1);
      } catch (Exception failure) {
        name += "+";
        sign = -1;
      }
      if (isMeasuring) tookMs.add(sign * (System.nanoTime() - began) / 1e6);
    }
  }

  public static void main(String[] args) throws Exception {
    addresses = args[0];
    cycle = args[1];
    int count = Integer.parseInt(args[3]);
    List<ZooKeeper> clients = new ArrayList<>();
    for (int k = 0; k < count + Integer.parseInt(args[4]); k++) {
      clients.add(open());
      acquire(clients.get(k), PREFIX + "idle" + k, false);
    }
    List<Thread> workers = new ArrayList<>();
    while (workers.size() < Integer.parseInt(args[2])) {
      int worker = workers.size();
      workers.add(new Thread(() -> work(worker, clients.get(worker % count))));
    }
    workers.forEach(Thread::start);
    Thread.sleep(Long.parseLong(args[5]));
    isMeasuring = true;
    System.out.println("begin");
    Thread.sleep(Long.parseLong(args[6]));
    isMeasuring = false;
    System.out.println("end");
    isOver = true;
    System.in.readAllBytes();
    for (Thread worker : workers) worker.join();
    tookMs.forEach(System.out::println);
    for (ZooKeeper client : clients) {
      if (!client.getState().isAlive()) throw new IllegalStateException("a session was lost");
      close(client);
    }
  }
}
