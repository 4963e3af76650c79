package lockkeeper;

import lockkeeper.internal.Holds;

/** Implements {@link Holds} with the state of the handles. That of a mock is null. */
final class HoldsOfClient extends Holds {
  @Override
  protected boolean hasClaim(Held handle) {
    if (handle.grant == null) return handle.isHeld();
    var session = handle.grant.session;
    synchronized (session) {
      return handle.grants.stream()
          .allMatch(
              each -> session.grants.withToken(each.token()).stream().anyMatch(Grant::isHeld));
    }
  }

  @Override
  protected void addWork(Held handle) {
    if (handle.grant == null || handle.beginWork(Thread.currentThread())) return;
    var error = handle.error(Outcome.NOT_DONE);
    handle.abandon();
    throw error;
  }

  @Override
  protected void closeAndFree(Keeper keeper) {
    keeper.close(true);
  }

  @Override
  protected Claim hide(Claim claim) {
    return claim.unobserved();
  }

  @Override
  protected Claim spare(Claim claim) {
    return claim.sparingTransaction();
  }
}
