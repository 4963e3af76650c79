package guest;

import static java.util.concurrent.TimeUnit.DAYS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import lockkeeper.ErrorCode;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;
import lockkeeper.spring.KeeperLockRegistry;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.integration.support.leader.LockRegistryLeaderInitiator;

@Timeout(120)
class RegistryTest {
  private final String prefix = KeeperTest.newName();
  private Keeper keeper;
  private KeeperLockRegistry registry;
  private KeeperLockRegistry rival;

  @BeforeEach
  void connect() throws InterruptedException {
    keeper = KeeperTest.connect();
    registry = new KeeperLockRegistry(keeper, prefix);
    rival = new KeeperLockRegistry(keeper, prefix);
  }

  @AfterEach
  void close() {
    keeper.close();
  }

  private static <T> T inOtherThread(Callable<T> step) throws Exception {
    var task = new FutureTask<>(step);
    Thread.startVirtualThread(task);
    return task.get();
  }

  @Test
  void isReentrantOnlyForItsThread() throws Exception {
    var lock = registry.obtain(42);
    assertTrue(lock.tryLock(Long.MIN_VALUE, DAYS));
    long token = lock.held().token();
    assertEquals(token, registry.executeLocked("42", () -> lock.held().token()));
    assertFalse(inOtherThread(() -> lock.tryLock()));
    inOtherThread(() -> assertThrows(IllegalMonitorStateException.class, lock::unlock));
    inOtherThread(() -> assertThrows(IllegalMonitorStateException.class, lock::held));
    assertFalse(rival.obtain(42L).tryLock(50, MILLISECONDS));
    lock.unlock();
    assertThrows(IllegalMonitorStateException.class, lock::unlock);
    assertTrue(
        inOtherThread(() -> rival.executeLocked(42, () -> rival.obtain(42).held().token()))
            > token);
  }

  @Test
  void warnsOfALongWaitForAnotherThreadOfThisProcess() throws Exception {
    try (var lines = new Lines();
        var brief = KeeperTest.settings().ttl(Duration.ofSeconds(3)).connect()) {
      var lock = new KeeperLockRegistry(brief, prefix).obtain("a");
      assertTrue(lock.tryLock());
      var waiter = Thread.startVirtualThread(new FutureTask<>(() -> lock.tryLock(1, DAYS)));
      assertTrue(lines.await(prefix).contains("held by this same program"));
      waiter.interrupt();
      waiter.join();
      lock.unlock();
    }
  }

  @Test
  void refusesAKeyWithoutAStableName() {
    for (var key : Arrays.asList(null, new Object(), new byte[1], "a\n"))
      assertEquals(
          ErrorCode.INVALID,
          assertThrows(LockkeeperException.class, () -> registry.obtain(key)).code());
    assertEquals(prefix + "DAYS", registry.obtain(DAYS).toString());
  }

  @Test
  void keepsAnInterruptForLaterUnlessTheWaitIsInterruptible() throws Exception {
    var lock = registry.obtain("a");
    var blocker = keeper.lock(prefix + "a");
    var task =
        new FutureTask<>(
            () -> {
              assertThrows(InterruptedException.class, lock::lockInterruptibly);
              Thread.currentThread().interrupt();
              assertFalse(lock.tryLock());
              blocker.release();
              lock.lock();
              try {
                lock.held().assertHeld();
              } finally {
                lock.unlock();
              }
              return Thread.interrupted();
            });
    var thread = Thread.startVirtualThread(task);
    while (thread.getState() != Thread.State.TIMED_WAITING) Thread.sleep(5);
    thread.interrupt();
    assertTrue(task.get());
    assertTrue(lock.tryLock());
    lock.unlock();
  }

  @Test
  void reportsALossToTheHolderAndToSpringsLeader() throws Exception {
    var relay = new Relay();
    try (var cutOff = KeeperTest.connect(relay)) {
      var own = new KeeperLockRegistry(cutOff, prefix);
      var lock = own.obtain("a");
      assertTrue(lock.tryLock());
      var first = stand(own);
      while (!first.getContext().isLeader()) Thread.sleep(5);
      var second = stand(rival);
      relay.close();
      while (first.getContext().isLeader() || !second.getContext().isLeader()) Thread.sleep(5);
      first.stop();
      second.stop();
      assertTrue(registry.obtain("leader").tryLock(2, DAYS));
      registry.obtain("leader").unlock();
      assertFalse(inOtherThread(() -> lock.tryLock()));
      assertEquals(Outcome.NOT_DONE, assertThrows(LockkeeperException.class, lock::lock).outcome());
      assertEquals(
          Outcome.UNKNOWN, assertThrows(LockkeeperException.class, lock::unlock).outcome());
      assertThrows(IllegalMonitorStateException.class, lock::held);
    }
  }

  private static LockRegistryLeaderInitiator stand(KeeperLockRegistry locks) {
    var candidate = new LockRegistryLeaderInitiator(locks);
    candidate.setApplicationEventPublisher(event -> {});
    candidate.start();
    return candidate;
  }
}
