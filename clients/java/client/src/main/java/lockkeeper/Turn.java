package lockkeeper;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.ReleaseRequest;

/**
 * One run of the work of {@link Once}, and the recording of how it has ended. A repeat is a run
 * that an operator has allowed.
 */
record Turn(
    Keeper keeper, AcquireRequest request, Held held, Held mark, long keepMs, boolean isRepeat) {
  private static final long CALLER_WAITS_MS = 60_000;

  /** Returns the result as JSON. */
  String run(Once.Work work, Function<String, String> toJson) {
    String result;
    held.grant.isWorking = true;
    try {
      result = work.run(held);
    } catch (Throwable error) {
      held.grant.isWorking = false;
      throw recorded(() -> failed(error));
    }
    held.grant.isWorking = false;
    return recorded(() -> succeeded(result, toJson));
  }

  /** If the heap is full, the key must not stay held by work that has ended. */
  private <T> T recorded(Supplier<T> recording) {
    try {
      return recording.get();
    } catch (Error error) {
      if (held.isHeld()) held.grant.session.fail(error);
      throw error;
    }
  }

  private String succeeded(String result, Function<String, String> toJson) {
    boolean wasHeld = held.isHeld();
    var json = result == null ? "" : Json.sendable(toJson.apply(result));
    boolean fits =
        json.getBytes(UTF_8).length <= Arguments.DATA_BYTES_MAX
            && (json.isEmpty() || Json.isValid(json));
    boolean isStored = finish(fits ? json : Once.DONE);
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
    if (isNotDone || isRepeat) {
      mark.releaseWithCooldown(isNotDone ? 0 : keepMs);
      held.release();
    } else {
      finish(Once.UNKNOWN);
    }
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

  /** Returns whether the text is stored. In an outage, storing goes on without the caller. */
  private boolean finish(String text) {
    var finished = new CompletableFuture<Boolean>();
    keeper.threads.startVital(
        "store",
        () -> {
          boolean isStored = false;
          try {
            if (isRepeat) mark.releaseWithCooldown(keepMs);
            isStored = store(text);
          } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
          } finally {
            mark.releaseWithCooldown(isStored ? 0 : keepMs);
            finished.complete(isStored);
          }
        },
        error -> {
          held.grant.session.fail(error);
          finished.complete(false);
        });
    try {
      Waits.isDone(finished, CALLER_WAITS_MS);
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
      Waits.isDoneDespiteInterrupts(finished, keeper.settings.connectTimeoutMs());
    }
    return finished.getNow(false);
  }

  /** If the key is lost, this takes it again, ahead of the callers that wait. */
  private boolean store(String text) throws InterruptedException {
    long endMs = BootClock.nowMs() + keepMs + request.getLockDelayMs();
    Set<Long> tokens = new HashSet<>();
    var failures =
        new Failures("storing the result of", request.getNames(0), keeper.settings.ttlMs());
    for (boolean isFirst = true; BootClock.nowMs() < endMs; isFirst = false) {
      try {
        var reply =
            isFirst
                ? new Grants.Reply(held, null)
                : keeper.send(request.toBuilder().setPriority(255).build());
        if (reply.stored() != null) return tokens.contains(reply.stored().getToken());
        tokens.add(reply.held().token());
        var grant = reply.held().grant;
        var stored =
            grant.sendRelease(ReleaseRequest.newBuilder().setResult(text).setResultTtlMs(keepMs));
        grant.session.await(stored, Waits.FOREVER_MS);
        Waits.resultNow(stored);
        return true;
      } catch (LockkeeperException error) {
        if (error.code() == ErrorCode.CONFLICT || error.code() == ErrorCode.CLOSED) return false;
        if (!isFirst) failures.pauseAfter(error);
      }
    }
    return false;
  }
}
