package lockkeeper.internal;

import lockkeeper.Held;
import lockkeeper.Keeper;

/** Gives the other packages of the library what must not become a part of the public API. */
public abstract class Access {
  private static volatile Access instance;

  /** The class {@link Keeper} calls this, so it precedes every keeper and every real handle. */
  public static void set(Access access) {
    instance = access;
  }

  static Access get() {
    return instance;
  }

  /** Returns null for a mock. */
  protected abstract Hold holdOf(Held handle);

  /** Returns null for a mock. */
  protected abstract HoldObserver observerOf(Keeper keeper);
}
