package lockkeeper;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import lockkeeper.internal.HoldObserver.Transaction;
import lockkeeper.internal.Reports;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.FinishRequest;
import lockkeeper.v1.StoredResult;

/** One caller's claim on a key of {@link Once}. It runs the work and records the outcome. */
final class Turn extends Attempt {
  private static final long CALLER_WAITS_MS = 60_000;

  Turn(Keeper keeper, AcquireRequest.Builder request) {
    super(keeper, request, request.getTtlMs() + request.getLockDelayMs());
  }

  /** Returns the stored result, or null if the work may begin. */
  StoredResult takeKey(LocalOptions options) throws InterruptedException {
    var pending = pendingResult();
    if (pending != null) return pending;
    try {
      var response = take(current -> keeper.acquirer.acquireKey(current, request, options));
      return response == null ? null : response.getStoredResult();
    } catch (InterruptedException interrupt) {
      keeper.acquirer.observer.onInterrupted(interrupt);
      throw interrupt;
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
    // As in the cluster, an empty fingerprint matches any other.
    var given = request.getFingerprint();
    if (!given.isEmpty() && !pending.fingerprint.isEmpty() && !given.equals(pending.fingerprint)) {
      throw new LockkeeperException(
          ErrorCode.CONFLICT,
          "this transaction has used the key " + Json.quote(key) + " with another fingerprint");
    }
    return StoredResult.newBuilder().setData(pending.text).build();
  }

  /** Defers recording the result until the open transactions end. Returns false if none is open. */
  private boolean finishAtCommit(String text) {
    var transactions = keeper.acquirer.observer.transactions();
    if (transactions.isEmpty()) return false;
    var key = request.getNames(0);
    var kept = keeper.acquirer.keptLocks(true);
    Consumer<Boolean> record =
        isCommitted -> {
          kept.removeResult(key);
          long waitMs = keeper.settings.connectTimeoutMs();
          if (!recorded(() -> finish(result(isCommitted ? text : Once.UNKNOWN), waitMs))
              && isCommitted)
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

  String run(Once.Work work, Function<String, String> toJson) {
    String result;
    try {
      result = work.run(held);
    } catch (Throwable error) {
      throw recorded(() -> failed(error));
    }
    return recorded(() -> succeeded(result, toJson));
  }

  /**
   * Runs the recording. An Error such as a full heap ends the session, or the key would stay held.
   */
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
    boolean isStored = finishAtCommit(text) || finish(result(text), CALLER_WAITS_MS);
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
   * Records the failure and wraps it, so that an enclosing {@link Once} never sees a bare
   * NotDoneException.
   */
  private LockkeeperException failed(Throwable error) {
    if (error instanceof InterruptedException) Thread.currentThread().interrupt();
    boolean isNotDone = isNotDone(error);
    finish(isNotDone ? notDone() : result(Once.UNKNOWN), keeper.settings.connectTimeoutMs());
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

  private FinishRequest.Builder result(String text) {
    return FinishRequest.newBuilder().setResult(text).setTtlMs(request.getTtlMs());
  }
}
