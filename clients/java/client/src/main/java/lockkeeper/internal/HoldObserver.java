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
  /** A transaction that may write. It is the same object for as long as it is open. */
  interface Transaction {
    /** Runs the check before the commit, which an error prevents, and the release at the end. */
    void keep(Runnable check, Runnable release);

    /**
     * Tells the listener once whether the writes until now are certainly committed. A rollback to
     * an earlier savepoint does so at once.
     */
    void onOutcome(Consumer<Boolean> listener);

    /** Returns false if only the end can be seen, so that no commit is ever certain. */
    default boolean tellsOutcome() {
      return true;
    }
  }

  /** Returns a new observer, which does nothing unless that module is present. */
  static HoldObserver load() {
    return ServiceLoader.load(HoldObserver.class, HoldObserver.class.getClassLoader())
        .findFirst()
        .orElseGet(() -> new HoldObserver() {});
  }

  /** Returns the transactions that will commit what this thread writes now. */
  default List<Transaction> transactions() {
    return List.of();
  }

  /** Throws if one of them may not see what an earlier holder of these names has committed. */
  default void requireNoSnapshot(List<String> names) {}

  /** Returns a connection of the pool that this thread keeps outside a transaction, or null. */
  default Connection idleConnection(DataSource source) {
    return null;
  }

  /** A wait of this thread has ended with an exception that does not cause a rollback by itself. */
  default void onInterrupted(InterruptedException interrupt) {}

  /**
   * Returns a function that a long wait calls now and then. That returns true if the holder may be
   * waiting for a row of this thread. It is null if no transaction of the thread can have one.
   */
  default BooleanSupplier watchRows() {
    return null;
  }

  /** This thread is about to get a lock. If this throws, the lock is released instead. */
  default void onAcquired(Held lock) {}

  /** This thread is about to release a lock. This must not throw. */
  default void onReleasing() {}
}
