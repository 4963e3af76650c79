import static org.apache.zookeeper.ZooDefs.Ids.OPEN_ACL_UNSAFE;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Queue;
import java.util.Scanner;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;

/** The driver for ZooKeeper, with ephemeral sequential nodes. Deployment.driver in system.ts has the contract. */
public class ZooKeeperDriver {
  static final int PERMITS = 4;
  static final int TTL_MS = 10_000;
  static final int RETRY_PAUSE_MS = 10;
  static final boolean IS_ASYNC = Boolean.getBoolean("async");
  static final boolean USES_CURATOR = Boolean.getBoolean("curator");
  static final String PREFIX = "/" + ProcessHandle.current().pid() + "-";
  static final Queue<double[]> cycles = new ConcurrentLinkedQueue<>();
  static final ExecutorService closing = Executors.newCachedThreadPool();
  static final Scanner input = new Scanner(System.in);
  /** Its threads outlive a round, so that none starts or ends in the measured time. */
  static final ExecutorService working =
      new ThreadPoolExecutor(0, Integer.MAX_VALUE, 1, TimeUnit.DAYS, new SynchronousQueue<>());
  static String addresses, cycle;
  static int workers, rate, warmUpMs, measuredMs;
  static long startedNs;

  static double nowMs() {
    return (System.nanoTime() - startedNs) / 1e6 - warmUpMs;
  }

  static double dueMs(long turn) {
    return rate > 0 ? turn * 1000.0 / rate - warmUpMs : nowMs();
  }

  static boolean isOver() {
    return nowMs() > measuredMs + 1000;
  }

  /** Returns how late it woke up, or 0 if it did not have to sleep. */
  static double sleepUntil(double atMs) {
    if (nowMs() >= atMs) return 0;
    while (nowMs() < atMs) LockSupport.parkNanos((long) ((atMs - nowMs()) * 1e6));
    return nowMs() - atMs;
  }

  static void finish(ExecutorService tasks, int secondsMax) throws InterruptedException {
    tasks.shutdown();
    tasks.awaitTermination(secondsMax, TimeUnit.SECONDS);
    tasks.shutdownNow();
  }

  static ZooKeeper open() throws Exception {
    return USES_CURATOR ? CuratorLocks.open(addresses, TTL_MS) : new ZooKeeper(addresses, TTL_MS, event -> {});
  }

  /** Closes the session. Waiting for the threads of the client is left to another thread. */
  static void close(ZooKeeper client) {
    closing.submit(() -> {
      client.close();
      return null;
    });
  }

  /** Another worker may be faster, so the result does not matter. */
  static void createQueue(ZooKeeper client, String name) {
    client.create(name, null, OPEN_ACL_UNSAFE, CreateMode.PERSISTENT, (code, path, context, made) -> {}, null);
  }

  static String enqueue(ZooKeeper client, String name, String mode) throws Exception {
    while (true) {
      try {
        return client.create(name + "/" + mode, null, OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL_SEQUENTIAL);
      } catch (KeeperException.NoNodeException firstUse) {
        createQueue(client, name);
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

  /** Returns those that got their lock within three minutes. */
  static List<ZooKeeper> openSessions(String kind, int count, double spreadMs) throws InterruptedException {
    double beganMs = nowMs();
    Queue<ZooKeeper> opened = new ConcurrentLinkedQueue<>();
    ExecutorService opening = Executors.newFixedThreadPool(32);
    for (int k = 0; k < count; k++) {
      String name = PREFIX + kind + k;
      sleepUntil(beganMs + k * spreadMs / count);
      opening.submit(() -> {
        ZooKeeper client = open();
        client.create(name, null, OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL);
        return opened.add(client);
      });
    }
    finish(opening, 180);
    return new ArrayList<>(opened);
  }

  /** Returns when the lock was granted. */
  static double runCycle(ZooKeeper shared, String name, boolean isReader) throws Exception {
    if (USES_CURATOR) return CuratorLocks.runCycle(name);
    ZooKeeper client = cycle.equals("churn") ? open() : shared;
    try {
      String own = acquire(client, name, isReader);
      double grantedMs = nowMs();
      if (client == shared) client.delete(own, -1);
      return grantedMs;
    } finally {
      // The next cycle is granted the lock only when this session is closed.
      if (client != shared) close(client);
    }
  }

  static void work(int worker, ZooKeeper client) {
    String name = PREFIX + (cycle.equals("own") || cycle.equals("churn") ? worker : "all");
    for (long turn = worker; ; turn += workers) {
      double dueMs = dueMs(turn);
      if (dueMs >= measuredMs || isOver()) return;
      double lateMs = sleepUntil(dueMs);
      double grantedMs = Double.NaN;
      do {
        try {
          grantedMs = runCycle(client, name, cycle.equals("read-write") && worker % 8 != 0);
        } catch (InterruptedException roundIsOver) {
          return;
        } catch (Exception failure) {
          name += "+";
          sleepUntil(nowMs() + RETRY_PAUSE_MS);
        }
      } while (Double.isNaN(grantedMs) && !isOver());
      cycles.add(new double[] {dueMs, grantedMs, nowMs(), lateMs});
    }
  }

  public static void main(String[] args) throws Exception {
    // Otherwise, each connection looks up host names and a login configuration.
    System.setProperty("zookeeper.sasl.client", "false");
    addresses = args[0];
    int count = Integer.parseInt(args[1]);
    List<ZooKeeper> clients = openSessions("client", count, 0);
    if (clients.size() < count) throw new IllegalStateException("only " + clients.size() + " clients could connect");
    List<ZooKeeper> idle = openSessions("idle", Integer.parseInt(args[2]), Integer.parseInt(args[3]));
    while (input.hasNextLine()) runRound(clients, idle);
    clients.forEach(ZooKeeperDriver::close);
    finish(closing, 5);
    System.exit(0);
  }

  static void runRound(List<ZooKeeper> clients, List<ZooKeeper> idle) throws Exception {
    Scanner round = new Scanner(input.nextLine());
    rate = round.nextInt();
    warmUpMs = round.nextInt();
    measuredMs = round.nextInt();
    cycle = round.next();
    workers = round.nextInt();
    // The default transport sleeps for 100 ms when it closes, under a lock that all clients of the process share.
    if (cycle.equals("churn"))
      System.setProperty("zookeeper.clientCnxnSocket", "org.apache.zookeeper.ClientCnxnSocketNetty");
    cycles.clear();
    startedNs = System.nanoTime();
    List<Future<?>> tasks = new ArrayList<>();
    CountDownLatch finished = new CountDownLatch(workers);
    for (int k = 0; k < workers; k++) {
      int worker = k;
      ZooKeeper client = clients.get(worker % clients.size());
      if (IS_ASYNC) {
        var task = new AsyncWorker(worker, client).start();
        task.thenRun(finished::countDown);
        tasks.add(task);
      } else {
        tasks.add(working.submit(() -> {
          work(worker, client);
          finished.countDown();
        }));
      }
    }
    sleepUntil(0);
    System.out.println("begin");
    sleepUntil(measuredMs);
    System.out.println("end " + idle.stream().filter(client -> client.getState().isConnected()).count());
    input.nextLine();
    finished.await(5, TimeUnit.SECONDS);
    tasks.forEach(task -> task.cancel(true));
    StringBuilder lines = new StringBuilder();
    for (double[] times : cycles)
      if (times[2] >= 0) lines.append(times[0] + " " + times[1] + " " + times[2] + " " + times[3] + "\n");
    System.out.println(lines + "done");
  }
}
