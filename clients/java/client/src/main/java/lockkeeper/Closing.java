package lockkeeper;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import lockkeeper.internal.Reports;
import lockkeeper.v1.ClaimMode;
import lockkeeper.v1.CloseSessionRequest;
import lockkeeper.v1.NumberedReply;
import lockkeeper.v1.NumberedRequest;

/**
 * Ends the session of a closed keeper without freeing names that the program still holds. Guarded
 * by the session's monitor.
 */
final class Closing {
  /** How long a close waits for the notified holders to release. */
  private static final long WAIT_MS = 2_000;

  /** How long a closed keeper keeps renewing an unreleased handle that has no running work. */
  private static final long RENEWS_MS = 300_000;

  private static final int REPORTED_MAX = 20;

  private final Session session;
  private long renewsUntilMs = Waits.FOREVER_MS;
  private CompletableFuture<NumberedReply> closeReply;

  Closing(Session session) {
    this.session = session;
  }

  boolean hasBegun() {
    return renewsUntilMs != Waits.FOREVER_MS;
  }

  /** Returns false if a name is still held. The session then ends after the last release. */
  boolean close(boolean freesAll) {
    List<Grant> awaited;
    synchronized (session) {
      var kept = hasBegun() ? List.<Grant>of() : stopAll();
      if (freesAll) session.grants.all().forEach(grant -> grant.revoke(Grant.CLOSED));
      awaited =
          kept.stream().filter(grant -> !grant.work.containsValue(Thread.currentThread())).toList();
    }
    Waits.isDoneDespiteInterrupts(
        CompletableFuture.allOf(
            awaited.stream().map(grant -> grant.stopped).toArray(CompletableFuture<?>[]::new)),
        WAIT_MS);
    reportUnreleased(awaited);
    return endIfUnused();
  }

  /**
   * Lets the session expire after RENEWS_MS. It releases nothing, as a holder may still be active.
   */
  void giveUpIfDue(long nowMs) {
    if (nowMs < renewsUntilMs || session.requests.size() > 0) return;
    if (session.grants.all().stream().allMatch(grant -> grant.work.isEmpty()))
      session.end(LockkeeperException.closed());
  }

  /** Ends all waits, and notifies all holders. Returns the grants that are still held. */
  private List<Grant> stopAll() {
    renewsUntilMs = BootClock.nowMs() + RENEWS_MS;
    if (!session.isOver()) {
      session.requests.cancelAcquires(LockkeeperException.closed());
      session.maxHolds.expireDue(BootClock.nowMs());
    }
    for (var grant : session.grants.all()) {
      grant.cooldownMs = Math.max(grant.cooldownMs, grant.cooldownAtCloseMs);
      if (endsAtClose(grant)) {
        var _ = grant.release(0);
        grant.revoke(Grant.CLOSED);
      } else {
        grant.stop();
        var _ = grant.stopped.thenRunAsync(this::endIfUnused, session.threads.closer);
      }
    }
    return session.grants.all();
  }

  /**
   * True if the grant has no running work, and is a membership, an unused key, or marked by
   * coolDownAtClose.
   */
  private static boolean endsAtClose(Grant grant) {
    return grant.work.isEmpty()
        && (grant.request.getMode() == ClaimMode.CLAIM_MODE_MEMBER
            || grant.isUnusedKey()
            || grant.cooldownAtCloseMs >= 0);
  }

  /** Logs in the calling thread, because the process may exit right after the close. */
  private void reportUnreleased(List<Grant> awaited) {
    List<Grant> left;
    synchronized (session) {
      left = awaited.stream().filter(grant -> grant.isHeld() && grant.work.isEmpty()).toList();
    }
    if (left.isEmpty()) return;
    var names = left.stream().limit(REPORTED_MAX).map(Grant::quotedNames).toList();
    var more = left.size() > REPORTED_MAX ? " and " + (left.size() - REPORTED_MAX) + " more" : "";
    Reports.warn(
        ("the keeper was closed before the release of %s%s; it renews each for up to %s while this"
                + " process runs, and then lets it expire; release every handle before the close")
            .formatted(String.join(", ", names), more, Reports.duration(RENEWS_MS)));
  }

  /**
   * Ends the session and returns true if it has no grants. If pending releases get no reply, the
   * session is left to expire, because closing it would drop their results and cooldowns.
   */
  private boolean endIfUnused() {
    boolean isUnused;
    CompletableFuture<Void> released;
    synchronized (session) {
      isUnused = session.grants.isEmpty();
      released =
          CompletableFuture.allOf(session.requests.allAnswered(), session.maxHolds.allReleased());
    }
    long limitMs = session.settings.connectTimeoutMs();
    boolean isReleased = session.isOpen() && Waits.isDoneDespiteInterrupts(released, limitMs);
    if (!isUnused) return false;
    if (isReleased) Waits.isDoneDespiteInterrupts(sendClose(), limitMs);
    session.end(LockkeeperException.closed());
    return true;
  }

  private CompletableFuture<NumberedReply> sendClose() {
    var request =
        NumberedRequest.newBuilder().setCloseSession(CloseSessionRequest.getDefaultInstance());
    synchronized (session) {
      if (closeReply == null) closeReply = session.submit(request);
      return closeReply;
    }
  }
}
