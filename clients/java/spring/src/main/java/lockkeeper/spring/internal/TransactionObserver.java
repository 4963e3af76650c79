package lockkeeper.spring.internal;

import java.sql.Connection;
import java.util.List;
import java.util.function.BooleanSupplier;
import javax.sql.DataSource;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;
import lockkeeper.internal.HoldObserver;

/**
 * Shows a keeper the calling thread's transactions and entities. It must also load without Spring.
 */
public final class TransactionObserver implements HoldObserver {
  static final boolean HAS_TRANSACTIONS =
      isPresent("org.springframework.transaction.support.TransactionSynchronizationManager");
  static final boolean HAS_JDBC = isPresent("org.springframework.jdbc.datasource.ConnectionHolder");
  static final boolean HAS_HIBERNATE =
      isPresent("org.springframework.orm.jpa.EntityManagerHolder")
          && isPresent("org.hibernate.Session");

  /** Returns the transactions of this thread that keep locks. */
  public static List<Transaction> current() {
    return HAS_TRANSACTIONS ? OpenTransaction.allWriting() : List.of();
  }

  /** Refreshes the thread's entities, and throws if that would lose a change. */
  public static void refreshEntities(Held lock) {
    if (HAS_HIBERNATE) Entities.refresh(lock);
  }

  /** Keeps the transaction of this thread from committing. */
  public static void failTransaction(InterruptedException interrupt) {
    if (HAS_TRANSACTIONS) OpenTransaction.onInterrupted(interrupt);
  }

  @Override
  public List<Transaction> transactions() {
    return current();
  }

  @Override
  public void requireNoSnapshot(List<String> names) {
    if (!HAS_JDBC) return;
    if (!current().isEmpty() && Database.anyMayHaveSnapshot())
      throw oldSnapshot(
          names,
          "in a transaction above read committed that may have run a statement",
          "lock around the transaction");
    if (HAS_HIBERNATE && Entities.anyIdleConnection(Database::mayHaveSnapshot))
      throw oldSnapshot(
          names,
          "after a query outside a transaction, on a connection above read committed without autocommit",
          "turn the pool's auto-commit on, or run that query in a transaction");
  }

  private static LockkeeperException oldSnapshot(List<String> names, String when, String remedy) {
    var message =
        "the lock \"%s\" was taken %s, and would not see what earlier holders have committed; %s"
            .formatted(String.join("\", \"", names), when, remedy);
    return new LockkeeperException(ErrorCode.INVALID, Outcome.NOT_DONE, message, null);
  }

  @Override
  public BooleanSupplier watchRows() {
    boolean isWriting = !current().isEmpty();
    if (!HAS_TRANSACTIONS || !HAS_JDBC) return isWriting ? () -> true : null;
    var connections = isWriting ? ManagedConnections.all() : OpenTransaction.hiddenConnections();
    return isWriting || !connections.isEmpty() ? Database.watchRows(connections) : null;
  }

  @Override
  public Connection idleConnection(DataSource source) {
    return HAS_TRANSACTIONS && HAS_JDBC ? ManagedConnections.idle(source) : null;
  }

  @Override
  public void onAcquired(Held lock) {
    refreshEntities(lock);
  }

  @Override
  public void onReleasing() {
    if (HAS_HIBERNATE) Entities.refreshSaved();
  }

  @Override
  public void onInterrupted(InterruptedException interrupt) {
    failTransaction(interrupt);
  }

  private static boolean isPresent(String className) {
    try {
      Class.forName(className);
      return true;
    } catch (ClassNotFoundException | LinkageError absent) {
      return false;
    }
  }
}
