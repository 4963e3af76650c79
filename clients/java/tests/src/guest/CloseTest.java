package guest;

import static guest.KeeperTest.connect;
import static guest.KeeperTest.newName;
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
import net.javacrumbs.shedlock.core.LockConfiguration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Closes a keeper while work runs under its locks. */
@Timeout(120)
class CloseTest {
  private static final Duration HOUR = Duration.ofHours(1);
  private static final int KINDS = 7;

  private final String prefix = newName();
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
  void freesAHandleAtOnceAndEachOtherNameWhenItsWorkEnds() throws Exception {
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
      keeper.lock(prefix + "bare");
      begun.await();
      observes.await();
      keeper.close();
      notified.await();
      var error = assertThrows(ExecutionException.class, observer::get).getCause();
      assertEquals(ErrorCode.CLOSED, ((LockkeeperException) error).code());
      assertTrue(other.tryLock(prefix + "bare").isPresent());
      for (var kind : kinds.keySet()) assertFalse(other.tryLock(prefix + kind).isPresent(), kind);
      mayEnd.complete("charged");
      assertEquals("charged", once.get());
      assertEquals("charged", other.once(prefix + "once", HOUR).run(key -> "charged twice"));
      Lines.until(() -> tasks.stream().allMatch(FutureTask::isDone));
      for (var kind : kinds.keySet()) assertTrue(other.tryLock(prefix + kind).isPresent(), kind);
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
      assertTrue(other.tryLock(prefix).isPresent());
    }
    Lines.until(() -> KeeperTest.ownThreads().isEmpty());
  }

  @Test
  void keepsABareHandleThatRunningWorkHasTaken() throws Exception {
    try (var other = connect()) {
      for (var kind : List.of("lock", "once")) {
        var name = prefix + kind;
        var keeper = connect();
        keeper.lock(name + "/old");
        Keeper.Action<InterruptedException> work =
            outer -> {
              var released = keeper.lock(name + "/released");
              var left = keeper.lock(name + "/left");
              keeper.close();
              assertFalse(left.isHeld());
              assertTrue(other.tryLock(name + "/old").isPresent());
              assertFalse(other.tryLock(name + "/released").isPresent());
              released.release();
              assertTrue(other.tryLock(name + "/released").isPresent());
              assertFalse(other.tryLock(name + "/left").isPresent());
            };
        if (kind.equals("lock")) {
          assertThrows(LockkeeperException.class, () -> keeper.runWithLock(name, work));
        } else {
          keeper
              .once(name, HOUR)
              .run(
                  key -> {
                    work.run(key);
                    return null;
                  });
        }
        assertTrue(other.tryLock(name + "/left", Duration.ofSeconds(30)).isPresent());
      }
    }
    Lines.until(() -> KeeperTest.ownThreads().isEmpty());
  }

  /** One stage never ends, and the other ends just before this program. */
  public static void main(String[] names) throws InterruptedException {
    var last = new CompletableFuture<String>();
    try (var keeper = connect()) {
      var _ =
          List.of(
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
      assertTrue(other.tryLock(prefix + "last").isPresent());
    } finally {
      process.destroyForcibly();
    }
  }
}
