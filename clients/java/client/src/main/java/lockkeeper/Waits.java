package lockkeeper;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeoutException;

/** Waits for futures that fail only with a {@link LockkeeperException}. */
final class Waits {
  static final long FOREVER_MS = Long.MAX_VALUE / 2;

  /** A long wait rechecks its state this often, because a wake-up can be lost on a full heap. */
  static final long POLL_MS = 2_000;

  private Waits() {}

  static <T> T result(CompletableFuture<T> future, long limitMs) throws InterruptedException {
    if (!isDone(future, limitMs))
      throw LockkeeperException.unavailable("no reply within " + limitMs + " ms");
    return resultNow(future);
  }

  static <T> T resultNow(CompletableFuture<T> future) {
    try {
      return future.join();
    } catch (CompletionException failure) {
      throw failure.getCause() instanceof LockkeeperException own
          ? own.forCaller()
          : LockkeeperException.broken(failure.getCause());
    }
  }

  static boolean isDone(Future<?> future, long limitMs) throws InterruptedException {
    try {
      future.get(limitMs, MILLISECONDS);
      return true;
    } catch (ExecutionException | TimeoutException failedOrLate) {
      return future.isDone();
    }
  }

  /** Waits through interrupts, so that cleanup can finish, and then restores the interrupt flag. */
  static boolean isDoneDespiteInterrupts(Future<?> future, long limitMs) {
    long endMs = BootClock.nowMs() + limitMs;
    boolean wasInterrupted = false;
    try {
      while (true) {
        try {
          return isDone(future, endMs - BootClock.nowMs());
        } catch (InterruptedException interrupt) {
          wasInterrupted = true;
        }
      }
    } finally {
      if (wasInterrupted) Thread.currentThread().interrupt();
    }
  }

  /** Returns a pause that grows to half a second, with jitter. */
  static long pauseMs(int failures) {
    long ceiling = Math.min(500, 20L << Math.min(failures, 5));
    return ThreadLocalRandom.current().nextLong(ceiling / 2, ceiling);
  }
}
