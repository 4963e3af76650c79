package lockkeeper;

import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Owns the threads of one keeper. They are daemons, and belong to no pool that the application
 * could fill.
 */
final class Threads {
  private final Set<Thread> started = ConcurrentHashMap.newKeySet();
  private final Queue<Runnable> listeners = new ConcurrentLinkedQueue<>();
  private final AtomicInteger unstarted = new AtomicInteger();

  Thread start(String job, Runnable task) {
    started.removeIf(thread -> thread.getState() == Thread.State.TERMINATED);
    var thread = new Thread(null, task, "lockkeeper-" + job, 0, false);
    thread.setDaemon(true);
    started.add(thread);
    thread.start();
    return thread;
  }

  /**
   * Thousands of listeners may be due at once, and the thread that renews must not have to start
   * them all.
   */
  void startListener(Runnable listener) {
    listeners.add(listener);
    if (unstarted.getAndIncrement() > 0) return;
    start(
        "notifier",
        () -> {
          do {
            start("listener", listeners.remove());
          } while (unstarted.decrementAndGet() > 0);
        });
  }

  /**
   * Waits for the threads of a job, or for all if it is empty. Some run code of the application, so
   * there is a limit.
   */
  void awaitEnd(String job, long limitMs) {
    long endMs = BootClock.nowMs() + limitMs;
    boolean wasInterrupted = false;
    started.remove(Thread.currentThread());
    while (BootClock.nowMs() < endMs) {
      var running =
          started.stream()
              .filter(thread -> thread.isAlive() && thread.getName().endsWith(job))
              .findAny();
      if (running.isEmpty()) break;
      try {
        running.get().join(Math.max(1, endMs - BootClock.nowMs()));
      } catch (InterruptedException interrupt) {
        wasInterrupted = true;
      }
    }
    if (wasInterrupted) Thread.currentThread().interrupt();
  }
}
