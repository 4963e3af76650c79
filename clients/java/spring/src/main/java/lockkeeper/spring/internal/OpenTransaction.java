package lockkeeper.spring.internal;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;
import lockkeeper.internal.HoldObserver;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** A Spring transaction that may write, and therefore keeps locks to its end. */
public final class OpenTransaction implements TransactionSynchronization, HoldObserver.Transaction {
  /** This is the name of the transaction around the test that a thread runs. */
  static final ThreadLocal<String> OF_TEST = new ThreadLocal<>();

  private final List<Runnable> checks = new ArrayList<>();
  private final Queue<Runnable> releases = new ArrayDeque<>();
  private boolean hasCommitted;

  /** Returns true if this thread has a transaction, which may be in its {@code afterCommit}. */
  public static boolean isActive() {
    return TransactionSynchronizationManager.isActualTransactionActive()
        && TransactionSynchronizationManager.isSynchronizationActive();
  }

  /** Returns null unless this thread has a transaction that keeps locks and has not committed. */
  static HoldObserver.Transaction current() {
    if (!isActive()
        || TransactionSynchronizationManager.isCurrentTransactionReadOnly()
        || isOfTest()
        || ResourcelessTransaction.isCurrent()) return null;
    for (var each : TransactionSynchronizationManager.getSynchronizations()) {
      if (each instanceof OpenTransaction known) return known.hasCommitted ? null : known;
    }
    var transaction = new OpenTransaction();
    TransactionSynchronizationManager.registerSynchronization(transaction);
    return transaction;
  }

  private static boolean isOfTest() {
    var name = OF_TEST.get();
    return name != null
        && name.equals(TransactionSynchronizationManager.getCurrentTransactionName());
  }

  @Override
  public void keep(Runnable check, Runnable release) {
    checks.add(check);
    releases.add(release);
  }

  @Override
  public void requireNoSnapshot(Held lock) {
    if (!TransactionObserver.HAS_JDBC || !Database.anyHasSnapshot()) return;
    var message =
        "the lock \"%s\" was taken after a statement of a transaction above read committed, which would not see what earlier holders have committed; lock around the transaction"
            .formatted(String.join("\", \"", lock.names()));
    throw new LockkeeperException(ErrorCode.INVALID, Outcome.NOT_DONE, message, null);
  }

  /** This comes first, so that the locks are free in the application's own afterCommit. */
  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public void beforeCommit(boolean readOnly) {
    checks.forEach(Runnable::run);
  }

  @Override
  public void afterCommit() {
    hasCommitted = true;
    release();
  }

  @Override
  public void afterCompletion(int status) {
    release();
  }

  private void release() {
    while (!releases.isEmpty()) releases.remove().run();
  }
}
