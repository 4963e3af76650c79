package lockkeeper;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/**
 * Owns the threads of one keeper. They belong to no pool that the application could fill, and all
 * but the closer are daemons.
 */
final class Threads {
  static final long RETRY_MS = 20;
  private static final String CLOSER = "closer";

  /** The lane that calls the logger, which may block. */
  final Lane reporter = new Lane(this, "reporter");

  /** The lane that asks the cluster why a claim waits or was skipped. */
  final Lane inspector = new Lane(this, "inspector");

  /** The lane that keeps the process alive until releases after a close are answered. */
  final Lane closer = new Lane(this, CLOSER);

  private final Lane notifier = new Lane(this, "notifier");

  private final Set<Thread> started = ConcurrentHashMap.newKeySet();

  Thread start(String job, Runnable task) {
    started.removeIf(thread -> thread.getState() == Thread.State.TERMINATED);
    var thread = new Thread(null, task, "lockkeeper-" + job, 0, false);
    thread.setDaemon(!job.equals(CLOSER));
    started.add(thread);
    try {
      thread.start();
    } catch (OutOfMemoryError full) {
      started.remove(thread);
      throw full;
    }
    return thread;
  }

  /** Starts a thread that a session cannot do without. {@code onFailure} must not allocate. */
  Thread startVital(String job, Runnable task, Consumer<Throwable> onFailure) {
    return start(
        job,
        () -> {
          try {
            task.run();
          } catch (RuntimeException | Error error) {
            onFailure.accept(error);
          }
        });
  }

  /**
   * Starts the listener's thread in the background, because starting thousands here would delay
   * renewals.
   */
  void startListener(Runnable listener) {
    notifier.execute(
        () -> {
          while (true) {
            try {
              start("listener", listener);
              return;
            } catch (OutOfMemoryError full) {
              pause(RETRY_MS);
            }
          }
        });
  }

  boolean resumeLanes() {
    return notifier.resume() && reporter.resume() && inspector.resume() && closer.resume();
  }

  /** Waits until the time has passed or the thread is unparked. It allocates nothing. */
  static void pause(long ms) {
    var _ = Thread.interrupted();
    LockSupport.parkNanos(ms * 1_000_000);
  }

  /**
   * Waits for the keeper's threads to end. The wait is limited, because some run application code.
   */
  void awaitEnd(long limitMs) {
    long endMs = BootClock.nowMs() + limitMs;
    started.remove(Thread.currentThread());
    while (BootClock.nowMs() < endMs) {
      var running = started.stream().filter(Thread::isAlive).findAny();
      if (running.isEmpty()) break;
      join(running.get(), endMs);
    }
  }

  /** Joins until {@code endMs}, and preserves the interrupt flag. Works on a full heap. */
  static void join(Thread thread, long endMs) {
    boolean wasInterrupted = false;
    while (thread.isAlive() && BootClock.nowMs() < endMs) {
      try {
        thread.join(Math.max(1, Math.min(Arguments.DAY_MS, endMs - BootClock.nowMs())));
      } catch (InterruptedException | OutOfMemoryError interrupt) {
        wasInterrupted = true;
      }
    }
    if (wasInterrupted) Thread.currentThread().interrupt();
  }
}
