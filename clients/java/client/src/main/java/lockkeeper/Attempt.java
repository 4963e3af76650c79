package lockkeeper;

import java.util.concurrent.CompletableFuture;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.AcquireResponse;
import lockkeeper.v1.FinishRequest;
import lockkeeper.v1.NumberedReply;
import lockkeeper.v1.NumberedRequest;
import lockkeeper.v1.RefusalCode;
import lockkeeper.v1.ReleaseRequest;

/** One caller's claim on work whose outcome the cluster records under a random run number. */
abstract class Attempt {
  @FunctionalInterface
  interface Asking {
    Grants.Reply ask(Session session) throws InterruptedException;
  }

  final Keeper keeper;
  final AcquireRequest request;
  private final long patienceMs;

  /** The session of the latest acquire. */
  Session session;

  Held held;

  /** Why the run was given up while its work was still running, or null. */
  volatile String loss;

  /** {@code patienceMs} is how long to keep trying to record an outcome. */
  Attempt(Keeper keeper, AcquireRequest.Builder request, long patienceMs) {
    this.keeper = keeper;
    this.request = request.setRun(SessionKeys.draw()).build();
    this.patienceMs = patienceMs;
  }

  /**
   * Returns null if the work may begin, or else the response with a stored result or a report. A
   * grant marks the work as begun, so a grant that may not reach the caller is withdrawn.
   */
  final AcquireResponse take(Asking asking) throws InterruptedException {
    for (boolean isReserved = false; ; ) {
      try {
        if (Thread.interrupted()) throw new InterruptedException();
        session = keeper.session();
        var reply = asking.ask(session);
        if (reply.instead() != null) return reply.instead();
        held = reply.held();
        if (held != null) {
          if (Thread.interrupted()) throw new InterruptedException();
          if (!held.beginWork(Thread.currentThread())) throw held.error(Outcome.NOT_DONE);
          return null;
        }
        isReserved = true;
      } catch (InterruptedException interrupt) {
        withdraw();
        throw interrupt;
      } catch (LockkeeperException error) {
        // The lost first reply was a stored result that has since expired, so ask again.
        if (error.is(RefusalCode.REFUSAL_CODE_STALE_REQUEST)) continue;
        if (isReserved || !error.isRefusal()) withdraw();
        throw error;
      }
    }
  }

  private void withdraw() {
    if (held != null) finish(notDone(), keeper.settings.connectTimeoutMs());
    else if (session != null && session.isOpen()) finish(notDone(), 0);
  }

  static FinishRequest.Builder notDone() {
    return FinishRequest.newBuilder().setNotDone(true);
  }

  static boolean isNotDone(Throwable error) {
    return error instanceof NotDoneException && !Outcome.reportsEffect(error);
  }

  final boolean finish(FinishRequest.Builder outcome, long waitMs) {
    var recorded = record(outcome);
    try {
      if (waitMs > 0) Waits.isDone(recorded, waitMs);
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
      Waits.isDoneDespiteInterrupts(recorded, keeper.settings.connectTimeoutMs());
    }
    return recorded.getNow(false);
  }

  /** Records the outcome in a new thread, which keeps retrying through an outage. */
  final CompletableFuture<Boolean> record(FinishRequest.Builder outcome) {
    var recorded = new CompletableFuture<Boolean>();
    if (held != null) held.grant.isRecording = loss == null;
    keeper.threads.startVital(
        "store",
        () -> {
          try {
            recorded.complete(keepRecording(outcome));
          } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
          } finally {
            recorded.complete(false);
          }
        },
        error -> {
          session.fail(error);
          recorded.complete(false);
        });
    return recorded;
  }

  private boolean keepRecording(FinishRequest.Builder finish) throws InterruptedException {
    long endMs = BootClock.nowMs() + patienceMs;
    finish.setKey(request.getNames(0)).setRun(request.getRun());
    var failures = new Failures("storing the result of", finish.getKey(), keeper.settings.ttlMs());
    boolean wasHeld = false;
    do {
      try {
        var current = session.isOver() ? keeper.session() : session;
        // The old session's acquire may still arrive, so have the cluster wait for that session's
        // end.
        if (!current.equals(session) && held == null) finish.setAfterSession(session.id());
        CompletableFuture<NumberedReply> reply;
        // End the grant and submit atomically, or a closed keeper could end its session in between.
        synchronized (current) {
          if (held != null && current.equals(session)) wasHeld |= endGrant();
          reply = current.submit(NumberedRequest.newBuilder().setFinish(finish));
        }
        current.await(reply, Waits.FOREVER_MS);
        return Waits.resultNow(reply).getFinish().getRecorded();
      } catch (LockkeeperException error) {
        if (error.code() == ErrorCode.CLOSED || error.code() == ErrorCode.INVALID) break;
        failures.pauseAfter(error);
      }
    } while (BootClock.nowMs() < endMs);
    if (wasHeld) {
      var _ = held.grant.submit(ReleaseRequest.newBuilder());
    }
    return false;
  }

  private boolean endGrant() {
    if (loss == null || !held.grant.isHeld()) return held.grant.end();
    held.grant.hasExceededMaxHold = true;
    held.grant.lose(loss);
    return true;
  }
}
