package lockkeeper;

/**
 * Gives the library's other packages access to package-private state. This class is not part of the
 * API, and any release may change it. Each method also accepts the mocks of an application's test,
 * whose fields are null.
 *
 * @hidden
 */
@SuppressWarnings("InvalidBlockTag") // Javadoc allows the tag on a class.
public final class Internals {
  private Internals() {}

  /**
   * Returns true while the keeper still has this handle's claim. A claim can outlive its handle:
   * for a transaction, for another reentrant handle, or for work that outlasts the keeper's close.
   */
  public static boolean isClaimed(Held handle) {
    if (handle.grant == null) return handle.isHeld();
    var session = handle.grant.session;
    synchronized (session) {
      return handle.grants.stream()
          .allMatch(
              each -> session.grants.withToken(each.token()).stream().anyMatch(Grant::isHeld));
    }
  }

  /**
   * Declares that this thread works under the handle until its release, so that a closed keeper
   * keeps renewing it. If the handle is no longer held, releases it and throws.
   */
  public static void beginWork(Held handle) {
    if (handle.grant == null || handle.beginWork(Thread.currentThread())) return;
    var error = handle.error(Outcome.NOT_DONE);
    handle.abandon();
    throw error;
  }

  /** Returns a claim that no transaction keeps, and that is not reported to the hold observer. */
  public static Claim unobserved(Claim claim) {
    return claim.unobserved();
  }

  /** Returns a claim whose wait can be interrupted without failing the thread's transaction. */
  public static Claim sparingTransaction(Claim claim) {
    return claim.sparingTransaction();
  }

  /** Closes a keeper at the end of a test, and frees all its names at once. */
  public static void tearDown(Keeper keeper) {
    keeper.close(true);
  }
}
