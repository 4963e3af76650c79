package lockkeeper;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;

/**
 * Wakes the threads that wait for replies only once the session's monitor is free, so that they do
 * not all block on it.
 */
final class Wakeups {
  private final Object monitor;

  private List<Runnable> postponed;

  Wakeups(Object monitor) {
    this.monitor = monitor;
  }

  Future<?> of(CompletableFuture<?> reply) {
    return reply.handleAsync((answer, failure) -> null, this::wake);
  }

  /** Runs the step in the monitor, and then wakes the callers whose replies it completed. */
  void after(Runnable step) {
    List<Runnable> due = new ArrayList<>();
    try {
      synchronized (monitor) {
        postponed = due;
        try {
          step.run();
        } finally {
          postponed = null;
        }
      }
    } finally {
      due.forEach(Runnable::run);
    }
  }

  private void wake(Runnable wakeup) {
    synchronized (monitor) {
      if (postponed == null) wakeup.run();
      else postponed.add(wakeup);
    }
  }
}
