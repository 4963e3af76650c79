package lockkeeper;

import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Optional;
import java.util.function.Consumer;
import lockkeeper.internal.Reports;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.ClaimMode;

/**
 * Runs a job on one of the hosts that share a schedule. The cluster decides when a run is due, and
 * records its outcome. An instance is immutable.
 */
public final class Schedule {
  /** The pause after a failed offer is split into steps, so that a close can cut it short. */
  private static final int PAUSE_STEPS = 10;

  private static final int CRON_BYTES_MAX = 1_024;

  /**
   * One run of a job.
   *
   * @param lock the schedule's lock, which has the fencing token
   * @param due the cron time that this run is for, even if the run is late or repeated
   */
  public record Run(Held lock, Optional<Instant> due) {}

  /** The work of a schedule. */
  @FunctionalInterface
  public interface Job {
    /**
     * Works until it is finished or its thread is interrupted. Returns a short message for the
     * run's record, or null.
     */
    String run(Run run) throws Exception;
  }

  /** A schedule that {@link #start} has started. */
  public static final class Started {
    private final StopRequest request = new StopRequest();
    private final Thread loop;
    private volatile Thread worker;

    private Started(Schedule schedule, Job job) {
      Job noted =
          run -> {
            worker = Thread.currentThread();
            return job.run(run);
          };
      loop =
          Thread.ofPlatform()
              .name("lockkeeper-schedule")
              .daemon(false)
              .unstarted(() -> schedule.serve(noted, request));
    }

    /**
     * Lets no further run begin on this host, and waits for the run in progress to end. An
     * interrupt does not end the wait, and the thread's interrupt flag is preserved. It does not
     * wait when called from the job or the listener. The wait also ends once the job or any
     * platform thread has called {@link System#exit}.
     */
    public void stop() {
      request.make();
      var caller = Thread.currentThread();
      if (caller.equals(loop) || caller.equals(worker)) return;
      while (loop.isAlive() && !isAnyThreadExiting())
        Threads.join(loop, BootClock.nowMs() + Waits.POLL_MS);
    }

    /**
     * A thread in System.exit waits for the shutdown hooks, and the job may be waiting for that
     * thread. A hook that waited for the job would then deadlock.
     */
    private boolean isAnyThreadExiting() {
      return (worker != null && isExiting(worker.getStackTrace()))
          || Thread.getAllStackTraces().values().stream().anyMatch(Started::isExiting);
    }

    private static boolean isExiting(StackTraceElement[] stack) {
      for (var frame : stack)
        if (frame.getClassName().equals(Runtime.class.getName())
            && frame.getMethodName().equals("exit")) return true;
      return false;
    }
  }

  private final Keeper keeper;
  private final AcquireRequest request;
  private final long atMostMs;
  private final Consumer<LockkeeperException> listener;

  Schedule(Keeper keeper, String name) {
    this(
        keeper,
        Claim.requestFor(ClaimMode.CLAIM_MODE_SCHEDULE, name).build(),
        Waits.FOREVER_MS,
        error ->
            Reports.warn(
                "the schedule " + Json.quote(name) + ": " + error.getMessage(), error.getCause()));
  }

  private Schedule(
      Keeper keeper,
      AcquireRequest request,
      long atMostMs,
      Consumer<LockkeeperException> listener) {
    this.keeper = keeper;
    this.request = request;
    this.atMostMs = atMostMs;
    this.listener = listener;
  }

  /**
   * Runs at the times of a cron expression, in UTC. It has five fields, or six with seconds first.
   */
  public Schedule cron(String expression) {
    return cron(expression, ZoneOffset.UTC);
  }

  /** Runs at the times of a cron expression in a named time zone, such as Europe/Berlin. */
  public Schedule cron(String expression, ZoneId zone) {
    var text = Arguments.text("the cron expression", expression, CRON_BYTES_MAX);
    var place = Arguments.present("the zone", zone).equals(ZoneOffset.UTC) ? "UTC" : zone.getId();
    return with(next -> next.getScheduleBuilder().setCron(text).setTimeZone(place));
  }

