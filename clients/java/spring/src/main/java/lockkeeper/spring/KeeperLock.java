package lockkeeper.spring;

import static java.util.concurrent.TimeUnit.DAYS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import lockkeeper.Claim;
import lockkeeper.Held;
import lockkeeper.Keeper;
import lockkeeper.spring.internal.OpenTransaction;

/**
 * A lock of a {@link KeeperLockRegistry}. As Spring requires, it is reentrant and belongs to a
 * thread. An outage throws a {@link lockkeeper.LockkeeperException}, and so does entering a lock
 * again that was lost: that is how Spring's leader learns of its loss.
 */
public final class KeeperLock implements Lock {
  private static final long FOREVER_NS = Long.MAX_VALUE;
  private static final long WAIT_NS_MAX = DAYS.toNanos(1);

  /** Spring closes the keeper without waiting for every thread, and the process ends only then. */
  private static final Duration EXIT_TIME = Duration.ofSeconds(10);

  private final Keeper keeper;
  private final String name;
  private final Claim claim;
  private final LocalLocks locals;
  private final boolean holdsUntilTransactionEnds;

  KeeperLock(Keeper keeper, String name, LocalLocks locals, boolean holdsUntilTransactionEnds) {
    this.holdsUntilTransactionEnds = holdsUntilTransactionEnds;
    this.keeper = keeper;
    this.name = name;
    this.locals = locals;
    claim = Claim.exclusive(name);
  }

  /**
   * Returns the handle, with its token, to the thread that has locked. That may pass it on, and
   * releases it with {@link #unlock}.
   */
  public Held held() {
    return locals.owned(name).held;
  }

  @Override
  public void lock() {
    tryLockDespiteInterrupts(FOREVER_NS);
  }

  @Override
  public void lockInterruptibly() throws InterruptedException {
    tryLock(FOREVER_NS, NANOSECONDS);
  }

  @Override
  public boolean tryLock() {
    return tryLockDespiteInterrupts(0);
  }

  @Override
  public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
    long endNs = System.nanoTime() + Math.max(0, unit.toNanos(time));
    var local = locals.join(name);
    boolean isLocked = false;
    try {
      if (!local.lock.tryLock(0, unit)) {
        if (time <= 0) return false;
        locals.watchWait(name, local, keeper.ttl().toMillis());
        if (!local.lock.tryLock(time, unit)) return false;
      }
      try {
        if (local.lock.getHoldCount() > 1) local.held.assertHeld();
        else local.held = acquire(endNs).orElse(null);
        if (local.held != null && local.sinceNs == 0) local.sinceNs = System.nanoTime();
        isLocked = local.held != null;
        return isLocked;
      } finally {
        if (!isLocked) local.lock.unlock();
      }
    } finally {
      if (!isLocked) locals.leave(name);
    }
  }

  /**
   * Unlocks, also in an interrupted thread. The outermost call then throws {@code LOCK_LOST} if the
   * lock was lost meanwhile. Inside a Spring transaction, that is a mistake unless the registry is
   * {@linkplain KeeperLockRegistry#holdingUntilTransactionEnds holding until that ends}.
   */
  @Override
  public void unlock() {
    var local = locals.owned(name);
    if (local.lock.getHoldCount() > 1) {
      leave(local);
      return;
    }
    if (local.isKept) throw new IllegalMonitorStateException("this thread has unlocked " + name);
    var transaction = OpenTransaction.watch();
    if (transaction != null && holdsUntilTransactionEnds && local.held.isHeld()) {
      transaction.require(local.held);
      transaction.unlockAtEnd(() -> endKept(local));
      local.isKept = true;
      return;
    }
    try {
      local.held.close();
    } finally {
      local.sinceNs = 0;
      leave(local);
    }
  }

  /** The thread may have locked again meanwhile, and then keeps the lock. */
  private void endKept(LocalLocks.Local local) {
    local.isKept = false;
    try {
      if (local.lock.getHoldCount() == 1) {
        local.sinceNs = 0;
        local.held.release();
      }
    } finally {
      leave(local);
    }
  }

  private void leave(LocalLocks.Local local) {
    local.lock.unlock();
    locals.leave(name);
  }

  /** Always throws an {@link UnsupportedOperationException}. */
  @Override
  public Condition newCondition() {
    throw new UnsupportedOperationException("a distributed lock has no conditions");
  }

  @Override
  public String toString() {
    return name;
  }

  private Optional<Held> acquire(long endNs) throws InterruptedException {
    while (true) {
      long leftNs = Math.max(0, endNs - System.nanoTime());
      var held = keeper.tryAcquire(claim, Duration.ofNanos(Math.min(leftNs, WAIT_NS_MAX)));
      held.ifPresent(lock -> lock.coolDownAtClose(EXIT_TIME));
      if (held.isPresent() || leftNs <= WAIT_NS_MAX) return held;
    }
  }

  private boolean tryLockDespiteInterrupts(long waitNs) {
    boolean wasInterrupted = false;
    try {
      while (true) {
        try {
          return tryLock(waitNs, NANOSECONDS);
        } catch (InterruptedException interrupt) {
          wasInterrupted = true;
        }
      }
    } finally {
      if (wasInterrupted) Thread.currentThread().interrupt();
    }
  }
}
