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
 * Runs a job on one of all hosts with the same schedule. The cluster decides when a run is due, and
 * records what has become of it. An instance is immutable.
 */
public final class Schedule {
  /** The pause after a failed offer has this many steps, so that a close ends it soon. */
  private static final int PAUSE_STEPS = 10;

  private static final int CRON_BYTES_MAX = 1_024;

  /**
   * One run of a job.
   *
   * @param lock the lock of the name, which has the token
   * @param due the time of the cron expression that this run is for, also if it is late or repeated
   */
  public record Run(Held lock, Optional<Instant> due) {}

  /** The work of a schedule. */
  @FunctionalInterface
  public interface Job {
    /**
     * Works until it is finished or its thread is interrupted. Returns a short message for the
     * record of the run, or null. So it cannot return a future or a publisher instead of working.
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
     * Lets no further run begin here, and returns when the run in progress has ended by itself. An
     * interrupt does not end that wait, and is kept. A call from the job or the listener does not
     * wait, and nor does a shutdown hook once one of those has called {@link System#exit}.
     */
    public void stop() {
      request.make();
      var caller = Thread.currentThread();
      if (caller.equals(loop) || caller.equals(worker)) return;
      while (loop.isAlive() && !isExiting(loop) && !isExiting(worker))
        Threads.join(loop, BootClock.nowMs() + Waits.POLL_MS);
    }

    /** Such a thread never ends: it waits for the shutdown hooks, which may be waiting for it. */
    private static boolean isExiting(Thread thread) {
      if (thread == null) return false;
      for (var frame : thread.getStackTrace())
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

  /** Runs at these times of UTC: five fields, or six that begin with the second. */
  public Schedule cron(String expression) {
    return cron(expression, ZoneOffset.UTC);
  }

  /** Runs at these times of a place, such as Europe/Berlin. */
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

  /** Lets no run begin within this time of the start of another. */
  public Schedule atLeast(Duration time) {
    long ms = Arguments.millis("the distance of runs", time, 0, Arguments.DELAY_MS_MAX);
    return with(next -> next.getScheduleBuilder().setAtLeastMs(ms));
  }

  /** Lets a run wait if it cannot begin at its time. Otherwise it is skipped. */
  public Schedule queueWhenLate() {
    return with(next -> next.getScheduleBuilder().setQueueWhenLate(true));
  }

  /** Lets another host repeat a run that a crash, a lost session or a shutdown has interrupted. */
  public Schedule repeatable() {
    return with(next -> next.setRepeatable(true));
  }

  /** Shows operators which host this is. */
  public Schedule withLabel(String label) {
    var text = Arguments.line("the label", label, Arguments.LABEL_BYTES_MAX);
    return with(next -> next.setLabel(text));
  }

  /**
   * Gives the listener the errors of runs and outages, {@link ErrorCode#MISSED} for a run that is
   * skipped or held up, and {@link ErrorCode#NO_RESULT} for one that was interrupted. By default
   * they are logged. It runs in the thread of {@link #run} or {@link #start}, and ends the schedule
   * if it throws.
   */
  public Schedule onError(Consumer<LockkeeperException> listener) {
    return new Schedule(keeper, request, atMostMs, Arguments.present("the listener", listener));
  }

  /**
   * Runs the job in a new thread whenever this host has a run, and goes on through outages and
   * failed runs. It ends when this thread is interrupted, and throws {@link ErrorCode#CLOSED} or
   * {@link ErrorCode#INVALID}. An interrupt, a close, a loss and the limit all interrupt a run, and
   * this waits for its end.
   */
  public void run(Job job) throws InterruptedException {
    check(job);
    keepOffering(job, new StopRequest());
  }

  /**
   * Is like {@link #run}, in a new thread that keeps the process running. It ends when the result
   * is stopped or the keeper is closed, and after the listener has got {@link ErrorCode#INVALID}.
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

  /** A request to stop ends this with an {@link InterruptedException}. */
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
