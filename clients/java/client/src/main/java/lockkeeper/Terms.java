package lockkeeper;

import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import lockkeeper.Election.Term;
import lockkeeper.internal.Reports;

/** Acquires a claim again after each loss, for {@link Election#lead} and {@link Group#stay}. */
record Terms(Keeper keeper, Claim claim, String activity) {
  void serve(Term term) throws InterruptedException {
    while (true) {
      var held = acquireThroughOutages();
      try {
        if (serve(held, term)) return;
      } finally {
        held.release();
      }
    }
  }

  private Held acquireThroughOutages() throws InterruptedException {
    var failures = new Failures(activity, claim.request.getNames(0), keeper.settings.ttlMs());
    while (true) {
      long beganMs = BootClock.nowMs();
      try {
        return keeper.acquire(claim);
      } catch (LockkeeperException error) {
        if (error.code() != ErrorCode.UNAVAILABLE && error.code() != ErrorCode.LOCK_LOST)
          throw error;
        // An attempt that lasted this long must have had a session, so this failure begins a new
        // outage.
        long failingMs = keeper.settings.connectTimeoutMs() + 2 * keeper.settings.ttlMs();
        if (BootClock.nowMs() - beganMs > failingMs) failures.reset();
        failures.pauseAfter(error);
      }
    }
  }

  /**
   * Runs the term in its own thread, so that a lost claim can interrupt the term and not the
   * caller. Returns false if the claim ended first. Stopping the term allocates nothing.
   */
  @SuppressWarnings("Interruption") // Terms expect to be interrupted.
  private boolean serve(Held held, Term term) throws InterruptedException {
    var grant = held.grant;
    var failure = new AtomicReference<Throwable>();
    grant.supervisor = Thread.currentThread();
    var isServing = new AtomicBoolean(true);
    var thread =
        keeper.threads.start(
            "term",
            () -> {
              try {
                if (held.beginWork(Thread.currentThread())) term.serve(held);
              } catch (Throwable error) {
                failure.set(error);
              } finally {
                isServing.set(false);
                LockSupport.unpark(grant.supervisor);
              }
            });
    try {
      while (isServing.get() && !grant.isRevoked()) {
        LockSupport.parkNanos(Waits.POLL_MS * 1_000_000);
        if (Thread.interrupted()) throw new InterruptedException();
      }
    } finally {
      thread.interrupt();
      Threads.join(thread, Waits.FOREVER_MS);
      grant.supervisor = null;
    }
    var error = failure.get();
    if (grant.isRevoked()) {
      if (error != null && !(error instanceof InterruptedException))
        Reports.inform("the lost term for " + grant.quotedNames() + " has ended with " + error);
      return false;
    }
    if (error == null) return true;
    throw new LockkeeperException(
        ErrorCode.WORK_FAILED, Outcome.UNKNOWN, "the term has failed: " + error, error);
  }
}
