package lockkeeper.spring.internal;

import java.util.function.BooleanSupplier;
import lockkeeper.Held;
import lockkeeper.internal.HoldObserver;

/**
 * Shows a keeper the transactions and entities of the calling thread. It is also loaded in programs
 * without Spring.
 */
public final class TransactionObserver implements HoldObserver {
  static final boolean HAS_TRANSACTIONS =
      isPresent("org.springframework.transaction.support.TransactionSynchronizationManager");
  static final boolean HAS_JDBC = isPresent("org.springframework.jdbc.datasource.ConnectionHolder");
  static final boolean HAS_HIBERNATE =
      isPresent("org.springframework.orm.jpa.EntityManagerHolder")
          && isPresent("org.hibernate.Session");

  /** Returns the transaction of this thread if that keeps locks, or else null. */
  public static Transaction current() {
    return HAS_TRANSACTIONS ? OpenTransaction.current() : null;
  }

  /** Throws if that would undo a change of the application. */
  public static void refreshEntities(Held lock) {
    if (HAS_HIBERNATE) Entities.refresh(lock);
  }

  @Override
  public Transaction transaction() {
    return current();
  }

  @Override
  public BooleanSupplier watchRows() {
    if (current() != null)
      return HAS_JDBC ? Database.watchRows(ManagedConnections.all()) : () -> true;
    if (!HAS_TRANSACTIONS || !HAS_JDBC) return null;
    var suspended = Suspension.connections();
    return suspended.isEmpty() ? null : Database.watchRows(suspended);
  }

  @Override
  public void onAcquired(Held lock) {
    refreshEntities(lock);
  }

  @Override
  public void onReleasing() {
    if (HAS_HIBERNATE) Entities.refreshSaved();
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
