package lockkeeper;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import lockkeeper.v1.AcquireRequest;

/**
 * An acquire that blocks no thread. Its future belongs to the application, so the default executor
 * of {@link CompletableFuture} completes it, and no thread of the keeper.
 */
final class AsyncAcquire<T> {
  private final CompletableFuture<T> result = new CompletableFuture<>();
  private final Session session;
  private final Requests.Request request;
  private final Function<Held, T> toResult;

  private AsyncAcquire(Session session, Requests.Request request, Function<Held, T> toResult) {
    this.session = session;
    this.request = request;
    this.toResult = toResult;
  }

  /** The function gets null if the claim was not granted in time. */
  static <T> CompletableFuture<T> start(
      Keeper keeper, AcquireRequest wanted, LocalOptions options, Function<Held, T> toResult) {
    Session session;
    try {
      session = keeper.session();
    } catch (LockkeeperException error) {
      return CompletableFuture.failedFuture(error);
    }
    try {
      var acquire = new AsyncAcquire<>(session, session.grants.submit(wanted, options), toResult);
      acquire.watch(keeper.limitMs(wanted));
      return acquire.result;
    } catch (LockkeeperException error) {
      return CompletableFuture.failedFuture(error);
    } catch (Error error) {
      throw session.fail(error);
    }
  }

  /** The lock outlives a result that is cancelled during the work, because the work goes on. */
  @SuppressWarnings("FutureReturnValueIgnored") // Each step passes its outcome to the result.
  static <T> CompletableFuture<T> runUnder(
      CompletableFuture<Held> acquired, Function<Held, ? extends CompletionStage<T>> work) {
    var result = new CompletableFuture<T>();
    result.whenComplete((value, failure) -> acquired.cancel(false));
    acquired.whenComplete(
        (held, refusal) -> {
          if (refusal != null) {
            result.completeExceptionally(refusal);
            return;
          }
          held.grant.isWorking = true;
          CompletableFuture.completedFuture(held)
              .thenCompose(lock -> result.isDone() ? result : begin(lock, work))
              .whenComplete((value, failure) -> finish(held, result, value, failure));
        });
    return result;
  }

  private static <T> CompletionStage<T> begin(
      Held held, Function<Held, ? extends CompletionStage<T>> work) {
    held.assertHeld();
    return CompletableFuture.completedFuture(held)
        .<T>thenCompose(work)
        .exceptionallyCompose(
            failure ->
                CompletableFuture.failedFuture(
                    unwrap(failure) instanceof LockkeeperException own
                        ? own.thrownByWork()
                        : failure));
  }

  private static Throwable unwrap(Throwable failure) {
    return failure instanceof CompletionException ? failure.getCause() : failure;
  }

  @SuppressWarnings("FutureReturnValueIgnored") // A release does not fail.
  private static <T> void finish(
      Held held, CompletableFuture<T> result, T value, Throwable failure) {
    held.grant.isWorking = false;
    held.releaseAsync()
        .thenRun(
            () -> {
              if (failure != null) result.completeExceptionally(unwrap(failure));
              else if (held.grant.isRevoked())
                result.completeExceptionally(held.grant.error(Outcome.UNKNOWN));
              else result.complete(value);
            });
  }

  @SuppressWarnings("FutureReturnValueIgnored") // These steps only clean up.
  private void watch(long limitMs) {
    var timer = new CompletableFuture<Boolean>();
    Runnable onEnd = () -> result.defaultExecutor().execute(this::deliver);
    session.endListeners.add(onEnd);
    result.whenComplete(
        (value, failure) -> {
          session.endListeners.remove(onEnd);
          timer.complete(false);
          if (!request.reply.isDone()) session.grants.cancel(request, "the caller has given up");
        });
    if (limitMs != Waits.FOREVER_MS) {
      timer
          .completeOnTimeout(true, limitMs, MILLISECONDS)
          .thenAccept(
              isLate -> {
                if (isLate) session.grants.giveUp(request, limitMs);
              });
    }
    request.granted.whenCompleteAsync((reply, failure) -> deliver());
  }

  /** It runs for the reply, and again at the end of the session, in case memory has run out. */
  private void deliver() {
    try {
      if (session.isOver()) throw session.ended.join().forCaller();
      var held = Holds.onAcquiredAsync(Grants.resultOf(request).held());
      if (!result.complete(toResult.apply(held)) && held != null) {
        var unused = held.grant.release(0);
      }
    } catch (LockkeeperException error) {
      result.completeExceptionally(error);
    } catch (Error error) {
      result.completeExceptionally(session.fail(error));
    }
  }
}
