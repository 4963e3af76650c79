package lockkeeper.spring;

import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import lockkeeper.Claim;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.Internals;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import lockkeeper.spring.internal.TransactionObserver;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;

/**
 * Provides locks to ShedLock. A job does not stop when its host is cut off, so a lost host's lock
 * is granted to nobody for {@code lockAtMostFor}. Other hosts skip a job for up to 5 s after a run
 * begins, so that a host that fires late does not repeat the run.
 */
public final class KeeperLockProvider implements ExtensibleLockProvider, AutoCloseable {
  private final Keeper keeper;
  private final String prefix;
  private final Map<String, JobRun> runs = new ConcurrentHashMap<>();
  private final RunningJobs running = new RunningJobs();
  private final Turns turns;
  private final Duration minAtLeast;
  private final Duration shutdownTimeout;

  /** Creates a provider that names each lock after its job. */
  public KeeperLockProvider(Keeper keeper) {
    this(keeper, "");
  }

  /** Creates a provider that puts a prefix, such as {@code jobs/}, before each name. */
  public KeeperLockProvider(Keeper keeper, String prefix) {
    this(keeper, prefix, Duration.ZERO, Duration.ofSeconds(30));
  }

  private KeeperLockProvider(
      Keeper keeper, String prefix, Duration minAtLeast, Duration shutdownTimeout) {
    this.minAtLeast = Errors.duration("the minimum of lockAtLeastFor", minAtLeast);
    this.shutdownTimeout = Errors.duration("the shutdown timeout", shutdownTimeout);
    this.keeper = Errors.present("the keeper", keeper);
    this.prefix = Errors.present("the prefix", prefix);
    turns = new Turns(keeper, prefix);
  }

  /**
   * Returns a provider that raises each job's {@code lockAtLeastFor} to this time, but not above
   * its {@code lockAtMostFor}.
   */
  public KeeperLockProvider withMinLockAtLeastFor(Duration time) {
    return new KeeperLockProvider(keeper, prefix, time, shutdownTimeout);
  }

  /** Returns a provider whose {@link #close} waits for this long. The default is 30 s. */
  public KeeperLockProvider withShutdownTimeout(Duration time) {
    return new KeeperLockProvider(keeper, prefix, minAtLeast, time);
  }

  /** Starts the shutdown timeout now, so that {@link #close} waits only for the rest of it. */
  public void startShutdownTimeout() {
    running.setDeadline(shutdownTimeout);
  }

  /**
   * Begins no more runs, and waits for those in progress for at most the shutdown timeout. Spring
   * calls this before it closes the keeper. A later call waits for up to 2 s even after the
   * timeout.
   */
  @Override
  public void close() {
    runs.values().forEach(JobRun::excuseFromShutdown);
    running.close(shutdownTimeout);
  }

  /**
   * Returns an empty result if the lock is taken. Throws a {@link LockException} if the lock cannot
   * be checked.
   */
  @Override
  public Optional<SimpleLock> lock(LockConfiguration job) {
    if (!running.enter())
      throw new LockException("the job " + job.getName() + " was not run: the provider is closed");
    boolean hasBegun = false;
    Optional<Held> held = Optional.empty();
    var minHold = minHoldOf(job);
    try (var turn = turns.take(job, minHold)) {
      if (turn == null) return Optional.empty();
      var kept = runs.get(job.getName());
      if (kept != null && kept.isKeptByThisThread()) return resume(kept, job, minHold, turn);
      var claim =
          Claim.exclusive(prefix + job.getName())
              .withSkipReports()
              .withMinHold(minHold)
              .withLockDelay(JobRun.delayOf(job));
      var extension = new Extension(keeper, prefix + job.getName(), JobRun.delayOf(job));
      held = keeper.tryAcquire(Internals.unobserved(claim));
      if (held.isEmpty() || !extension.admits()) return Optional.empty();
      Internals.beginWork(held.get());
      TransactionObserver.refreshEntities(held.get());
      var lock = start(new JobRun(held.get(), extension, job, minHold, running::leave), job);
      hasBegun = true;
      turn.begin();
      return Optional.of(lock);
    } catch (InterruptedException | LockkeeperException error) {
      if (error instanceof InterruptedException) Thread.currentThread().interrupt();
      throw new LockException("the job " + job.getName() + " was not run: " + error, error);
    } finally {
      if (!hasBegun) {
        held.ifPresent(Held::release);
        running.leave();
      }
    }
  }

  /**
   * Returns a job's lock, with its token, for a guard. Pass the name without the prefix. Only the
   * job's thread may call this, so that an overdue run never gets the next run's token. That thread
   * may pass the handle on.
   */
  public Held held(String name) {
    var run = runs.get(Errors.present("the name", name));
    if (run == null || !run.owner.equals(Thread.currentThread()))
      throw Errors.refusal(
          ErrorCode.LOCK_LOST,
          "this thread does not hold the lock of the job "
              + name
              + "; check the name in @SchedulerLock, and lockAtMostFor");
    run.held.assertHeld();
    return run.held;
  }

  private Duration minHoldOf(LockConfiguration job) {
    var raised = Collections.min(List.of(minAtLeast, job.getLockAtMostFor()));
    return Collections.max(List.of(raised, job.getLockAtLeastFor()));
  }

  private static Optional<SimpleLock> resume(
      JobRun run, LockConfiguration job, Duration minHold, Turns.Attempt turn) {
    TransactionObserver.refreshEntities(run.held);
    var raised =
        new LockConfiguration(Instant.now(), job.getName(), job.getLockAtMostFor(), minHold);
    if (!run.resume(raised)) return Optional.empty();
    turn.begin();
    return Optional.of(new JobLock(run, job));
  }

  private SimpleLock start(JobRun run, LockConfiguration job) {
    runs.merge(
        job.getName(), run, (one, other) -> one.held.token() > other.held.token() ? one : other);
    run.watch(() -> runs.remove(job.getName(), run));
    return new JobLock(run, job);
  }

  /** ShedLock allows only one call per lock object, so extending a run returns a new one. */
  private static final class JobLock extends AbstractSimpleLock {
    private final JobRun run;

    JobLock(JobRun run, LockConfiguration job) {
      super(job);
      this.run = run;
    }

    @Override
    protected void doUnlock() {
      run.unlock();
    }

    @Override
    protected Optional<SimpleLock> doExtend(LockConfiguration longer) {
      return run.extend(longer) ? Optional.of(new JobLock(run, longer)) : Optional.empty();
    }
  }
}
