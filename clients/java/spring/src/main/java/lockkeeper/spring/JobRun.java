package lockkeeper.spring;

import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.Internals;
import lockkeeper.LockkeeperException;
import lockkeeper.spring.internal.TransactionObserver;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.support.LockException;

/**
 * Holds the lock of one run of a job until the run ends or {@code lockAtMostFor} passes. Times
 * count from the grant.
 */
final class JobRun {
  private static final System.Logger LOG = System.getLogger("lockkeeper");
  private static final Duration DELAY_MAX = Duration.ofDays(31);

  /** All runs share this timer, so its tasks must never wait for the cluster. */
  private static final ScheduledThreadPoolExecutor TIMER = newTimer();

  final Held held;
  final Thread owner = Thread.currentThread();
  private final Extension extension;
  private final long grantedNs = System.nanoTime();
  private final Duration minHold;
  private Duration atMost;

  /** The minimum hold that an extension has added. The original one is part of the claim. */
  private Duration atLeast = Duration.ZERO;

  private boolean hasEnded;
  private Future<?> expiry;
  private Runnable onEnd;

  /** The thread whose transaction keeps the lock after the job has ended, or null. */
  private volatile Thread keptBy;

  /** Counts the running job and the transactions that keep its lock. */
  private final AtomicInteger users = new AtomicInteger(1);

  /** Runs once, when the lock is released or lost, and is then set to null. */
  private final AtomicReference<Runnable> onFreed;

  JobRun(
      Held held, Extension extension, LockConfiguration job, Duration minHold, Runnable onFreed) {
    this.onFreed = new AtomicReference<>(onFreed);
    this.held = held;
    this.minHold = minHold;
    this.extension = extension;
    atMost = job.getLockAtMostFor();
  }

  static Duration delayOf(LockConfiguration job) {
    return job.getLockAtMostFor().compareTo(DELAY_MAX) < 0 ? job.getLockAtMostFor() : DELAY_MAX;
  }

  /** Ends the run at its limit, or when the lock is lost. */
  void watch(Runnable onEnd) {
    synchronized (this) {
      this.onEnd = onEnd;
      scheduleExpiry();
    }
    held.onLost(
        error -> {
          // A close also calls this listener, so check that the lock is really gone.
          if (!Internals.isClaimed(held) && end()) cleanUpAfterLoss(error.getMessage());
        });
  }

  boolean extend(LockConfiguration job) {
    if (job.getLockAtLeastFor().compareTo(DELAY_MAX) > 0)
      throw Errors.refusal(ErrorCode.INVALID, "lockAtLeastFor is longer than 31 days");
    try {
      if (!isInForce() || !extension.record(delayOf(job))) return false;
    } catch (InterruptedException | LockkeeperException error) {
      if (error instanceof InterruptedException) Thread.currentThread().interrupt();
      throw new LockException(held + " was not extended: " + error, error);
    }
    if (moveLimits(job)) return true;
    extension.release();
    return false;
  }

  private synchronized boolean moveLimits(LockConfiguration job) {
    if (!isInForce()) return false;
    atMost = age().plus(job.getLockAtMostFor());
    atLeast = Collections.max(List.of(atLeast, age().plus(job.getLockAtLeastFor())));
    scheduleExpiry();
    return true;
  }

  /** Releases the lock, or leaves that to the end of the writing transactions around the job. */
  void unlock() {
    var transactions = TransactionObserver.current();
    if (users.addAndGet(transactions.size()) > 1) keptBy = Thread.currentThread();
    for (var each : transactions) each.keep(() -> {}, this::leave);
    leave();
  }

  boolean isKeptByThisThread() {
    return Thread.currentThread().equals(keptBy) && held.isHeld();
  }

  /**
   * Starts another run under the lock that a transaction keeps. Returns false during the minimum
   * hold.
   */
  boolean resume(LockConfiguration job) {
    if (!timeUntil(minHold).isZero() || !timeUntil(atLeast).isZero() || !extend(job)) return false;
    users.incrementAndGet();
    keptBy = null;
    return true;
  }

  /**
   * Stops the shutdown from waiting for this run if the calling thread's own transaction keeps its
   * lock.
   */
  void excuseFromShutdown() {
    if (Thread.currentThread().equals(keptBy)) reportFreed();
  }

  /**
   * Releases the lock after its last user. A failure is only logged, because an exception would
   * replace the job's result.
   */
  private void leave() {
    if (users.decrementAndGet() > 0) return;
    end();
    extension.release();
    try {
      held.release(timeUntil(atLeast));
    } catch (LockkeeperException error) {
      LOG.log(System.Logger.Level.WARNING, error.getMessage());
    } finally {
      reportFreed();
    }
  }

  private void reportFreed() {
    var listener = onFreed.getAndSet(null);
    if (listener != null) listener.run();
  }

  private synchronized void scheduleExpiry() {
    if (expiry != null) expiry.cancel(false);
    expiry = TIMER.schedule(this::expire, NANOSECONDS.convert(timeUntil(atMost)), NANOSECONDS);
  }

  private synchronized void expire() {
    if (!timeUntil(atMost).isZero() || !end()) return;
    var _ =
        held.releaseAsync().thenRun(() -> cleanUpAfterLoss(held + " has reached lockAtMostFor"));
  }

  private void cleanUpAfterLoss(String reason) {
    extension.releaseAsync();
    reportFreed();
    var subject =
        keptBy == null
            ? "a job continues without its lock: "
            : "the lock of a finished job has ended before its transaction: ";
    LOG.log(System.Logger.Level.WARNING, subject + reason);
  }

  private synchronized boolean isInForce() {
    return !hasEnded && Internals.isClaimed(held) && !timeUntil(atMost).isZero();
  }

  private synchronized boolean end() {
    if (hasEnded) return false;
    hasEnded = true;
    expiry.cancel(false);
    onEnd.run();
    return true;
  }

  private static ScheduledThreadPoolExecutor newTimer() {
    var timer =
        new ScheduledThreadPoolExecutor(
            1,
            work -> {
              var thread = new Thread(null, work, "lockkeeper-jobs", 0, false);
              thread.setDaemon(true);
              return thread;
            });
    timer.setRemoveOnCancelPolicy(true);
    timer.setKeepAliveTime(1, SECONDS);
    timer.allowCoreThreadTimeOut(true);
    return timer;
  }

  private Duration timeUntil(Duration time) {
    var left = time.minus(age());
    return left.isNegative() ? Duration.ZERO : left;
  }

  private Duration age() {
    return Duration.ofNanos(System.nanoTime() - grantedNs);
  }
}
