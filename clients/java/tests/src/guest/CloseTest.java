package guest;

import static guest.KeeperTest.connect;
import static guest.KeeperTest.newName;
import static guest.KeeperTest.wasFree;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import lockkeeper.Claim;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import lockkeeper.spring.KeeperLockProvider;
import lockkeeper.spring.KeeperLockRegistry;
import lockkeeper.testing.TestNode;
import net.javacrumbs.shedlock.core.LockConfiguration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Closes a keeper while work runs under its locks. */
@Timeout(120)
class CloseTest {
  private static final Duration HOUR = Duration.ofHours(1);
  private static final int KINDS = 7;

  private final String prefix = newName();
  private final Claim inner = Claim.exclusive(prefix + "inner");
  private final CountDownLatch begun = new CountDownLatch(KINDS);
  private final CountDownLatch notified = new CountDownLatch(KINDS);
  private final CompletableFuture<String> mayEnd = new CompletableFuture<>();

  /** This work ignores the close. */
  private CompletableFuture<String> begin(Held lock) {
    lock.onLost(error -> notified.countDown());
    begun.countDown();
    return mayEnd;
  }

  private Map<String, Callable<?>> kindsOfLocks(Keeper keeper) {
    return Map.of(
        "block", () -> keeper.withLock(prefix + "block", lock -> begin(lock).join()),
        "stage", () -> keeper.withLock(prefix + "stage", this::begin).join(),
        "async", () -> keeper.withLockAsync(Claim.exclusive(prefix + "async"), this::begin).join(),
        "term",
            () -> {
              keeper.election(prefix + "term").lead("", lock -> begin(lock).join());
              return null;
            },
        "registry",
            () -> {
              var registry = new KeeperLockRegistry(keeper, prefix);
              return registry.executeLocked(
                  "registry", () -> begin(registry.obtain("registry").held()).join());
            },
        "job",
            () -> {
              var provider = new KeeperLockProvider(keeper, prefix);
              var run =
                  provider.lock(new LockConfiguration(Instant.now(), "job", HOUR, Duration.ZERO));
              begin(provider.held("job")).join();
              run.orElseThrow().unlock();
              return null;
            });
  }

  private static <T> FutureTask<T> start(Callable<T> call) throws Exception {
    var task = new FutureTask<>(call);
    Thread.startVirtualThread(task);
    return task;
  }

  @Test
  void freesEachNameWhenItsWorkEnds() throws Exception {
    try (var other = connect()) {
      var keeper = connect();
      var kinds = kindsOfLocks(keeper);
      List<FutureTask<?>> tasks = new ArrayList<>();
      for (var kind : kinds.values()) tasks.add(start(kind));
      var once = start(() -> keeper.once(prefix + "once", HOUR).run(key -> begin(key).join()));
      var observes = new CountDownLatch(1);
      var observer =
          start(
              () -> {
                keeper.election(prefix + "observed").observe(leader -> observes.countDown());
                return null;
              });
      begun.await();
      observes.await();
      keeper.close();
      notified.await();
      var error = assertThrows(ExecutionException.class, observer::get).getCause();
      assertEquals(ErrorCode.CLOSED, ((LockkeeperException) error).code());
      for (var kind : kinds.keySet()) assertFalse(other.tryLock(prefix + kind).isPresent(), kind);
      mayEnd.complete("charged");
      assertEquals("charged", once.get());
      assertEquals("charged", other.once(prefix + "once", HOUR).run(key -> "charged twice"));
      Lines.until(() -> tasks.stream().allMatch(FutureTask::isDone));
      for (var kind : kinds.keySet()) assertTrue(wasFree(other.tryLock(prefix + kind)), kind);
    }
    Lines.until(() -> KeeperTest.ownThreads().isEmpty());
  }

  @Test
  void doesNotWaitForTheWorkThatClosesIt() throws Exception {
    try (var other = connect()) {
      var keeper = connect();
      Keeper.Action<InterruptedException> work =
          lock -> {
            long beganNs = System.nanoTime();
            keeper.close();
            assertTrue(System.nanoTime() - beganNs < Duration.ofSeconds(2).toNanos());
            assertFalse(lock.isHeld());
            assertFalse(other.tryLock(prefix).isPresent());
          };
      var error = assertThrows(LockkeeperException.class, () -> keeper.runWithLock(prefix, work));
      assertEquals(ErrorCode.LOCK_LOST, error.code());
      assertTrue(wasFree(other.tryLock(prefix)));
    }
    Lines.until(() -> KeeperTest.ownThreads().isEmpty());
  }

