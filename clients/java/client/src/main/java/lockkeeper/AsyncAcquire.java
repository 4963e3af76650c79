package lockkeeper;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import lockkeeper.internal.Reports;
import lockkeeper.v1.AcquireRequest;

/**
 * An acquire that blocks no thread. Its future runs application code, so it is completed on the
 * default executor of {@link CompletableFuture}, never on a keeper's thread.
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

  /** Starts an acquire. {@code toResult} receives null if the claim was not granted in time. */
  static <T> CompletableFuture<T> start(
      Keeper keeper, AcquireRequest wanted, LocalOptions options, Function<Held, T> toResult) {
    Session session;
    try {
      session = keeper.session();
      var kept = keeper.acquirer.takeIfKept(session, wanted, options);
      if (kept != null) return CompletableFuture.completedFuture(toResult.apply(kept));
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

  /**
   * Runs the work under the lock. Once the work has begun, cancelling the result releases nothing.
   */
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
          CompletableFuture.completedFuture(held)
              .thenCompose(lock -> result.isDone() ? result : begin(lock, work))
              .whenComplete((value, failure) -> finish(held, result, value, failure));
        });
    return result;
  }

  private static <T> CompletionStage<T> begin(
      Held held, Function<Held, ? extends CompletionStage<T>> work) {
    if (!held.beginWork(Thread.currentThread())) throw held.error(Outcome.NOT_DONE);
    var stage = CompletableFuture.completedFuture(held).<T>thenCompose(work);
    held.continueElsewhere();
    return stage.exceptionallyCompose(failure -> CompletableFuture.failedFuture(ofWork(failure)));
  }

  /**
   * Holds the lock until the stage completes, and returns a stage that completes after the release.
   * Cancelling the returned stage releases nothing. Returns null if the stage is already complete.
   */
  @SuppressWarnings("FutureReturnValueIgnored") // Each step passes its outcome to the result.
  static <T> CompletionStage<T> holdUntilComplete(Held held, CompletionStage<T> stage) {
    var ended = new CompletableFuture<T>();
    stage.whenComplete(
        (value, failure) -> {
          if (failure == null) ended.complete(value);
          else ended.completeExceptionally(ofWork(failure));
        });
    if (ended.isDone()
        && (ended.isCompletedExceptionally() || LazyResults.refusalOf(ended.join()) == null))
      return null;
    held.continueElsewhere();
    var result = new CompletableFuture<T>();
    ended.whenComplete((value, failure) -> finish(held, result, value, failure));
    if (stage.getClass() == CompletableFuture.class) return result;
    // The caller may expect the stage's own class, so derive the result from the stage.
    var derived = stage.handle((value, failure) -> result).thenCompose(next -> next);
    if (stage.getClass().isInstance(derived)) return derived;
    held.onLost(error -> Reports.warn(error.getMessage()));
    return stage;
  }

  private static Throwable ofWork(Throwable failure) {
    return unwrap(failure) instanceof LockkeeperException own ? own.thrownByWork() : failure;
  }

  private static Throwable unwrap(Throwable failure) {
    return failure instanceof CompletionException ? failure.getCause() : failure;
  }

  @SuppressWarnings("FutureReturnValueIgnored") // A release does not fail.
  private static <T> void finish(
      Held held, CompletableFuture<T> result, T value, Throwable failure) {
    var refusal = LazyResults.refusalOf(value);
    held.releaseAsync()
        .thenRun(
            () -> {
              if (failure != null) result.completeExceptionally(unwrap(failure));
              else if (refusal != null) result.completeExceptionally(refusal);
              else if (held.isRevoked()) result.completeExceptionally(held.error(Outcome.UNKNOWN));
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
          if (!request.reply.isDone())
            session.grants.cancel(
                request, LockkeeperException.unavailable("the caller has given up"));
        });
    if (limitMs != Waits.FOREVER_MS) {
      timer
          .completeOnTimeout(true, limitMs, MILLISECONDS)
          .thenAccept(
              isLate -> {
                if (isLate) session.grants.cancel(request, session.grants.noReply(limitMs));
              });
    }
    request.granted.whenCompleteAsync((reply, failure) -> deliver());
  }

  /**
   * Completes the result. It also runs when the session ends, in case the call for the reply ran
   * out of memory.
   */
  private void deliver() {
    try {
      if (session.isOver()) throw session.ended.join().forCaller();
      var held = Grants.resultOf(request).held();
      if (!result.complete(toResult.apply(held)) && held != null) {
        var _ = held.grant.release(0);
      }
    } catch (LockkeeperException error) {
      result.completeExceptionally(error);
    } catch (Error error) {
      result.completeExceptionally(session.fail(error));
    }
  }
}
