package guest;

import static guest.KeeperTest.connect;
import static guest.KeeperTest.newName;
import static guest.KeeperTest.wasFree;
import static java.util.concurrent.TimeUnit.MICROSECONDS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Flow;
import java.util.concurrent.FutureTask;
import java.util.function.Function;
import lockkeeper.Claim;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;
import lockkeeper.testing.TestNode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

@Timeout(120)
class ScopesTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private final String name = newName();
  private final Claim claim = Claim.exclusive(name);

  @Test
  void releasesAfterWorkThatReturnsOrThrows() throws Exception {
    try (var keeper = connect()) {
      assertFalse(keeper.withLock(name, lock -> keeper.tryLock(name)).isPresent());
      assertThrows(
          IOException.class,
          () ->
              keeper.runWithLock(
                  name,
                  lock -> {
                    throw new IOException();
                  }));
      assertTrue(wasFree(keeper.tryLock(name)));
    }
  }

  @Test
  void refusesWorkThatWouldRunAfterTheRelease() throws Exception {
    var task = new FutureTask<>(() -> "late");
    Flow.Publisher<String> flow = _ -> {};
    try (var keeper = connect()) {
      for (var lazy : List.of(task, flow, Mono.just(1), Flux.just(1))) {
        var stage = CompletableFuture.completedFuture(lazy);
        for (var call :
            List.<Executable>of(
                () -> keeper.withLock(name, _ -> lazy),
                () -> keeper.withLock(name, _ -> stage).join(),
                () -> keeper.withLockAsync(claim, _ -> stage).join())) {
          var thrown = assertThrows(RuntimeException.class, call);
          var error = thrown instanceof LockkeeperException own ? own : thrown.getCause();
          assertEquals(ErrorCode.INVALID, ((LockkeeperException) error).code());
          assertEquals(Outcome.UNKNOWN, ((LockkeeperException) error).outcome());
          assertTrue(wasFree(keeper.tryLock(name)));
        }
      }
      task.run();
      assertEquals("late", keeper.withLock(name, _ -> task).get());
      assertEquals(1, keeper.withLock(name, _ -> Mono.just(1).toFuture()).join());
    }
  }

  @Test
  void leavesNothingHeldWhenAFutureIsCancelledOrTimesOutAroundItsGrant() throws Exception {
    try (var keeper = connect()) {
      var blocker = keeper.acquireAsync(claim).join();
      assertTrue(keeper.acquireAsync(claim).cancel(false));
      assertFalse(keeper.tryAcquireAsync(claim, Duration.ofMillis(20)).join().isPresent());
      assertEquals(Held.State.RELEASED, blocker.releaseAsync().join());
      for (int k = 0; k < 100; k++) {
        keeper
            .acquireAsync(claim)
            .orTimeout(k * 100L, MICROSECONDS)
            .thenAccept(Held::close)
            .exceptionally(timeout -> null)
            .join();
      }
      assertTrue(wasFree(keeper.tryLock(name, MINUTE)));
    }
  }

  @Test
  void holdsTheLockUntilAsynchronousWorkHasEndedAlsoIfItsResultIsCancelled() throws Exception {
    try (var keeper = connect()) {
      var begun = new CompletableFuture<Held>();
      var work = new CompletableFuture<String>();
      var result =
          keeper.withLockAsync(
              claim,
              lock -> {
                begun.complete(lock);
                return work;
              });
      begun.join();
      result.cancel(false);
      var next = keeper.withLockAsync(claim, lock -> CompletableFuture.completedFuture("next"));
      assertFalse(keeper.tryLock(name).isPresent());
      assertTrue(begun.join().isHeld());
      work.complete("first");
      assertEquals("next", next.join());
      assertTrue(wasFree(keeper.tryLock(name)));
    }
  }

  @Test
  void holdsTheLockUntilAStageThatItsWorkReturnsHasCompleted() throws Exception {
    try (var keeper = connect()) {
      var work = new CompletableFuture<String>();
      assertTrue(keeper.withLock(name, lock -> work).cancel(false));
      assertFalse(keeper.tryLock(name).isPresent());
      work.complete("first");
      var failing = new CompletableFuture<String>();
      var result = keeper.withLock(name, lock -> failing.minimalCompletionStage());
      assertFalse(keeper.tryLock(name).isPresent());
      failing.completeExceptionally(new IOException());
      assertTrue(
          assertThrows(CompletionException.class, result.toCompletableFuture()::join).getCause()
              instanceof IOException);
    }
  }

  @Test
  void failsAStageWhoseLockWasLost() throws Exception {
    try (var keeper = connect()) {
      var result =
          keeper.withLock(
              claim.withMaxHold(Duration.ofMillis(500)),
              lock -> {
                var work = new CompletableFuture<String>();
                lock.onLost(error -> work.completeOnTimeout("late", 100, MILLISECONDS).join());
                return work;
              });
      var error =
          (LockkeeperException) assertThrows(CompletionException.class, result::join).getCause();
      assertEquals(
          List.of(ErrorCode.LOCK_LOST, Outcome.UNKNOWN), List.of(error.code(), error.outcome()));
    }
  }

  @Test
  void connectsLazilyAndFailsAtTheFirstUse() throws Exception {
    var relay = new Relay();
    relay.close();
    var settings = Keeper.settings().addresses(relay.address()).lazy(true);
    settings.connect().close();
    try (var keeper = settings.connectTimeout(Duration.ofMillis(200)).connect()) {
      var error = assertThrows(CompletionException.class, keeper.acquireAsync(claim)::join);
      assertEquals(ErrorCode.UNAVAILABLE, ((LockkeeperException) error.getCause()).code());
    }
    settings.tls(Path.of("missing"));
    assertEquals(
        ErrorCode.INVALID, assertThrows(LockkeeperException.class, settings::connect).code());
  }

  @Test
  void startsARealNodeThatCanTakeALockAway() throws Exception {
    try (var node = TestNode.start()) {
      var lock = node.connect().lock("a");
      node.lose("a");
      Lines.until(() -> lock.state() == Held.State.LOST);
      assertThrows(IOException.class, () -> node.lose("a"));
    }
  }

  @Test
  void reportsAnUnknownOutcomeIfAStepOfTheWorkWasNotDone() throws Exception {
    var brief = claim.withMaxHold(Duration.ofMillis(500));
    try (var keeper = connect()) {
      Keeper.Action<Exception> late =
          lock -> {
            Lines.until(() -> !lock.isHeld());
            lock.reportProgress();
          };
      var lost = assertThrows(LockkeeperException.class, () -> keeper.runWithLock(brief, late));
      assertUnknown(ErrorCode.LOCK_LOST, lost);
      assertTrue(lost.isMaxHoldExceeded());
      var refused = new LockkeeperException(ErrorCode.LIMIT, Outcome.NOT_DONE, "full", null);
      Function<Held, CompletableFuture<Void>> throwing =
          lock -> {
            throw refused;
          };
      Function<Held, CompletableFuture<Void>> failing =
          lock -> CompletableFuture.failedFuture(refused);
      for (var work : List.of(throwing, failing)) {
        var result = keeper.withLockAsync(claim, work);
        assertUnknown(
            ErrorCode.LIMIT, assertThrows(CompletionException.class, result::join).getCause());
      }
    }
  }

  private static void assertUnknown(ErrorCode code, Throwable failure) {
    var error = (LockkeeperException) failure;
    assertEquals(code, error.code());
    assertEquals(Outcome.UNKNOWN, error.outcome());
    assertEquals(Outcome.NOT_DONE, ((LockkeeperException) error.getCause()).outcome());
  }

  @Test
  void reportsAnUnknownOutcomeAndKeepsTheFlagIfTheWorkIsInterrupted() throws Exception {
    try (var keeper = connect()) {
      Keeper.Action<InterruptedException> work =
          lock -> {
            Thread.currentThread().interrupt();
            Thread.sleep(MINUTE.toMillis());
          };
      var error = assertThrows(LockkeeperException.class, () -> keeper.runWithLock(name, work));
      assertTrue(Thread.interrupted());
      assertEquals(Outcome.UNKNOWN, error.outcome());
      assertTrue(error.getCause() instanceof InterruptedException);
      assertTrue(wasFree(keeper.tryLock(name)));
    }
  }
}
