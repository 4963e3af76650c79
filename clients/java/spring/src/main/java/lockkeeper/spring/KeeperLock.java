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
import lockkeeper.Internals;
import lockkeeper.Keeper;
import lockkeeper.spring.internal.TransactionObserver;

/**
 * A lock of a {@link KeeperLockRegistry}. As Spring requires, it is reentrant and belongs to a
 * thread. An outage throws a {@link lockkeeper.LockkeeperException}. So does reentering a lost
 * lock, which is how Spring's leader election learns of a loss.
 */
public final class KeeperLock implements Lock {
  private static final long FOREVER_NS = Long.MAX_VALUE;
  private static final long WAIT_NS_MAX = DAYS.toNanos(1);

  private final Keeper keeper;
  private final String name;
  private final Claim claim;
  private final LocalLocks locals;

  KeeperLock(Keeper keeper, String name, LocalLocks locals) {
    this.keeper = keeper;
    this.name = name;
    this.locals = locals;
    claim = Internals.sparingTransaction(Claim.exclusive(name));
  }

  /**
   * Returns the handle, with its token, to the locking thread. The thread may pass the handle on,
   * but must release it with {@link #unlock}.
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
    try {
      return tryLockWithin(unit.toNanos(time));
    } catch (InterruptedException interrupt) {
      TransactionObserver.failTransaction(interrupt);
      throw interrupt;
    }
  }

  private boolean tryLockWithin(long waitNs) throws InterruptedException {
    if (Thread.interrupted()) throw new InterruptedException();
    var local = locals.join(name);
    boolean isLocked = false;
    try {
      if (local.lock.isHeldByCurrentThread()) {
        local.held.assertHeld();
        isLocked = local.lock.tryLock();
      } else if (waitNs > 0 || !local.lock.isLocked()) {
        isLocked = enter(local, Math.max(0, waitNs));
      }
      return isLocked;
    } finally {
      if (!isLocked) locals.leave(name);
    }
  }

  /**
   * Takes the cluster's lock first, because only the cluster detects deadlocks. The local lock is
   * then free, unless a thread that lost the name still has it.
   */
  private boolean enter(LocalLocks.Local local, long waitNs) throws InterruptedException {
    long endNs = System.nanoTime() + waitNs;
    var held = waitNs == FOREVER_NS ? keeper.acquire(claim) : acquire(endNs).orElse(null);
    if (held == null) return false;
    boolean isLocked = false;
    try {
      Internals.beginWork(held);
      isLocked = local.lock.tryLock() || local.lock.tryLock(endNs - System.nanoTime(), NANOSECONDS);
      if (isLocked) local.held = held;
      return isLocked;
    } finally {
      if (!isLocked) held.release();
    }
  }

  /**
   * Unlocks, even in an interrupted thread. The outermost call throws {@code LOCK_LOST} if the lock
   * was lost. A Spring transaction that may write keeps the name until the transaction ends.
   */
  @Override
  public void unlock() {
    var local = locals.owned(name);
    var last = local.lock.getHoldCount() == 1 ? local.held : null;
    local.lock.unlock();
    locals.leave(name);
    if (last != null) last.close();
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
      if (held.isPresent() || leftNs <= WAIT_NS_MAX) return held;
    }
  }

  private boolean tryLockDespiteInterrupts(long waitNs) {
    boolean wasInterrupted = false;
    try {
      while (true) {
        try {
          return tryLockWithin(waitNs);
        } catch (InterruptedException interrupt) {
          wasInterrupted = true;
        }
      }
    } finally {
      if (wasInterrupted) Thread.currentThread().interrupt();
    }
  }
}
