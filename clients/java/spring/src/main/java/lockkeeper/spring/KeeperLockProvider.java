package lockkeeper.spring;

import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import lockkeeper.Claim;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;

/**
 * Gives ShedLock its locks. A job does not stop when its host is cut off, so the lock of a lost
 * host is granted to nobody for {@code lockAtMostFor}.
 */
public final class KeeperLockProvider implements ExtensibleLockProvider {
  private final Keeper keeper;
  private final String prefix;
  private final Map<String, JobRun> runs = new ConcurrentHashMap<>();

  /** Creates a provider whose locks have the names of their jobs. */
  public KeeperLockProvider(Keeper keeper) {
    this(keeper, "");
  }

  /** Creates a provider that puts a prefix, such as {@code jobs/}, before each name. */
  public KeeperLockProvider(Keeper keeper, String prefix) {
    this.keeper = Errors.present("the keeper", keeper);
    this.prefix = Errors.present("the prefix", prefix);
  }

  /**
   * Returns an empty result if the lock is taken. If that cannot be checked, it throws a {@link
   * LockException}.
   */
  @Override
  public Optional<SimpleLock> lock(LockConfiguration job) {
    try {
      var claim =
          Claim.exclusive(prefix + job.getName())
              .withMinHold(job.getLockAtLeastFor())
              .withLockDelay(JobRun.delayOf(job));
      var extension = new Extension(keeper, prefix + job.getName(), JobRun.delayOf(job));
      var held = keeper.tryAcquire(claim);
      if (held.isEmpty() || !extension.admits(held.get())) return Optional.empty();
      return Optional.of(start(new JobRun(held.get(), extension, job), job));
    } catch (InterruptedException | LockkeeperException error) {
      if (error instanceof InterruptedException) Thread.currentThread().interrupt();
      throw new LockException("the job " + job.getName() + " was not run: " + error, error);
    }
  }

  /**
   * Returns the lock of a job, with its token, for a guard. The name has no prefix. Only the thread
   * that runs the job may ask, so a run that is late never gets the token of the next one. It may
   * pass the handle on.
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

  private SimpleLock start(JobRun run, LockConfiguration job) {
    runs.merge(
        job.getName(), run, (one, other) -> one.held.token() > other.held.token() ? one : other);
    run.watch(() -> runs.remove(job.getName(), run));
    return new JobLock(run, job);
  }

  /**
   * ShedLock allows one call on each of these, so an extension returns a new one for the same run.
   */
  private static final class JobLock extends AbstractSimpleLock {
    private final JobRun run;

    JobLock(JobRun run, LockConfiguration job) {
      super(job);
      this.run = run;
    }

    @Override
    protected void doUnlock() {
      run.finish();
    }

    @Override
    protected Optional<SimpleLock> doExtend(LockConfiguration longer) {
      return run.extend(longer) ? Optional.of(new JobLock(run, longer)) : Optional.empty();
    }
  }
}
