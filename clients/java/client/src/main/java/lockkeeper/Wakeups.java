package lockkeeper;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;

/**
 * Wakes the callers of a frame of replies only when the session's monitor is free. Each would
 * otherwise block on it at once.
 */
final class Wakeups {
  private final Object monitor;

  /** This is null between frames. */
  private List<Runnable> postponed;

  Wakeups(Object monitor) {
    this.monitor = monitor;
  }

  /** Returns what a caller waits for in place of the reply. */
  Future<?> of(CompletableFuture<?> reply) {
    return reply.handleAsync((answer, failure) -> null, this::wake);
  }

  /** Runs the step in the monitor, and then wakes those whose replies it has completed. */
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
