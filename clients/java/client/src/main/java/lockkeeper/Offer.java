package lockkeeper;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Instant;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import lockkeeper.internal.Reports;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.FinishRequest;

/** A host's offer to run a {@link Schedule}, and the run that it is granted. */
final class Offer extends Attempt {
  private static final int MESSAGE_LENGTH_MAX = 200;

  private final Consumer<LockkeeperException> listener;
  private final String name;
  private CompletableFuture<Boolean> recorded;
  private boolean isStopped;

  /** The run's thread writes these four fields. */
  private volatile boolean hasBegun;

  private volatile boolean hasEnded;
  private volatile String message;
  private volatile Throwable failure;

  Offer(Keeper keeper, AcquireRequest.Builder request, Consumer<LockkeeperException> listener) {
    super(keeper, request, Arguments.DAY_MS);
    this.listener = listener;
    name = Json.quote(request.getNames(0));
  }

  /** Waits for a run. Returns null if one has begun, or else the cluster's report as an error. */
  LockkeeperException takeRun() throws InterruptedException {
    var options = LocalOptions.NONE.unobserved();
    var response = take(current -> current.grants.acquire(request, options, Waits.FOREVER_MS));
    if (response == null) return null;
    var report = response.getReport();
    var run = "the run of " + name + dueOf(report.getDueMs()).map(due -> " at " + due).orElse("");
    var cause = report.getMessage();
    return switch (report.getKind()) {
      case SCHEDULE_REPORT_KIND_INTERRUPTED ->
          new LockkeeperException(
              ErrorCode.NO_RESULT, Outcome.UNKNOWN, run + " was interrupted: " + cause, null);
      case SCHEDULE_REPORT_KIND_SKIPPED ->
          new LockkeeperException(ErrorCode.MISSED, run + " was skipped: " + cause);
      default -> new LockkeeperException(ErrorCode.MISSED, run + " cannot start: " + cause);
    };
  }

  /**
   * Runs the job, and waits until its outcome is recorded, so that the next offer cannot repeat the
   * run.
   */
  void perform(Schedule.Job job, long atMostMs, StopRequest stop) throws InterruptedException {
    boolean isLost;
    try {
      if (!stop.isMade()) supervise(job, atMostMs);
      isLost = recorded != null || held.state() == Held.State.LOST;
      if (recorded == null) recorded = recordEnd();
      held.grant.isRecording = true;
    } catch (Error error) {
      // End the session, or the claim would never be released.
      throw session.fail(error);
    }
    long waitMs = keeper.settings.connectTimeoutMs();
    Waits.isDoneDespiteInterrupts(recorded, waitMs);
    if (hasBegun) report(isLost);
    if (isStopped) throw new InterruptedException();
    while (!keeper.isClosed() && !stop.isMade() && !Waits.isDone(recorded, waitMs))
      listener.accept(
          LockkeeperException.unavailable(name + " waits until its last run is recorded"));
  }

  /**
   * Runs the job in its own thread, so that a lost lock can interrupt the job and not the caller.
   */
  @SuppressWarnings("Interruption") // Jobs expect to be interrupted.
  private void supervise(Schedule.Job job, long atMostMs) {
    var grant = held.grant;
    long limitMs = BootClock.nowMs() + atMostMs;
    grant.supervisor = Thread.currentThread();
    var thread = keeper.threads.start("run", () -> work(job));
    for (boolean isTold = false; !hasEnded; ) {
      if (hasBegun && BootClock.nowMs() >= limitMs) {
        loss = "the run has taken longer than its limit of " + Reports.duration(atMostMs);
        recorded = record(outcome(loss).setFailed(true));
        limitMs = Waits.FOREVER_MS;
      }
      isStopped |= Thread.interrupted();
      if (!isTold && (isStopped || grant.isRevoked())) {
        isTold = true;
        thread.interrupt();
      }
      LockSupport.parkNanos(Math.min(Waits.POLL_MS, limitMs - BootClock.nowMs()) * 1_000_000);
    }
    grant.supervisor = null;
  }

  private void work(Schedule.Job job) {
    try {
      hasBegun = held.beginWork(Thread.currentThread());
      if (hasBegun)
        message = job.run(new Schedule.Run(held, dueOf(held.grant.response.getDueMs())));
    } catch (Throwable error) {
      failure = error;
    } finally {
      hasEnded = true;
      LockSupport.unpark(held.grant.supervisor);
    }
  }

  private CompletableFuture<Boolean> recordEnd() {
    if (!hasBegun) return record(notDone());
    if (failure == null) return record(outcome(message == null ? "" : message));
    if (!isStopped && !held.isRevoked()) return record(outcome(failureText()).setFailed(true));
    if (request.getRepeatable() || isNotDone(failure)) return record(notDone());
    // Release without an outcome, so that the run counts as interrupted.
    held.abandon();
    return CompletableFuture.completedFuture(true);
  }

  private void report(boolean isLost) {
    var run = "the run of " + name;
    var problem =
        isLost ? "its lock was lost: " + (loss == null ? held.grant.revocation : loss) : "";
    LockkeeperException error = null;
    if (failure != null) {
      boolean isNotDone = isNotDone(failure);
      var how = isNotDone ? " has done nothing: " : " has failed, and may have had an effect: ";
      error =
          new LockkeeperException(
              isLost ? ErrorCode.LOCK_LOST : ErrorCode.WORK_FAILED,
              isNotDone ? Outcome.NOT_DONE : Outcome.UNKNOWN,
              run + how + failureText() + (isLost ? "; " + problem : ""),
              failure);
    } else if (isLost) {
      error = LockkeeperException.afterWork(ErrorCode.LOCK_LOST, problem, null);
    } else if (!recorded.getNow(false)) {
      error = LockkeeperException.afterWork(ErrorCode.UNAVAILABLE, run + " is not recorded", null);
    }
    if (error != null) listener.accept(error.withMaxHoldExceeded(loss != null));
  }

  /**
   * Falls back to the class name, because the exception's {@code toString} may throw or recurse.
   */
  private String failureText() {
    try {
      return Objects.requireNonNull(failure.toString());
    } catch (RuntimeException | StackOverflowError unprintable) {
      return failure.getClass().getName();
    }
  }

  /** Truncates the message, and replaces U+FFFD, which the cluster rejects as broken text. */
  private static FinishRequest.Builder outcome(String message) {
    var bytes =
        message.substring(0, Math.min(message.length(), MESSAGE_LENGTH_MAX)).getBytes(UTF_8);
    return FinishRequest.newBuilder()
        .setResult(new String(bytes, UTF_8).replace((char) 0xfffd, '?'));
  }

  private static Optional<Instant> dueOf(long ms) {
    return ms == 0 ? Optional.empty() : Optional.of(Instant.ofEpochMilli(ms));
  }
}
