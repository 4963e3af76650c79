package lockkeeper;

import lockkeeper.internal.Access;
import lockkeeper.internal.Hold;
import lockkeeper.internal.HoldObserver;
import lockkeeper.v1.ClaimMode;

/** Notifies the observer of a keeper when the application begins and ends a hold. */
final class Holds extends Access {
  static Hold create(Session session, long token) {
    return new Hold(session.observer, () -> countHandles(session, token) > 0);
  }

  /** Returns the handle, which is null if the claim was not granted. */
  static Held onAcquired(Held held) {
    if (!beginsHold(held)) return held;
    try {
      held.grant.hold.observe(Thread.currentThread());
      held.grant.hold.observer().onAcquired(held);
      return held;
    } catch (Error error) {
      // Nobody would release the claim.
      throw held.grant.session.fail(error);
    }
  }

  /** Is like {@link #onAcquired}, in a thread that is not the application's. */
  static Held onAcquiredAsync(Held held) {
    if (beginsHold(held)) held.grant.hold.observe(null);
    return held;
  }

  static void onReleasing(Held held) {
    var grant = held.grant;
    try {
      if (grant.hold.isObserved()
          && held.isHeld()
          && countHandles(grant.session, held.token()) == 1)
        grant.hold.observer().onReleasing(held);
    } catch (Error error) {
      throw grant.session.fail(error);
    }
  }

  private static boolean beginsHold(Held held) {
    return held != null
        && !held.grant.hold.isObserved()
        && held.grant.request.getMode() != ClaimMode.CLAIM_MODE_MEMBER;
  }

  private static int countHandles(Session session, long token) {
    synchronized (session) {
      int count = 0;
      for (var grant : session.grants.withToken(token)) {
        if (grant.isHeld()) count++;
      }
      return count;
    }
  }

  @Override
  protected Hold holdOf(Held handle) {
    return handle.grant == null ? null : handle.grant.hold;
  }

  @Override
  protected HoldObserver observerOf(Keeper keeper) {
    return keeper.observer;
  }
}
