package lockkeeper.spring;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.time.Duration;

/** Counts the runs that have a lock or ask for one, so that a shutdown can wait for them. */
final class RunningJobs {
  private int count;
  private boolean isClosed;

  /** Returns false after the close. */
  synchronized boolean enter() {
    if (!isClosed) count++;
    return !isClosed;
  }

  synchronized void leave() {
    count--;
    notifyAll();
  }

  /** Returns how many runs are left. An interrupt ends the wait, and is kept. */
  synchronized int close(Duration limit) {
    isClosed = true;
    long endNs = System.nanoTime() + limit.toNanos();
    try {
      while (count > 0 && endNs - System.nanoTime() > 0)
        NANOSECONDS.timedWait(this, endNs - System.nanoTime());
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
    }
    return count;
  }
}
