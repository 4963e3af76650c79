package lockkeeper;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.lang.ref.WeakReference;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import lockkeeper.internal.Reports;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.AcquireResponse;
import lockkeeper.v1.ClaimMode;
import lockkeeper.v1.FinishRequest;
import lockkeeper.v1.NumberedReply;
import lockkeeper.v1.NumberedRequest;
import lockkeeper.v1.ReleaseRequest;

/**
 * One grant of a claim, which the session keeps even if the program drops its {@link Held}. Its
 * users are handles and transactions, and it is released when the last one leaves. The session's
 * monitor guards the non-volatile fields.
 */
final class Grant {
  static final String CLOSED = "its keeper was closed";

  final Session session;
  final AcquireRequest request;
  final AcquireResponse response;
  final long grantedMs = BootClock.nowMs();
  final Listeners lost;
  final Listeners unsure;
  final Listeners releaseRequested;

  /** The previous grant with the same token, if the claim was reentered, or else null. */
  Grant older;

  /**
   * The users with running work, each with its thread or null. A closed keeper renews while there
   * are any.
   */
  final Map<Object, Thread> work = new HashMap<>();

  /** The shortest maximum hold among the open handles, or 0. */
  long maxHoldMs;

  /** The maximum holds of the open handles. It is created lazily, and is null until then. */
  List<Long> maxHoldsMs;

  /** The longest lock delay and cooldown that any grant of the claim has set. */
  long lockDelayMs;

  long cooldownMs;

  /** If not negative, closing the keeper releases this grant with this cooldown. */
  long cooldownAtCloseMs = -1;

  long progressMs = grantedMs;
  CompletableFuture<NumberedReply> released;

  /** Null until the keeper is closed during the hold. Completes when the hold ends. */
  volatile CompletableFuture<Void> stopped;

  volatile String releaseNote;
  volatile boolean isLost;

  /** The earliest time at which any grant of the claim reaches its maximum hold. */
  volatile long deadlineMs = Waits.FOREVER_MS;

  volatile boolean hasExceededMaxHold;

  /** Why the claim was lost or stopped by a close, or null. */
  volatile String revocation;

  /** True once the work has ended and its outcome is being recorded. */
  volatile boolean isRecording;

  /** The thread to unpark when the grant is revoked. */
  volatile Thread supervisor;

  private volatile boolean hasEnded;
  private int users = 1;
  private boolean isWorkWatched;
  private boolean hasBegun;

  /**
   * The handle. Weak references are costly, so checkDropped creates one only for a grant that
   * lasts.
   */
  private Held handle;

  private WeakReference<Held> weakHandle;

  Grant(Session session, AcquireRequest request, AcquireResponse response, long maxHoldMs) {
    this.session = session;
    this.request = request;
    this.response = response;
    this.maxHoldMs = maxHoldMs;
    lockDelayMs = request.getLockDelayMs();
    lost = new Listeners(session.threads);
    unsure = new Listeners(session.threads);
    releaseRequested = new Listeners(session.threads);
  }

  Held newHandle(LocalOptions options) {
    handle = new Held(List.of(this), request, token(), options);
    return handle;
  }

  long token() {
    return response.getToken();
  }

  String quotedNames() {
    return String.join(", ", request.getNamesList().stream().map(Json::quote).toList());
  }

  boolean isHeld() {
    if (session.isOver() || hasEnded) return false;
    if (deadlineMs != Waits.FOREVER_MS && BootClock.nowMs() >= deadlineMs)
      session.maxHolds.expireIfDue(this);
    return !hasEnded;
  }

  boolean isRevoked() {
    synchronized (session) {
      return isHeld() ? stopped != null : revocation != null || !hasEnded;
    }
  }

  /** For a grant that is no longer held, returns true unless it was released. */
  boolean wasLost() {
    return isLost || !hasEnded;
  }

  void addUser() {
    users++;
  }

  int users() {
    return users;
  }

  void addWork(Object user, Thread thread) {
    work.put(user, thread);
    hasBegun = true;
  }

  /**
   * Removes a user, and releases the claim after the last one. The cooldown starts at the release.
   */
  void leave(Object user, long wantedCooldownMs) {
    work.remove(user);
    if (user instanceof Held) {
      handle = null;
      weakHandle = null;
    }
    cooldownMs = Math.max(cooldownMs, wantedCooldownMs);
    if (--users == 0) {
      var _ = release(0);
    } else if (user instanceof Held left && isHeld()) {
      session.maxHolds.end(this, left.options.maxHoldMs());
    }
  }

  /** Tells the holder that its keeper is closed, and keeps the claim. */
  void stop() {
    stopped = new CompletableFuture<>();
    revocation = CLOSED;
    LockSupport.unpark(supervisor);
    lost.fire();
  }

