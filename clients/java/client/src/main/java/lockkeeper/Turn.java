package lockkeeper;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import lockkeeper.internal.HoldObserver.Transaction;
import lockkeeper.internal.Reports;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.FinishRequest;
import lockkeeper.v1.NumberedReply;
import lockkeeper.v1.NumberedRequest;
import lockkeeper.v1.RefusalCode;
import lockkeeper.v1.ReleaseRequest;
import lockkeeper.v1.StoredResult;

/** One caller's claim on a key of {@link Once}, and the recording of how its work has ended. */
final class Turn {
  private static final long CALLER_WAITS_MS = 60_000;

  private final Keeper keeper;
  private final AcquireRequest request;

  /** The key was last asked for in this session. */
  private Session session;

  private Held held;

  Turn(Keeper keeper, AcquireRequest.Builder request) {
    this.keeper = keeper;
    this.request = request.setRun(SessionKeys.draw()).build();
  }

  /**
   * Returns the stored result, or null if the work may begin. A grant records that the work has
   * begun, so one that may not reach its caller is withdrawn.
   */
  StoredResult take(LocalOptions options) throws InterruptedException {
    var pending = pendingResult();
    if (pending != null) return pending;
    for (boolean isReserved = false; ; ) {
      try {
        if (Thread.interrupted()) throw new InterruptedException();
        session = keeper.session();
        var reply = keeper.acquirer.acquireKey(session, request, options);
        if (reply.stored() != null) return reply.stored();
        held = reply.held();
        if (held != null) {
          if (Thread.interrupted()) throw new InterruptedException();
          if (!held.beginWork(Thread.currentThread())) throw held.error(Outcome.NOT_DONE);
          return null;
        }
        isReserved = true;
      } catch (InterruptedException interrupt) {
        withdraw();
        keeper.acquirer.observer.onInterrupted(interrupt);
        throw interrupt;
      } catch (LockkeeperException error) {
        // The stored result that was the reply has expired.
        if (error.is(RefusalCode.REFUSAL_CODE_STALE_REQUEST)) continue;
        if (isReserved || !error.isRefusal()) withdraw();
        throw error;
      }
    }
  }

  /** Returns the result that an open transaction of this thread keeps, or null. */
  private StoredResult pendingResult() {
    var key = request.getNames(0);
    if (!keeper.acquirer.observer.transactions().stream().allMatch(Transaction::tellsOutcome)) {
      throw new LockkeeperException(
          ErrorCode.INVALID,
          "the work for %s was not started, because the commit of an outer transaction of another manager could not be seen; make that manager a bean, and set lockkeeper.enabled"
              .formatted(Json.quote(key)));
    }
    var kept = keeper.acquirer.keptLocks(false);
    var pending = kept == null ? null : kept.resultOf(key);
    if (pending == null) return null;
    if (!pending.fingerprint.equals(request.getFingerprint())) {
      throw new LockkeeperException(
          ErrorCode.CONFLICT,
          "this transaction has used the key " + Json.quote(key) + " with another fingerprint");
    }
    return StoredResult.newBuilder().setData(pending.text).build();
  }

  /** Returns false if no transaction is open. Otherwise its end decides what is recorded. */
  private boolean finishAtCommit(String text) {
    var transactions = keeper.acquirer.observer.transactions();
    if (transactions.isEmpty()) return false;
    var key = request.getNames(0);
    var kept = keeper.acquirer.keptLocks(true);
    Consumer<Boolean> record =
        isCommitted -> {
          kept.removeResult(key);
          long waitMs = keeper.settings.connectTimeoutMs();
          if (!recorded(() -> finish(isCommitted ? text : Once.UNKNOWN, waitMs)) && isCommitted)
            Reports.warn("the work for " + Json.quote(key) + " is committed, but may be unknown");
        };
    synchronized (held.grant.session) {
      held.grant.isRecording = true;
      if (held.grant.isHeld()) session.maxHolds.end(held.grant, held.options.maxHoldMs());
    }
    var pending = new PendingResult(request.getFingerprint(), text, record);
    kept.addResult(key, pending);
    pending.await(transactions);
    return true;
  }

  private void withdraw() {
    if (held != null) finish(null, keeper.settings.connectTimeoutMs());
    else if (session != null && session.isOpen()) finish(null, 0);
  }

