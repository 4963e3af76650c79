import static org.apache.zookeeper.ZooDefs.Ids.OPEN_ACL_UNSAFE;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.ZooKeeper;

/** A worker without a thread. It sends the requests of the cycle "own" through the asynchronous API. */
final class AsyncWorker {
  private static final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
  private final CompletableFuture<Void> finished = new CompletableFuture<>();
  private final ZooKeeper client;
  private String name;
  private long turn;
  private double dueMs, lateMs;

  AsyncWorker(int worker, ZooKeeper client) {
    this.client = client;
    name = ZooKeeperDriver.PREFIX + worker;
    turn = worker;
  }

  /** If the result is cancelled, the worker stops after its cycle, and does not record it. */
  CompletableFuture<Void> start() {
    awaitTurn();
    return finished;
  }

  private void awaitTurn() {
    dueMs = ZooKeeperDriver.dueMs(turn);
    lateMs = 0;
    double idleMs = dueMs - ZooKeeperDriver.nowMs();
    if (dueMs >= ZooKeeperDriver.measuredMs || ZooKeeperDriver.isOver()) finished.complete(null);
    else if (idleMs > 0) timer.schedule(this::wake, (long) (idleMs * 1e6), TimeUnit.NANOSECONDS);
    else enqueue();
  }

  private void wake() {
    lateMs = ZooKeeperDriver.nowMs() - dueMs;
    enqueue();
  }

  private void enqueue() {
    client.create(name + "/w", null, OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL_SEQUENTIAL, (code, path, context, own) -> {
      if (Code.get(code) == Code.OK) readQueue(own);
      else if (Code.get(code) == Code.NONODE) {
        ZooKeeperDriver.createQueue(client, name);
        enqueue();
      } else retry();
    }, null);
  }

  private void readQueue(String own) {
    client.getChildren(name, false, (code, path, context, queue) -> {
      if (Code.get(code) == Code.OK && queue.size() == 1) release(own, ZooKeeperDriver.nowMs());
      else retry();
    }, null);
  }

  private void release(String own, double grantedMs) {
    client.delete(own, -1, (code, path, context) -> {
      if (Code.get(code) == Code.OK) endCycle(grantedMs);
      else retry();
    }, null);
  }

  private void retry() {
    name += "+";
    if (finished.isDone() || ZooKeeperDriver.isOver()) endCycle(Double.NaN);
    else timer.schedule(this::enqueue, ZooKeeperDriver.RETRY_PAUSE_MS, TimeUnit.MILLISECONDS);
  }

  private void endCycle(double grantedMs) {
    if (finished.isDone()) return;
    ZooKeeperDriver.cycles.add(new double[] {dueMs, grantedMs, ZooKeeperDriver.nowMs(), lateMs});
    turn += ZooKeeperDriver.workers;
    awaitTurn();
  }
}
