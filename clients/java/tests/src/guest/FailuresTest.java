package guest;

import static guest.KeeperTest.connect;
import static guest.KeeperTest.newName;
import static guest.KeeperTest.wasFree;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import conformance.Log;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import lockkeeper.Claim;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Throws errors in the threads of a keeper. Only a debugger can do that from the outside. */
@Timeout(120)
class FailuresTest {
  private static final Duration HOUR = Duration.ofHours(1);

  private static void throwErrorIn(String job) throws Exception {
    Lines.until(() -> KeeperTest.ownThreads().contains("lockkeeper-" + job));
    Debugger.throwErrorIn("lockkeeper-" + job);
  }

  @ParameterizedTest
  @ValueSource(strings = {"renewer", "attacher", "reader", "writer"})
  void endsItsHandlesAndWaitsAndThenWorksAgain(String job) throws Exception {
    var name = newName();
    try (var keeper = connect()) {
      var lock = keeper.lock(name);
      var lost = new CountDownLatch(1);
      lock.onLost(error -> lost.countDown());
      var waiting = keeper.acquireAsync(Claim.exclusive(name));
      keeper.lock(newName()).close();
      throwErrorIn(job);
      // The reader notices the error when a reply arrives.
      var _ = keeper.acquireAsync(Claim.exclusive(newName())).thenAccept(Held::release);
      lost.await();
      assertEquals(Held.State.LOST, lock.state());
      var error = assertThrows(ExecutionException.class, waiting::get).getCause();
      assertTrue(error.getMessage().contains("the client has failed"), error.getMessage());
      assertTrue(wasFree(keeper.tryLock(newName())));
    }
  }

  @Test
  void doesNotRepeatWorkWhoseResultWasBeingStored() throws Exception {
    var name = newName();
    try (var relay = new Relay();
        var keeper = KeeperTest.settings().addresses(relay.address()).connect()) {
      var first =
          new FutureTask<>(
              () ->
                  keeper
                      .once(name, HOUR)
                      .run(
                          key -> {
                            relay.pause();
                            return "first";
                          }));
      Thread.startVirtualThread(first);
      Lines.until(() -> KeeperTest.ownThreads().contains("lockkeeper-store"));
      Thread.sleep(100);
      throwErrorIn("store");
      relay.resume();
      var error = assertThrows(ExecutionException.class, first::get).getCause();
      assertEquals(Outcome.DONE, ((LockkeeperException) error).outcome());
    }
  }

  @Test
  void survivesErrorsInItsListenersItsLoggerAndItsSupplierOfTokens() throws Exception {
    var isBroken = new AtomicBoolean(true);
    var prefix = newName() + "/";
    var reports = new AtomicInteger();
    var settings =
        KeeperTest.settings()
            .token(
                () -> {
                  if (isBroken.getAndSet(false)) throw new OutOfMemoryError("injected");
                  return System.getenv("GUEST_TOKEN");
                });
    var log =
        Log.listen(
            line -> {
              if (line.contains(prefix)) reports.incrementAndGet();
              throw new OutOfMemoryError("injected");
            });
    try (var keeper = settings.connect();
        var kept = keeper.lock(newName())) {
      var notified = new CountDownLatch(2);
      for (int k = 0; k < 2; k++) {
        var lock = keeper.acquire(Claim.exclusive(prefix + k).withMaxHold(Duration.ofMillis(500)));
        lock.onLost(
            error -> {
              Thread.currentThread().setUncaughtExceptionHandler((t, e) -> notified.countDown());
              throw new OutOfMemoryError("injected");
            });
      }
      notified.await();
      Lines.until(() -> reports.get() == 2);
      assertTrue(kept.isHeld());
    } finally {
      log.close();
    }
  }

  @Test
  void resignsWhenATermThrowsAnError() throws Exception {
    var name = newName();
    try (var keeper = connect()) {
      var error =
          assertThrows(
              LockkeeperException.class,
              () ->
                  keeper
                      .election(name)
                      .lead(
                          "",
                          held -> {
                            throw new OutOfMemoryError("injected");
                          }));
      assertEquals(ErrorCode.WORK_FAILED, error.code());
      assertTrue(wasFree(keeper.tryLock(name)));
    }
  }

  @Test
  void stopsItsTermAndWorksAgainAfterItsHeapWasFull() throws Exception {
    var process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin/java").toString(),
                "-Xmx24m",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                FullHeap.class.getName())
            .redirectErrorStream(true)
            .start();
    try {
      var output = new String(process.getInputStream().readAllBytes(), UTF_8);
      assertEquals(0, process.waitFor(), output);
    } finally {
      process.destroyForcibly();
    }
  }
}
