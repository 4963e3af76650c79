package guest;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import lockkeeper.spring.KeeperLockProvider;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockExtender;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;
import net.javacrumbs.shedlock.test.support.AbstractExtensibleLockProviderIntegrationTest;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** It inherits the tests that ShedLock publishes for its providers. */
@Timeout(240)
class ShedLockTest extends AbstractExtensibleLockProviderIntegrationTest {
  private final String prefix = KeeperTest.newName();
  private final Set<SimpleLock> open = ConcurrentHashMap.newKeySet();
  private Keeper keeper;
  private KeeperLockProvider provider;

  @BeforeEach
  void connect() throws InterruptedException {
    keeper = KeeperTest.connect();
    provider = new KeeperLockProvider(keeper, prefix);
  }

  @AfterEach
  @Timeout(60)
  void close() throws InterruptedException {
    List.copyOf(open).forEach(SimpleLock::unlock);
    keeper.close();
    while (!KeeperTest.ownThreads().isEmpty()) Thread.sleep(5);
  }

  @Override
  protected ExtensibleLockProvider getLockProvider() {
    return job -> provider.lock(job).map(this::track);
  }

  /** ShedLock's tests leave runs open, and those would outlast the keeper. */
  private SimpleLock track(SimpleLock lock) {
    open.add(lock);
    return new SimpleLock() {
      @Override
      public void unlock() {
        open.remove(lock);
        lock.unlock();
      }

      @Override
      public Optional<SimpleLock> extend(Duration atMost, Duration atLeast) {
        open.remove(lock);
        return lock.extend(atMost, atLeast).map(ShedLockTest.this::track);
      }
    };
  }

  @Override
  protected void assertUnlocked(String name) {
    assertTrue(isGranted(name, Duration.ofSeconds(5)));
  }

  @Override
  protected void assertLocked(String name) {
    assertFalse(isGranted(name, Duration.ZERO));
  }

  private boolean isGranted(String name, Duration wait) {
    return assertDoesNotThrow(() -> keeper.tryLock(prefix + name, wait))
        .map(Held::release)
        .isPresent();
  }

  @Test
  void keepsTheTokenThroughAnExtension() {
    List<Long> tokens = new ArrayList<>();
    Runnable job =
        () -> {
          tokens.add(provider.held("job").token());
          LockExtender.extendActiveLock(Duration.ofDays(365_000), Duration.ZERO);
          tokens.add(provider.held("job").token());
        };
    new DefaultLockingTaskExecutor(provider).executeWithLock(job, lockConfig("job"));
    assertEquals(tokens.get(0), tokens.get(1));
    assertThrows(LockkeeperException.class, () -> provider.held("job"));
    provider.lock(lockConfig("job")).orElseThrow().unlock();
  }

  @Test
  void givesALateRunNeitherTheTokenNorTheLockOfTheNextOne() {
    var late = provider.lock(lockConfig("job", Duration.ofMillis(1), Duration.ZERO)).orElseThrow();
    assertUnlocked("job");
    assertTrue(
        CompletableFuture.supplyAsync(
                () -> getLockProvider().lock(lockConfig("job")), task -> new Thread(task).start())
            .join()
            .isPresent());
    assertEquals(
        ErrorCode.LOCK_LOST,
        assertThrows(LockkeeperException.class, () -> provider.held("job")).code());
    late.unlock();
    assertLocked("job");
  }

  @Test
  void runsAFrequentJobEachTimeAndLetsNoLateHostRepeatIt() throws InterruptedException {
    try (var other = KeeperTest.connect()) {
      var late = new KeeperLockProvider(other, prefix);
      for (int run = 0; run < 3; run++) {
        provider.lock(lockConfig("job")).orElseThrow().unlock();
        assertEquals(Optional.empty(), late.lock(lockConfig("job")));
      }
      other.lock(prefix + "job#turn").release();
      late.lock(lockConfig("job")).orElseThrow().unlock();
    }
  }

  @Test
  void keepsOthersOutWhileAJobIsCutOff() throws Exception {
    var relay = new Relay();
    try (var lines = new Lines();
        var cutOff = KeeperTest.connect(relay)) {
      var own = new KeeperLockProvider(cutOff, prefix);
      var lock = own.lock(lockConfig("job")).orElseThrow();
      assertTrue(
          own.lock(lockConfig("extended", Duration.ofSeconds(3), Duration.ZERO))
              .orElseThrow()
              .extend(Duration.ofHours(1), Duration.ZERO)
              .isPresent());
      cutOff.lock(prefix + "session");
      relay.close();
      assertThrows(LockException.class, () -> own.lock(lockConfig("other")));
      keeper.lock(prefix + "session").release();
      assertLocked("job");
      keeper.lock(prefix + "extended").release();
      assertEquals(Optional.empty(), provider.lock(lockConfig("extended")));
      assertUnlocked("extended");
      assertEquals(Optional.empty(), lock.extend(Duration.ofHours(1), Duration.ZERO));
      lines.await(prefix + "job\" still runs");
    }
  }
}