  @Test
  void keepsAndNamesEachHandleUntilItsReleaseButEndsAMembership() throws Exception {
    try (var other = connect();
        var lines = new Lines()) {
      var keeper = connect();
      var handles =
          List.of(
              keeper.lock(prefix + "lock"),
              keeper.tryLock(prefix + "tried").orElseThrow(),
              keeper.acquireAsync(Claim.shared(prefix + "shared")).join(),
              keeper.acquire(Claim.permits(prefix + "permit", 1, 1)),
              keeper.election(prefix + "leader").campaign(""),
              keeper.withLock(prefix + "outer", _ -> keeper.acquireAsync(inner).join()));
      var told = new CountDownLatch(handles.size());
      for (var each : handles) each.onLost(_ -> told.countDown());
      keeper.group(prefix + "group").join("");
      keeper.close();
      told.await();
      assertEquals(List.of(), other.group(prefix + "group").members());
      var report = lines.await("was closed before the release");
      assertFalse(report.contains(prefix + "group") || report.contains(prefix + "outer"));
      for (var each : handles) {
        var name = each.names().getFirst();
        var rival = name.endsWith("permit") ? Claim.permits(name, 1, 1) : Claim.exclusive(name);
        assertTrue(report.contains('"' + name + '"'), report);
        assertFalse(each.isHeld());
        assertFalse(other.tryAcquire(rival).isPresent(), name);
        each.release();
        assertTrue(wasFree(other.tryAcquire(rival)), name);
      }
    }
    Lines.until(() -> KeeperTest.ownThreads().isEmpty());
  }

  @Test
  void waitsForTheReleaseOfAHolderThatItHasNotified() throws Exception {
    try (var other = connect()) {
      var keeper = connect();
      var lock = keeper.lock(prefix);
      lock.onLost(_ -> lock.release());
      keeper.close();
      assertTrue(wasFree(other.tryLock(prefix, HOUR)));
    }
    Lines.until(() -> KeeperTest.ownThreads().isEmpty());
  }

  @Test
  void releasesAGrantThatNeverReachesItsCaller() throws Exception {
    for (int k = 0; k < 20; k++) {
      var keeper = connect();
      var loop =
          start(
              () -> {
                while (true) keeper.lock(prefix).release();
              });
      Thread.sleep(k);
      keeper.close();
      assertThrows(ExecutionException.class, loop::get);
    }
    Lines.until(() -> KeeperTest.ownThreads().isEmpty());
  }

  @Test
  void letsAHandleExpireAfterFiveMinutesButOnlyWhenNoWorkRuns() throws Exception {
    try (var other = connect()) {
      var keeper = KeeperTest.settings().ttl(Duration.ofSeconds(4)).connect();
      var bare = keeper.acquire(Claim.exclusive(prefix).withLockDelay(HOUR));
      keeper.lock(prefix + "plain");
      var work = keeper.withLock(prefix + "work", this::begin);
      keeper.close();
      var closing = field(keeper, "session", "closing");
      var deadline = closing.getClass().getDeclaredField("renewsUntilMs");
      deadline.setAccessible(true);
      deadline.setLong(closing, deadline.getLong(closing) - 300_000);
      assertFalse(other.tryLock(prefix + "plain", Duration.ofSeconds(5)).isPresent());
      mayEnd.complete("");
      assertThrows(ExecutionException.class, work::get);
      assertTrue(wasFree(other.tryLock(prefix + "work")));
      assertTrue(wasFree(other.tryLock(prefix + "plain", HOUR)));
      assertEquals(Held.State.LOST, bare.state());
      assertFalse(other.tryLock(prefix).isPresent(), "an expiry starts the lock delay");
    }
    Lines.until(() -> KeeperTest.ownThreads().isEmpty());
  }

  private static Object field(Object owner, String... path) throws ReflectiveOperationException {
    var value = owner;
    for (var name : path) {
      var field = value.getClass().getDeclaredField(name);
      field.setAccessible(true);
      value = field.get(value);
    }
    return value;
  }

  @Test
  void endsEverythingWithTheTestNode() throws Exception {
    try (var lines = new Lines()) {
      try (var node = TestNode.start()) {
        var keeper = node.connect();
        keeper.lock(prefix);
        var _ = keeper.withLock(prefix + "work", this::begin);
      }
      Lines.until(() -> KeeperTest.ownThreads().isEmpty());
      assertEquals(List.of(), lines.with("was closed before the release"));
    }
  }

  /** One handle is never released, one stage never ends, and the other ends just before this program. */
  public static void main(String[] names) throws InterruptedException {
    var last = new CompletableFuture<String>();
    try (var keeper = connect()) {
      var _ =
          List.of(
              keeper.lock(names[0] + "/bare"),
              keeper.withLock(names[0], lock -> new CompletableFuture<String>()),
              keeper.withLock(names[1], lock -> last));
    }
    last.complete("");
  }

  @Test
  void keepsAProcessAliveForAReleaseButNotForWork() throws Exception {
    var java = Path.of(System.getProperty("java.home"), "bin/java").toString();
    var process =
        new ProcessBuilder(
                java,
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                CloseTest.class.getName(),
                prefix + "endless",
                prefix + "last")
            .inheritIO()
            .start();
    try (var other = connect()) {
      assertEquals(0, process.waitFor());
      assertFalse(other.tryLock(prefix + "endless").isPresent());
      assertFalse(other.tryLock(prefix + "endless/bare").isPresent());
      assertTrue(wasFree(other.tryLock(prefix + "last")));
    } finally {
      process.destroyForcibly();
    }
  }
}
