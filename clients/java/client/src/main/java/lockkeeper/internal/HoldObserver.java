package lockkeeper.internal;

import java.sql.Connection;
import java.util.List;
import java.util.ServiceLoader;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import javax.sql.DataSource;
import lockkeeper.Held;

/**
 * Lets the Spring module relate the locks of a keeper to the transactions and entities of a thread.
 * Its methods run in the application's thread.
 */
public interface HoldObserver {
  /** A transaction that may write. The same object represents it for as long as it is open. */
  interface Transaction {
    /**
     * Registers {@code check}, which can veto the commit by throwing, and {@code release}, which
     * runs at the end.
     */
    void keep(Runnable check, Runnable release);

    /**
     * Tells the listener once whether the writes so far were certainly committed. A rollback to a
     * savepoint from before this call reports false at once.
     */
    void onOutcome(Consumer<Boolean> listener);

    /** Returns false if a commit cannot be told from a rollback. */
    default boolean tellsOutcome() {
      return true;
    }
  }

  /** Returns a new observer, which does nothing unless the Spring module is present. */
  static HoldObserver load() {
    return ServiceLoader.load(HoldObserver.class, HoldObserver.class.getClassLoader())
        .findFirst()
        .orElseGet(() -> new HoldObserver() {});
  }

  /** Returns the transactions that will commit what this thread writes now. */
  default List<Transaction> transactions() {
    return List.of();
  }

  /** Throws if a current transaction may miss what an earlier holder of these names committed. */
  default void requireNoSnapshot(List<String> names) {}

  /** Returns a connection of the pool that this thread keeps outside a transaction, or null. */
  default Connection idleConnection(DataSource source) {
    return null;
  }

  /**
   * Prevents the transaction's commit after an interrupted wait, as Spring does not roll back for
   * InterruptedException.
   */
  default void onInterrupted(InterruptedException interrupt) {}

  /**
   * Returns a check, polled during a long wait, of whether the lock's holder may be waiting for a
   * row that this thread has locked. Returns null if the thread can have locked no rows.
   */
  default BooleanSupplier watchRows() {
    return null;
  }

  /** Runs before this thread receives a lock. If it throws, the lock is released. */
  default void onAcquired(Held lock) {}

  /** Runs before this thread releases a lock. It must not throw. */
  default void onReleasing() {}
}
