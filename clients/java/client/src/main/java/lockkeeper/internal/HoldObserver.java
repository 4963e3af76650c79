package lockkeeper.internal;

import java.util.ServiceLoader;
import java.util.function.BooleanSupplier;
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

    /** Throws if the transaction cannot see what an earlier holder of this lock has committed. */
    void requireNoSnapshot(Held lock);
  }

  /** Returns a new observer, which does nothing unless that module is present. */
  static HoldObserver load() {
    return ServiceLoader.load(HoldObserver.class, HoldObserver.class.getClassLoader())
        .findFirst()
        .orElseGet(() -> new HoldObserver() {});
  }

  /** Returns the transaction of this thread, or null. */
  default Transaction transaction() {
    return null;
  }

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