  /**
   * True for a claim of once or a schedule whose work has not begun. A plain release would make its
   * outcome unknown.
   */
  boolean isUnusedKey() {
    return request.hasRun() && !hasBegun;
  }

  /**
   * Ends the grant locally. Returns false if it had already ended; otherwise the caller must free
   * the claim.
   */
  boolean end() {
    synchronized (session) {
      if (!isHeld()) return false;
      hasEnded = true;
      session.grants.forget(this);
      return true;
    }
  }

  CompletableFuture<NumberedReply> release(long cooldownMs) {
    synchronized (session) {
      try {
        if (isUnusedKey() && end()) released = withdraw();
        if (isHeld()) return sendRelease(ReleaseRequest.newBuilder().setCooldownMs(cooldownMs));
      } catch (Error error) {
        // End the session, or the claim would never be released.
        throw session.fail(error);
      }
      return releaseReply();
    }
  }

  CompletableFuture<NumberedReply> releaseReply() {
    return released != null ? released : CompletableFuture.completedFuture(null);
  }

  private CompletableFuture<NumberedReply> withdraw() {
    var finish = FinishRequest.newBuilder().setKey(request.getNames(0)).setRun(request.getRun());
    return session.submit(NumberedRequest.newBuilder().setFinish(finish.setNotDone(true)));
  }

  /**
   * Fails with {@code LOCK_LOST} if the grant has ended, or the cluster no longer has the claim.
   */
  CompletableFuture<NumberedReply> sendRelease(ReleaseRequest.Builder release) {
    synchronized (session) {
      if (!isHeld()) return CompletableFuture.failedFuture(error(Outcome.NOT_DONE));
      try {
        hasEnded = true;
        boolean mayFallBack = release.getCooldownMs() == 0 && cooldownMs > 0;
        // Send the longest cooldown, because the cluster heeds only that of the last release.
        release.setCooldownMs(Math.max(release.getCooldownMs(), cooldownMs));
        cooldownMs = release.getCooldownMs();
        session.grants.forget(this);
        released =
            submit(release).whenComplete((reply, failure) -> onReleased(mayFallBack, failure));
        return released;
      } catch (Error error) {
        throw session.fail(error);
      }
    }
  }

  CompletableFuture<NumberedReply> submit(ReleaseRequest.Builder release) {
    return session.submit(NumberedRequest.newBuilder().setRelease(release.setToken(token())));
  }

  void lose(String reason) {
    isLost = true;
    revoke(reason);
  }

  /**
   * Ends the grant and notifies its holder. The grant is forgotten last, so that this can be
   * retried on a full heap.
   */
  void revoke(String reason) {
    if (revocation == null || (stopped != null && !hasEnded)) revocation = reason;
    hasEnded = true;
    LockSupport.unpark(supervisor);
    lost.fire();
    if (!work.isEmpty() && !isWorkWatched) watchWork();
    session.grants.forget(this);
  }

  /** Returns true, once, when the handle has been garbage collected without a release. */
  boolean checkDropped() {
    if (request.getMode() == ClaimMode.CLAIM_MODE_MEMBER || !work.isEmpty()) return false;
    if (handle != null) weakHandle = new WeakReference<>(handle);
    handle = null;
    if (weakHandle == null || !weakHandle.refersTo(null)) return false;
    weakHandle = null;
    return true;
  }

  LockkeeperException error(Outcome outcome) {
    var message =
        this + " is no longer held: " + (revocation == null ? "it was released" : revocation);
    return new LockkeeperException(ErrorCode.LOCK_LOST, outcome, message, null)
        .withMaxHoldExceeded(hasExceededMaxHold);
  }

  @Override
  public String toString() {
    return String.join(", ", request.getNamesList()) + " with token " + token();
  }

  private void onReleased(boolean mayFallBack, Throwable failure) {
    if (!(failure instanceof LockkeeperException refusal)) return;
    try {
      if (refusal.code() == ErrorCode.LOCK_LOST) {
        lose(refusal.getMessage());
      } else if (mayFallBack) {
        // The cluster refused the cooldown, so release without it rather than leak the claim.
        released = submit(ReleaseRequest.newBuilder());
      }
    } catch (Error error) {
      throw session.fail(error);
    }
  }

  private void watchWork() {
    long revokedMs = BootClock.nowMs();
    CompletableFuture.delayedExecutor(
            session.settings.ttlMs(), MILLISECONDS, session.threads.reporter)
        .execute(
            () -> {
              synchronized (session) {
                if (work.isEmpty() || isRecording) return;
              }
              Reports.warn(
                  "the work for %s still runs %s after it was lost: %s"
                      .formatted(
                          quotedNames(),
                          Reports.duration(BootClock.nowMs() - revokedMs),
                          revocation));
            });
    isWorkWatched = true;
  }
}
