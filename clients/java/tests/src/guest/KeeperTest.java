package guest;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.gson.Gson;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import lockkeeper.Claim;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;
import lockkeeper.Settings;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class KeeperTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);

  static Settings settings() {
    return Keeper.settings().ttl(MINUTE).connectTimeout(MINUTE);
  }

  static Keeper connect() throws InterruptedException {
    return settings().connect();
  }

  /** The TTL is short, because the test will wait for its end. */
  static Keeper connect(Relay relay) throws InterruptedException {
    return Keeper.settings().addresses(relay.address()).ttl(Duration.ofSeconds(5)).connect();
  }

  static String newName() {
    return "java/" + ThreadLocalRandom.current().nextLong();
  }

  /** Releases the handle, which the close of its keeper would wait for. */
  static boolean wasFree(Optional<Held> tried) {
    tried.ifPresent(Held::release);
    return tried.isPresent();
  }

  static List<String> ownThreads() {
    return Thread.getAllStackTraces().keySet().stream()
        .map(Thread::getName)
        .filter(name -> name.startsWith("lockkeeper"))
        .toList();
  }

  @Test
  void closesInAnInterruptedThreadAndLeavesNoThreadOrLock() throws Exception {
    var name = newName();
    var keeper = connect();
    var leads = new CountDownLatch(1);
    var leading =
        new FutureTask<>(
            () ->
                assertThrows(
                    LockkeeperException.class,
                    () ->
                        keeper
                            .election(name)
                            .lead(
                                "",
                                held -> {
                                  leads.countDown();
                                  Thread.sleep(Long.MAX_VALUE);
                                })));
    Thread.startVirtualThread(leading);
    leads.await();
    assertFalse(ownThreads().isEmpty());
    Thread.currentThread().interrupt();
    keeper.close();
    assertTrue(Thread.interrupted());
    assertEquals(List.of(), ownThreads());
    assertEquals(ErrorCode.CLOSED, leading.get().code());
    try (var next = connect()) {
      assertTrue(wasFree(next.tryLock(name)));
    }
  }

  @Test
  void excludesThreadsThatAreInterruptedAtRandomAndLeavesNoClaim() throws Exception {
    var name = newName();
    try (var keeper = connect();
        var kept = keeper.lock(newName())) {
      var inside = new AtomicInteger();
      var holds = new AtomicInteger();
      var interrupts = new AtomicInteger();
      List<FutureTask<Void>> tasks = new ArrayList<>();
      List<Thread> threads = new ArrayList<>();
      for (int k = 0; k < 16; k++) {
        tasks.add(
            new FutureTask<>(
                () -> {
                  while (holds.get() < 50 || interrupts.get() < 50) {
                    try (var lock = keeper.lock(name)) {
                      assertEquals(1, inside.incrementAndGet());
                      lock.assertHeld();
                      holds.incrementAndGet();
                      inside.decrementAndGet();
                    } catch (InterruptedException expected) {
                      interrupts.incrementAndGet();
                    }
                  }
                  return null;
                }));
        threads.add(Thread.startVirtualThread(tasks.get(k)));
      }
      while (!tasks.stream().allMatch(Future::isDone)) {
        threads.get(ThreadLocalRandom.current().nextInt(threads.size())).interrupt();
        Thread.sleep(15);
      }
      for (var task : tasks) task.get();
      assertTrue(wasFree(keeper.tryLock(name, MINUTE)));
      assertTrue(kept.isHeld());
    }
  }

  @Test
  void notifiesHoldersAndKeepsALeadershipUntilItsTermHasEndedWhenItIsClosed() throws Exception {
    var name = newName();
    try (var other = connect()) {
      var keeper = connect();
      var lock = keeper.lock(newName());
      var notified = new CountDownLatch(1);
      var leads = new CountDownLatch(1);
      var rival = new FutureTask<>(() -> other.tryLock(name, Duration.ofMillis(500)));
      lock.onLost(error -> notified.countDown());
      Thread.startVirtualThread(
          () ->
              assertThrows(
                  LockkeeperException.class,
                  () ->
                      keeper
                          .election(name)
                          .lead(
                              "",
                              held -> {
                                Thread.currentThread().setName("leader");
                                leads.countDown();
                                assertThrows(
                                    InterruptedException.class, () -> Thread.sleep(Long.MAX_VALUE));
                                rival.run();
                              })));
      leads.await();
      keeper.close();
      notified.await();
      assertEquals(Optional.empty(), rival.get());
      assertEquals(
          ErrorCode.LOCK_LOST, assertThrows(LockkeeperException.class, lock::close).code());
    }
  }

  @Test
  void doesNotRepeatATermThatClosesItsOwnHandle() throws Exception {
    try (var keeper = connect()) {
      var terms = new AtomicInteger();
      keeper
          .election(newName())
          .lead(
              "",
              held -> {
                if (terms.incrementAndGet() == 1) held.close();
              });
      assertEquals(1, terms.get());
    }
  }

  @Test
  void storesAnyTextAndKeepsAResultThatIsTooLarge() throws Exception {
    try (var keeper = connect()) {
      for (var text :
          Arrays.asList(
              null, "", "null", "(unknown)", "\"$1\\u0041\n\0\ufffd\ud800 \ud83d\udd12")) {
        var once = keeper.once(newName(), MINUTE);
        assertEquals(text, once.run(key -> text));
        assertEquals(text, once.run(key -> "again"));
        assertEquals(text, new Gson().fromJson(once.runJson(key -> "1"), String.class));
      }
      var large = "x".repeat(20_000);
      var once = keeper.once(newName(), MINUTE);
      assertEquals(
          Optional.of(large),
          assertThrows(LockkeeperException.class, () -> once.run(key -> large)).result());
    }
  }

  @Test
  void storesOnlyJsonThatEveryLanguageCanParse() throws Exception {
    try (var keeper = connect()) {
      for (var json :
          List.of(
              " {\"a\": [1, -0.5e+3, {}, [], null], \"\": {\"b\": \"\\u00e9\"}} ",
              "[".repeat(8_000) + "]".repeat(8_000),
              '"' + "\\n".repeat(8_000) + '"'))
        assertEquals(json, keeper.once(newName(), MINUTE).runJson(key -> json));
      for (var json :
          List.of(
              "{anything}",
              "[1,]",
              "[1 2]",
              "{\"a\"}",
              "{1:2}",
              "[}",
              "01",
              "\"\\x\"",
              "[] []",
              "\"a\nb\"",
              "{\"a\":1,}",
              "[[]",
              " ")) {
        var once = keeper.once(newName(), MINUTE);
        var error = assertThrows(LockkeeperException.class, () -> once.runJson(key -> json), json);
        assertEquals(Outcome.DONE, error.outcome());
      }
    }
  }

  @Test
  void reconnectsWhileItsSupplierOfTokensThrowsOrBlocks() throws Exception {
    var step = new AtomicInteger();
    var settings =
        Keeper.settings()
            .ttl(MINUTE)
            .connectTimeout(MINUTE)
            .token(
                () -> {
                  if (step.get() == 1) throw new IllegalStateException("the issuer is down");
                  if (step.get() > 1)
                    assertThrows(InterruptedException.class, () -> Thread.sleep(Long.MAX_VALUE));
                  return System.getenv("GUEST_TOKEN");
                });
    try (var relay = new Relay();
        var keeper = settings.addresses(relay.address()).connect();
        var kept = keeper.lock(newName())) {
      while (step.incrementAndGet() <= 3) {
        relay.dropConnections();
        assertTrue(keeper.withLock(newName(), Held::token) > kept.token());
      }
    }
    assertEquals(List.of(), ownThreads());
  }

  @Test
  void releasesAlsoIfTheCooldownIsRefused() throws Exception {
    try (var keeper = connect()) {
      var group = keeper.group(newName());
      var member = group.join("");
      assertEquals(
          ErrorCode.INVALID,
          assertThrows(LockkeeperException.class, () -> member.release(MINUTE)).code());
      assertEquals(List.of(), group.members());
    }
  }

  @Test
  void doesNotReportACooldownThatHasNotArrived() throws Exception {
    var relay = new Relay();
    try (var keeper = connect(relay)) {
      var lock = keeper.lock(newName());
      relay.close();
      assertEquals(
          Outcome.UNKNOWN,
          assertThrows(LockkeeperException.class, () -> lock.release(MINUTE)).outcome());
    }
  }

  @Test
  void isNotHeldInTheListenerOfItsLoss() throws Exception {
    List<FutureTask<Boolean>> answers = new ArrayList<>();
    try (var keeper = connect()) {
      var lock = keeper.lock(newName());
      // With so many, the first listeners run while the last are still being queued.
      for (int k = 0; k < 5_000; k++) answers.add(new FutureTask<>(lock::isHeld));
      for (var answer : answers) lock.onLost(error -> answer.run());
      lock.onLost(error -> lock.release());
    }
    for (var answer : answers) assertFalse(answer.get());
  }

  @Test
  void namesTheCauseOfABadArgument() throws Exception {
    try (var keeper = connect()) {
      Map<String, Callable<?>> calls =
          Map.of(
              "a name is null", () -> keeper.lock(null),
              "a name has half", () -> keeper.lock("a\ud800"),
              "the wait is", () -> keeper.tryLock("a", Duration.ofSeconds(Long.MAX_VALUE)),
              "the minimum hold is", () -> Claim.exclusive("a").withMinHold(Duration.ofMillis(-1)),
              "the key has", () -> keeper.once("x".repeat(513), MINUTE),
              "the time to keep", () -> keeper.once("a", Duration.ofDays(32)));
      calls.forEach(
          (cause, call) -> {
            var error = assertThrows(LockkeeperException.class, call::call);
            assertEquals(
                List.of(ErrorCode.INVALID, Outcome.NOT_DONE),
                List.of(error.code(), error.outcome()));
            assertTrue(error.getMessage().startsWith(cause), error.getMessage());
          });
    }
  }
}
