package lockkeeper;

import java.util.concurrent.Callable;

/**
 * Gets a value from a source that may block or fail: DNS, or the application's token supplier.
 * Falls back to the last value, so that a session can move to another node without the source.
 */
final class Lookup<T> {
  private static final long PATIENCE_MS = 100;

  private final String source;
  private final Callable<T> task;
  private final Threads threads;
  private Thread thread;
  private volatile T last;
  private volatile LockkeeperException failure;

  Lookup(String source, Callable<T> task, Threads threads) {
    this.source = source;
    this.task = task;
    this.threads = threads;
  }

  /** With {@code isInHurry}, waits only briefly if there is an earlier value to fall back on. */
  T get(long limitMs, boolean isInHurry) throws InterruptedException {
    pending().join(isInHurry && last != null ? PATIENCE_MS : limitMs);
    var known = failure;
    if (last != null) return last;
    throw known != null ? known : LockkeeperException.unavailable(source + " has not answered");
  }

  /**
   * If the last call failed and an older value is in use, returns the failure as a message suffix.
   */
  String describeFailure() {
    var known = failure;
    return last == null || known == null ? "" : " (" + known.getMessage() + ")";
  }

  @SuppressWarnings("Interruption") // The thread belongs to this lookup.
  synchronized void cancel() {
    if (thread != null) thread.interrupt();
  }

  private synchronized Thread pending() {
    if (thread == null || !thread.isAlive()) thread = threads.start("lookup", this::ask);
    return thread;
  }

  private void ask() {
    try {
      last = task.call();
      failure = null;
    } catch (Exception | Error error) {
      failure =
          error instanceof LockkeeperException own
              ? own
              : LockkeeperException.unavailable(source + " has failed: " + error);
    }
  }
}
