package guest;

import static guest.KeeperTest.connect;
import static guest.KeeperTest.newName;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.concurrent.CompletionException;
import lockkeeper.Claim;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class MaxHoldTest {
  private static final Duration HOUR = Duration.ofHours(1);
  private static final Duration SHORT = Duration.ofMillis(700);

  private final String name = newName();
  private final Claim claim = Claim.exclusive(name).withOwner("task").reentrant();

  @Test
  void losesAllReentrantHandlesAndKeepsTheLockDelayThroughAClose() throws Exception {
    try (var keeper = connect();
        var other = keeper.lock(newName())) {
      var outer = keeper.acquire(claim.withLockDelay(HOUR));
      var inner = keeper.acquire(claim.withMaxHold(SHORT));
      assertEquals(outer.token(), inner.token());
      Lines.until(() -> !outer.isHeld());
      assertEquals(Held.State.LOST, inner.state());
      assertTrue(
          assertThrows(LockkeeperException.class, outer::reportProgress).isMaxHoldExceeded());
      assertTrue(other.isHeld());
    }
    try (var next = connect()) {
      assertFalse(next.tryLock(name).isPresent());
    }
  }

  @Test
  void givesNoExpiredTokenToAReentrantClaimThatIsOnItsWayOrFollows() throws Exception {
    try (var relay = new Relay();
        var keeper = KeeperTest.settings().addresses(relay.address()).connect()) {
      var outer = keeper.acquire(claim.withMaxHold(SHORT).withLockDelay(HOUR));
      relay.pause();
      var onItsWay = keeper.acquireAsync(claim);
      Lines.until(() -> !outer.isHeld());
      var following = keeper.tryAcquireAsync(claim, Duration.ZERO);
      relay.resume();
      var error = assertThrows(CompletionException.class, onItsWay::join).getCause();
      assertTrue(((LockkeeperException) error).isMaxHoldExceeded());
      assertFalse(following.join().isPresent());
    }
  }

  @Test
  void leavesTheKeyOfOnceUnknownWhileItsWorkHangs() throws Exception {
    try (var keeper = KeeperTest.settings().ttl(Duration.ofSeconds(10)).connect()) {
      var once = keeper.once(name, HOUR).withLockDelay(Duration.ZERO);
      var late =
          assertThrows(
              LockkeeperException.class,
              () ->
                  once.withMaxHold(Duration.ofSeconds(2))
                      .run(
                          key -> {
                            var second =
                                assertThrows(LockkeeperException.class, () -> once.run(k -> "2"));
                            assertEquals(Outcome.UNKNOWN, second.outcome());
                            return "1";
                          }));
      assertEquals(Outcome.DONE, late.outcome());
      assertTrue(late.isMaxHoldExceeded());
    }
  }

  @Test
  void refusesADeadlockAndKeepsTheCooldownOfAnInnerRelease() throws Exception {
    try (var keeper = connect()) {
      var outer = keeper.acquire(claim);
      var plain = Claim.exclusive(name).withOwner("task");
      assertEquals(
          ErrorCode.DEADLOCK,
          assertThrows(LockkeeperException.class, () -> keeper.acquire(plain)).code());
      keeper.acquire(claim).release(HOUR);
      assertTrue(outer.isHeld());
      outer.close();
      assertFalse(keeper.tryLock(name).isPresent());
    }
  }
}
