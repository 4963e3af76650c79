package lockkeeper.spring;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.time.Duration;

/** Counts the runs that have a lock or ask for one, so that a shutdown can wait for them. */
final class RunningJobs {
  /**
   * The minimum wait of a second close, so that jobs that Spring has just interrupted can unlock.
   */
  private static final Duration LAST_WAIT = Duration.ofSeconds(2);

  private int count;
  private boolean isClosed;
  private Long endNs;

  synchronized boolean enter() {
    if (!isClosed) count++;
    return !isClosed;
  }

  synchronized void leave() {
    count--;
    notifyAll();
  }

  synchronized void setDeadline(Duration limit) {
    if (endNs == null) endNs = System.nanoTime() + limit.toNanos();
  }

  /**
   * Waits for the runs until the deadline. An interrupt ends the wait, and its flag is preserved.
   */
  synchronized void close(Duration limit) {
    setDeadline(limit);
    if (isClosed && endNs - System.nanoTime() < LAST_WAIT.toNanos())
      endNs = System.nanoTime() + LAST_WAIT.toNanos();
    isClosed = true;
    try {
      while (count > 0 && endNs - System.nanoTime() > 0)
        NANOSECONDS.timedWait(this, endNs - System.nanoTime());
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
    }
  }
}