  /** Returns the result as JSON. */
  String run(Once.Work work, Function<String, String> toJson) {
    String result;
    try {
      result = work.run(held);
    } catch (Throwable error) {
      throw recorded(() -> failed(error));
    }
    return recorded(() -> succeeded(result, toJson));
  }

  /** If the heap is full, the key must not stay held by work that has ended. */
  private <T> T recorded(Supplier<T> recording) {
    try {
      return recording.get();
    } catch (Error error) {
      if (held.grant.isHeld()) held.grant.session.fail(error);
      throw error;
    }
  }

  private String succeeded(String result, Function<String, String> toJson) {
    boolean wasHeld = held.grant.isHeld();
    var json = result == null ? "" : Json.sendable(toJson.apply(result));
    boolean fits =
        json.getBytes(UTF_8).length <= Arguments.DATA_BYTES_MAX
            && (json.isEmpty() || Json.isValid(json));
    var text = fits ? json : Once.DONE;
    boolean isStored = finishAtCommit(text) || finish(text, CALLER_WAITS_MS);
    if (!wasHeld)
      throw LockkeeperException.afterWork(
              ErrorCode.LOCK_LOST, "its key was lost meanwhile" + causeOfLoss(), result)
          .withMaxHoldExceeded(held.grant.hasExceededMaxHold);
    if (!isStored)
      throw LockkeeperException.afterWork(
          ErrorCode.UNAVAILABLE, "its result may not be stored", result);
    if (!fits)
      throw LockkeeperException.afterWork(
          ErrorCode.NO_RESULT, "its result is not JSON of at most 16384 bytes", result);
    return json.isEmpty() ? null : json;
  }

  private String causeOfLoss() {
    return held.grant.revocation == null ? "" : " (" + held.grant.revocation + ")";
  }

  /**
   * The error that it returns is not a declaration, so the work around a nested call does not count
   * as not done.
   */
  private LockkeeperException failed(Throwable error) {
    if (error instanceof InterruptedException) Thread.currentThread().interrupt();
    boolean isNotDone = error instanceof NotDoneException && !Outcome.reportsEffect(error);
    finish(isNotDone ? null : Once.UNKNOWN, keeper.settings.connectTimeoutMs());
    if (error instanceof Error fatal) throw fatal;
    var message =
        (isNotDone
                ? "the work has done nothing: "
                : "the work has failed, and may have had an effect: ")
            + error;
    return new LockkeeperException(
            ErrorCode.WORK_FAILED, isNotDone ? Outcome.NOT_DONE : Outcome.UNKNOWN, message, error)
        .withMaxHoldExceeded(held.grant.hasExceededMaxHold);
  }

  /**
   * Records the text, or without one that the work has done nothing. Returns whether that has
   * succeeded in time. In an outage, it goes on without the caller.
   */
  private boolean finish(String text, long waitMs) {
    var finished = new CompletableFuture<Boolean>();
    if (held != null) held.grant.isRecording = true;
    keeper.threads.startVital(
        "store",
        () -> {
          try {
            finished.complete(record(text));
          } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
          } finally {
            finished.complete(false);
          }
        },
        error -> {
          session.fail(error);
          finished.complete(false);
        });
    try {
      if (waitMs > 0) Waits.isDone(finished, waitMs);
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
      Waits.isDoneDespiteInterrupts(finished, keeper.settings.connectTimeoutMs());
    }
    return finished.getNow(false);
  }

  /** Keeps trying until the keeper is closed or the record would have expired. */
  private boolean record(String text) throws InterruptedException {
    long endMs = BootClock.nowMs() + request.getTtlMs() + request.getLockDelayMs();
    var finish = FinishRequest.newBuilder().setKey(request.getNames(0)).setRun(request.getRun());
    if (text == null) finish.setNotDone(true);
    else finish.setResult(text).setTtlMs(request.getTtlMs());
    var failures = new Failures("storing the result of", finish.getKey(), keeper.settings.ttlMs());
    boolean wasHeld = false;
    do {
      try {
        var current = session.isOver() ? keeper.session() : session;
        // The acquire may still arrive.
        if (!current.equals(session) && held == null) finish.setAfterSession(session.id());
        CompletableFuture<NumberedReply> reply;
        // A closed keeper ends its session when it has neither a grant nor a request.
        synchronized (current) {
          if (held != null && current.equals(session)) wasHeld |= held.grant.end();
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
}
