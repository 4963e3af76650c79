package lockkeeper.internal;

import java.util.ServiceLoader;
import lockkeeper.Held;
import lockkeeper.Keeper;

/**
 * Lets the Spring module compare the holds of one keeper with the transactions of a thread. Its
 * methods run in the application's thread, and must neither block nor throw.
 */
public interface HoldObserver {
  /** Returns a new observer, which does nothing unless that module is present. */
  static HoldObserver load() {
    return ServiceLoader.load(HoldObserver.class, HoldObserver.class.getClassLoader())
        .findFirst()
        .orElseGet(() -> new HoldObserver() {});
  }

  static HoldObserver of(Keeper keeper) {
    return Access.get().observerOf(keeper);
  }

  /** This thread has waited for the first handle of a token, and is about to get it. */
  default void onAcquired(Held lock) {}

  /** This thread is about to release the last handle of a token. */
  default void onReleasing(Held lock) {}
}
