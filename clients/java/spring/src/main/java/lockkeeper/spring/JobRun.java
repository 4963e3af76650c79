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
 * Keeps the lock of one run of a job until that is finished, or {@code lockAtMostFor} has passed.
 * Times count from the grant.
 */
final class JobRun {
  private static final System.Logger LOG = System.getLogger("lockkeeper");
  private static final Duration DELAY_MAX = Duration.ofDays(31);

  /** All runs share this timer, so its tasks never wait for the cluster. */
  private static final ScheduledThreadPoolExecutor TIMER = newTimer();

  final Held held;
  final Thread owner = Thread.currentThread();
  private final Extension extension;
  private final long grantedNs = System.nanoTime();
  private final Duration minHold;
  private Duration atMost;

  /** Only an extension sets this. The cluster knows the first minimum from the claim. */
  private Duration atLeast = Duration.ZERO;

  private boolean hasEnded;
  private Future<?> expiry;
  private Runnable onEnd;

  /** The job has ended, and the transaction of this thread keeps its lock. */
  private volatile Thread keptBy;

  /** Each is the job itself, or a transaction in which it has ended. */
  private final AtomicInteger users = new AtomicInteger(1);

  /** It runs when the lock is released or lost, and is null afterwards. */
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
          // The close of the keeper calls this too, but keeps the lock.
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

  /** Returns false if the run has ended during the wait for the cluster. */
  private synchronized boolean moveLimits(LockConfiguration job) {
    if (!isInForce()) return false;
    atMost = age().plus(job.getLockAtMostFor());
    atLeast = Collections.max(List.of(atLeast, age().plus(job.getLockAtLeastFor())));
    scheduleExpiry();
    return true;
  }

  /** Spring may put a writing transaction around a job's lock, which then stays to its end. */
  void unlock() {
    var transactions = TransactionObserver.current();
    if (users.addAndGet(transactions.size()) > 1) keptBy = Thread.currentThread();
    for (var each : transactions) each.keep(() -> {}, this::leave);
    leave();
  }

  boolean isKeptByThisThread() {
    return Thread.currentThread().equals(keptBy) && held.isHeld();
  }

  /** Runs the job again under the lock that a transaction keeps, unless its minimum hold lasts. */
  boolean resume(LockConfiguration job) {
    if (!timeUntil(minHold).isZero() || !timeUntil(atLeast).isZero() || !extend(job)) return false;
    users.incrementAndGet();
    keptBy = null;
    return true;
  }

  /** A thread would wait in vain for the end of its own transaction. The lock stays. */
  void excuseFromShutdown() {
    if (Thread.currentThread().equals(keptBy)) reportFreed();
  }

  /** A failure is only logged, because an error would take the place of the job's own result. */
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

  /** Returns false if the run had ended before. */
  private synchronized boolean end() {
    if (hasEnded) return false;
    hasEnded = true;
    expiry.cancel(false);
    onEnd.run();
    return true;
  }

  /** The timer has a thread only while a lock is held. */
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