  /** Runs at once, and then this long after each start. */
  public Schedule every(Duration period) {
    long ms = Arguments.millis("the period", period, 1, Arguments.DELAY_MS_MAX);
    return with(next -> next.getScheduleBuilder().setEveryMs(ms));
  }

  /** Fails a run after this time, and gives up its lock, so that another host may run. */
  public Schedule atMost(Duration time) {
    long ms = Arguments.millis("the limit of a run", time, 1, Arguments.DELAY_MS_MAX);
    return new Schedule(keeper, request, ms, listener);
  }

  /** Sets the minimum time between the starts of two runs. */
  public Schedule atLeast(Duration time) {
    long ms = Arguments.millis("the distance of runs", time, 0, Arguments.DELAY_MS_MAX);
    return with(next -> next.getScheduleBuilder().setAtLeastMs(ms));
  }

  /** Queues a run that cannot begin on time, instead of skipping it. */
  public Schedule queueWhenLate() {
    return with(next -> next.getScheduleBuilder().setQueueWhenLate(true));
  }

  /** Lets another host repeat a run that a crash, a lost session or a shutdown has interrupted. */
  public Schedule repeatable() {
    return with(next -> next.setRepeatable(true));
  }

  /** Sets the label that identifies this host to operators. */
  public Schedule withLabel(String label) {
    var text = Arguments.line("the label", label, Arguments.LABEL_BYTES_MAX);
    return with(next -> next.setLabel(text));
  }

  /**
   * Sets the listener for errors, which are logged by default. It gets the errors of runs and
   * outages, {@link ErrorCode#MISSED} for a skipped or blocked run, and {@link ErrorCode#NO_RESULT}
   * for an interrupted run. It runs in the thread of {@link #run} or {@link #start}, and ends the
   * schedule if it throws.
   */
  public Schedule onError(Consumer<LockkeeperException> listener) {
    return new Schedule(keeper, request, atMostMs, Arguments.present("the listener", listener));
  }

  /**
   * Runs the job in a new thread whenever this host is granted a run, and continues through outages
   * and failed runs. It ends with an interrupt, {@link ErrorCode#CLOSED} or
   * {@link ErrorCode#INVALID}. An interrupt, a close, a loss or the time limit interrupts the job,
   * and this method waits for the job to end.
   */
  public void run(Job job) throws InterruptedException {
    check(job);
    keepOffering(job, new StopRequest());
  }

  /**
   * Works like {@link #run}, in a new thread that keeps the process alive. The thread ends on
   * {@link Started#stop}, when the keeper is closed, or after passing {@link ErrorCode#INVALID} to
   * the listener.
   */
  public Started start(Job job) {
    check(job);
    var started = new Started(this, job);
    started.loop.start();
    return started;
  }

  private void check(Job job) {
    Arguments.present("the job", job);
    if (request.getSchedule().getCron().isEmpty() == (request.getSchedule().getEveryMs() == 0))
      throw Arguments.invalid("a schedule takes either every or cron");
  }

  private void serve(Job job, StopRequest stop) {
    try {
      keepOffering(job, stop);
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
    } catch (LockkeeperException error) {
      if (error.code() == ErrorCode.INVALID) listener.accept(error);
      else if (error.code() != ErrorCode.CLOSED) throw error;
    }
  }

  private void keepOffering(Job job, StopRequest stop) throws InterruptedException {
    for (int failures = 0; ; ) {
      var offer = new Offer(keeper, request.toBuilder(), listener);
      LockkeeperException report;
      try {
        report = stop.interrupting(offer::takeRun);
        failures = 0;
      } catch (LockkeeperException error) {
        if (error.code() == ErrorCode.CLOSED || error.code() == ErrorCode.INVALID) throw error;
        listener.accept(error);
        for (int k = 0; k < PAUSE_STEPS && !keeper.isClosed() && !stop.isMade(); k++)
          Thread.sleep(Waits.pauseMs(failures));
        failures++;
        continue;
      }
      if (report == null) offer.perform(job, atMostMs, stop);
      else listener.accept(report);
    }
  }

  private Schedule with(Consumer<AcquireRequest.Builder> change) {
    var next = request.toBuilder();
    change.accept(next);
    return new Schedule(keeper, next.build(), atMostMs, listener);
  }
}
