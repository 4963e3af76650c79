package lockkeeper.spring;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReentrantLock;
import lockkeeper.Held;
import lockkeeper.internal.Reports;

/**
 * Has a lock for each name that a thread holds or waits for. So the threads of a process exclude
 * each other even after a loss.
 */
final class LocalLocks {
  static final class Local {
    final ReentrantLock lock = new ReentrantLock(true);

    /** Only the owner of the lock changes these three. */
    Held held;

    volatile long sinceNs;

    /** The owner has unlocked, and its transaction keeps the lock. */
    boolean isKept;

    private boolean isWatched;

    private int users;
  }

  private final Map<String, Local> byName = new HashMap<>();

  /** The cluster does not see a thread that waits here, so the keeper cannot report it. */
  synchronized void watchWait(String name, Local local, long ttlMs) {
    if (local.isWatched) return;
    local.isWatched = true;
    checkLater(name, local, System.nanoTime(), ttlMs);
  }

  private void checkLater(String name, Local local, long sinceNs, long delayMs) {
    CompletableFuture.delayedExecutor(delayMs, MILLISECONDS)
        .execute(() -> check(name, local, sinceNs, delayMs));
  }

  private void check(String name, Local local, long sinceNs, long delayMs) {
    synchronized (this) {
      local.isWatched = local.lock.hasQueuedThreads();
      if (!local.isWatched) return;
    }
    long nowNs = System.nanoTime();
    long heldSinceNs = local.sinceNs;
    // The queue has moved, or its first thread waits for the cluster, which the keeper reports.
    if (heldSinceNs == 0 || heldSinceNs - sinceNs > 0) {
      checkLater(name, local, nowNs, delayMs);
      return;
    }
    Reports.warn(
        "still waiting for \"%s\" after %s: held by this same program for %s"
            .formatted(
                name,
                Reports.duration((nowNs - sinceNs) / 1_000_000),
                Reports.duration((nowNs - heldSinceNs) / 1_000_000)));
    checkLater(name, local, sinceNs, Math.min(2 * delayMs, 3_600_000));
  }

  synchronized Local join(String name) {
    var local = byName.computeIfAbsent(name, unused -> new Local());
    local.users++;
    return local;
  }

  synchronized void leave(String name) {
    if (--byName.get(name).users == 0) byName.remove(name);
  }

  synchronized Local owned(String name) {
    var local = byName.get(name);
    if (local == null || !local.lock.isHeldByCurrentThread())
      throw new IllegalMonitorStateException("this thread has not locked " + name);
    return local;
  }
}
