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
 * One hold of a claim, which the session keeps even if the program drops its {@link Held}. It is
 * released when its last user leaves, which is a handle or a transaction. The session's monitor
 * guards the fields that are not volatile.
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

  /** A reentrant claim has several grants with one token. This is the one before, or null. */
  Grant older;

  /**
   * This has the users that are work, for which a closed keeper renews without a limit. Each has
   * the thread that runs it, or null.
   */
  final Map<Object, Thread> work = new HashMap<>();

  /** This is the shortest of the maximum holds of its open handles, or 0. */
  long maxHoldMs;

  /** This has those maximum holds. It is null until they change. */
  List<Long> maxHoldsMs;

  /** These two count for the whole claim, also if only another of its grants has given them. */
  long lockDelayMs;

  long cooldownMs;

  /** It is negative unless the program wants the close to release this. */
  long cooldownAtCloseMs = -1;

  long progressMs = grantedMs;
  CompletableFuture<NumberedReply> released;

  /** It is set when the keeper is closed during the hold, and completes when the hold ends. */
  volatile CompletableFuture<Void> stopped;

  volatile String releaseNote;
  volatile boolean isLost;

  /** This is the first time at which any grant of the claim reaches its maximum hold. */
  volatile long deadlineMs = Waits.FOREVER_MS;

  volatile boolean hasExceededMaxHold;

  /** This is the reason if the claim has ended without a release: by a loss, or with its keeper. */
  volatile String revocation;

  /** The work of {@link Once} has ended, and its result is being stored. */
  volatile boolean isRecording;

  /** This thread is unparked at a revocation. */
  volatile Thread supervisor;

  private volatile boolean hasEnded;
  private int users = 1;
  private boolean isWorkWatched;
  private boolean hasBegun;

  /** A weak reference has a cost, so it replaces the strong one only after a while. */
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

  /** Reads the clock, and takes the monitor only if a time is up. */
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

  /** While the heap is full, a session may be over before it has ended its grants. */
  boolean wasLost() {
    return isLost || !hasEnded;
  }

  void addUser() {
    users++;
  }

  int users() {
    return users;
  }

  /** The thread may be null. */
  void addWork(Object user, Thread thread) {
    work.put(user, thread);
    hasBegun = true;
  }

  /** Releases the claim unless it is still needed. A cooldown starts with the release. */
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

  /** A release or the end of its session would make such a key unknown. */
  boolean isUnusedKey() {
    return request.hasRun() && !hasBegun;
  }

  /** Returns false if the handle has ended before. Otherwise the caller must free the claim. */
  boolean end() {
    synchronized (session) {
      if (!isHeld()) return false;
      hasEnded = true;
      session.grants.forget(this);
      return true;
    }
  }

  /** Returns the reply to the release, which may have been sent before. */
  CompletableFuture<NumberedReply> release(long cooldownMs) {
    synchronized (session) {
      try {
        if (isUnusedKey() && end()) released = withdraw();
        if (isHeld()) return sendRelease(ReleaseRequest.newBuilder().setCooldownMs(cooldownMs));
      } catch (Error error) {
        // Nobody would release the claim.
        throw session.fail(error);
      }
      return releaseReply();
    }
  }

  /** It is complete if no release was sent. */
  CompletableFuture<NumberedReply> releaseReply() {
    return released != null ? released : CompletableFuture.completedFuture(null);
  }

  private CompletableFuture<NumberedReply> withdraw() {
    var finish = FinishRequest.newBuilder().setKey(request.getNames(0)).setRun(request.getRun());
    return session.submit(NumberedRequest.newBuilder().setFinish(finish.setNotDone(true)));
  }

  /**
   * Fails with {@code LOCK_LOST} if the handle has ended, or the cluster no longer has the claim.
   */
  CompletableFuture<NumberedReply> sendRelease(ReleaseRequest.Builder release) {
    synchronized (session) {
      if (!isHeld()) return CompletableFuture.failedFuture(error(Outcome.NOT_DONE));
      try {
        hasEnded = true;
        boolean mayFallBack = release.getCooldownMs() == 0 && cooldownMs > 0;
        // The cluster ignores the cooldown of each release but the last.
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

  /** Forgets the grant last, so that the session can call this again after a lack of memory. */
  void revoke(String reason) {
    if (revocation == null || (stopped != null && !hasEnded)) revocation = reason;
    hasEnded = true;
    LockSupport.unpark(supervisor);
    lost.fire();
    if (!work.isEmpty() && !isWorkWatched) watchWork();
    session.grants.forget(this);
  }

  /** Returns true once, after the garbage collector has found that nobody can release this. */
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
        // The cluster has refused what the release carries, and the claim must not stay without a
        // handle.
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
