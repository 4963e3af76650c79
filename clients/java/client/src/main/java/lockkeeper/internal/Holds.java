package lockkeeper.internal;

import lockkeeper.Claim;
import lockkeeper.Held;
import lockkeeper.Keeper;

/**
 * Gives the other packages of the library what must not become a part of the public API. Each
 * method also accepts the mocks of an application's test.
 */
public abstract class Holds {
  private static volatile Holds client;

  /** The class {@code Keeper} calls this, so it precedes every keeper and every real handle. */
  public static void set(Holds holds) {
    client = holds;
  }

  /**
   * Returns true while the keeper has the claim of this handle. That may be for a transaction, for
   * another handle of a reentrant claim, or for a holder that outlasts the close of the keeper.
   */
  public static boolean isClaimed(Held handle) {
    return client == null ? handle.isHeld() : client.hasClaim(handle);
  }

  /**
   * Declares that this thread works under the handle until that is released, so that a closed
   * keeper renews it without a limit. If it is too late for that, this releases it, and throws.
   */
  public static void beginWork(Held handle) {
    if (client != null) client.addWork(handle);
  }

  /** Returns a claim that no transaction keeps, and of which the observer does not learn. */
  public static Claim unobserved(Claim claim) {
    return client == null ? claim : client.hide(claim);
  }

  /** Returns a claim whose interrupted wait leaves the transaction of its thread as it is. */
  public static Claim sparingTransaction(Claim claim) {
    return client == null ? claim : client.spare(claim);
  }

  /** Closes a keeper at the end of a test, and frees all its names at once. */
  public static void tearDown(Keeper keeper) {
    client.closeAndFree(keeper);
  }

  protected abstract void closeAndFree(Keeper keeper);

  protected abstract boolean hasClaim(Held handle);

  protected abstract void addWork(Held handle);

  protected abstract Claim hide(Claim claim);

  protected abstract Claim spare(Claim claim);
}
