package lockkeeper.spring.internal;

import java.util.ArrayList;
import java.util.List;
import javax.sql.DataSource;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;
import lockkeeper.internal.Hold;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * A Spring transaction in which locks are used. It can keep them to its end, and notices each
 * {@link Mistake}. Only a join or the commit reports one, so no release fails because of it.
 */
public final class OpenTransaction implements TransactionSynchronization {
  private final boolean isReadOnly =
      TransactionSynchronizationManager.isCurrentTransactionReadOnly();

  private final boolean isResourceless = ResourcelessTransaction.isCurrent();

  /** A transaction that stores nothing is never refused. */
  private final boolean mayWrite = !isReadOnly && !isResourceless;

  private final List<Held> required = new ArrayList<>();
  private final List<Runnable> unlocks = new ArrayList<>();
  private final List<Held> takenInside = new ArrayList<>();
  private final List<Held> newerThanEntities = new ArrayList<>();
  private final List<Held> laterThanEntities = new ArrayList<>();
  private Held releasedEarly;

  /** What a transaction loads under its first lock may be unrelated to its later ones. */
  private boolean hasLock;

  private boolean hasCommitted;

  /** Returns true if this thread has a transaction, which may be in its {@code afterCommit}. */
  public static boolean isActive() {
    return TransactionSynchronizationManager.isActualTransactionActive()
        && TransactionSynchronizationManager.isSynchronizationActive();
  }

  /** Returns the transaction of this thread, or null if it has none or that has committed. */
  public static OpenTransaction watch() {
    if (!isActive()) return null;
    for (var each : TransactionSynchronizationManager.getSynchronizations()) {
      if (each instanceof OpenTransaction known) return known.hasCommitted ? null : known;
    }
    var transaction = new OpenTransaction();
    TransactionSynchronizationManager.registerSynchronization(transaction);
    return transaction;
  }

  public boolean isReadOnly() {
    return isReadOnly;
  }

  /** Makes the commit fail unless the lock is still held. */
  public void require(Held lock) {
    required.add(lock);
  }

  public void unlockAtEnd(Runnable unlock) {
    unlocks.add(unlock);
  }

  void onBegun() {
    if (mayWrite) newerThanEntities.addAll(OldEntities.newerLocks());
  }

  void onAcquired(Held lock) {
    takenInside.add(lock);
    // The step's entities can be saved by other transactions, which commit long before it ends.
    if (isResourceless && !isReadOnly && OldEntities.exist()) warn(Mistake.ENTITIES_OF_STEP, lock);
    if (hasLock) {
      if (OldEntities.exist()) laterThanEntities.add(lock);
      return;
    }
    hasLock = true;
    OldEntities.onAcquired(lock);
    if (OldEntities.precede(lock)) newerThanEntities.add(lock);
  }

  void onReleasing(Held lock) {
    takenInside.remove(lock);
    if (mayWrite && (releasedEarly == null || isStrict(lock))) releasedEarly = lock;
  }

  /** If this throws, the caller must prevent the commit. */
  public void onJoined(Held lock, DataSource source) {
    // The application may have cleared its entities since they were counted.
    boolean wasSuspect = newerThanEntities.removeIf(each -> Hold.of(each).equals(Hold.of(lock)));
    if ((wasSuspect || !hasLock) && OldEntities.precede(lock))
      report(Mistake.OLD_ENTITIES, lock, Outcome.NOT_DONE);
    hasLock = true;
    if (ManagedConnections.mayWriteOutside(source))
      report(Mistake.OTHER_DATA_SOURCE, lock, Outcome.NOT_DONE);
  }

  /** This comes first, because an application may rightly unlock in its own afterCommit. */
  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public void beforeCommit(boolean readOnly) {
    required.forEach(Held::assertHeld);
    reportMistakes();
  }

  /** The work under the locks has run by now, and may have had effects outside the transaction. */
  void reportMistakes() {
    if (!mayWrite) return;
    // These were released by another thread, or while this transaction was suspended.
    takenInside.stream().filter(OpenTransaction::wasReleased).toList().forEach(this::onReleasing);
    if (releasedEarly != null) report(Mistake.EARLY_RELEASE, releasedEarly, Outcome.UNKNOWN);
    for (var lock : takeHeld(newerThanEntities))
      report(Mistake.OLD_ENTITIES, lock, Outcome.UNKNOWN);
    // Hibernate cannot tell who has changed a row since, so a refusal would hit correct programs.
    for (var lock : takeHeld(laterThanEntities)) warn(Mistake.LATER_LOCK, lock);
    var kept = takeHeld(takenInside);
    if (!kept.isEmpty() && TransactionObserver.HAS_JDBC && ManagedConnections.mayReadSnapshot()) {
      for (var lock : kept) report(Mistake.OLD_SNAPSHOT, lock, Outcome.UNKNOWN);
    }
  }

  @Override
  public void afterCommit() {
    hasCommitted = true;
    // Another callback may have released a lock since beforeCommit.
    if (releasedEarly != null) warn(Mistake.EARLY_RELEASE, releasedEarly);
  }

  @Override
  public void afterCompletion(int status) {
    unlocks.forEach(Runnable::run);
  }

  private static boolean wasReleased(Held lock) {
    var hold = Hold.of(lock);
    return hold.isObserved() && !hold.isHeld() && lock.state() == Held.State.RELEASED;
  }

  /** Empties the list, and returns those of its locks that still protect work. */
  private static List<Held> takeHeld(List<Held> locks) {
    var held =
        locks.stream()
            .filter(each -> Hold.of(each).isObserved() && Hold.of(each).isHeld())
            .toList();
    locks.clear();
    return held;
  }

  private static void report(Mistake mistake, Held lock, Outcome outcome) {
    if (isStrict(lock)) {
      var message =
          "lockkeeper.strict rolls this transaction back"
              + (outcome == Outcome.UNKNOWN ? ", but other effects of its work remain: " : ": ")
              + mistake.describe(lock);
      throw new LockkeeperException(ErrorCode.INVALID, outcome, message, null);
    }
    warn(mistake, lock);
  }

  private static boolean isStrict(Held lock) {
    return TransactionObserver.of(lock).isStrict();
  }

  private static void warn(Mistake mistake, Held lock) {
    TransactionObserver.of(lock).warnOnce(mistake, lock);
  }
}
