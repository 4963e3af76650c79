package lockkeeper;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.AcquireResponse;
import lockkeeper.v1.ClaimMode;
import lockkeeper.v1.NumberedReply;
import lockkeeper.v1.NumberedRequest;
import lockkeeper.v1.ReleaseRequest;

/**
 * A lock, some permits, a leadership or a membership. The handle owns it, and not a thread: any
 * thread may use and release it, and acquiring the same lock again waits. Each listener runs at
 * most once, in a thread of its own.
 */
public final class Held implements AutoCloseable {
  /** Says whether a handle still protects its names. */
  public enum State {
    /** Nobody else can be granted the names, except by force. */
    HELD,
    /** The names are still held, but renewals are late. */
    UNSURE,
    /** Another client may hold the names. */
    LOST,
    /** This program has released the names, or closed its keeper. */
    RELEASED
  }

  final CompletableFuture<Void> unsure = new CompletableFuture<>();
  final CompletableFuture<String> releaseRequested = new CompletableFuture<>();

  /** It completes if the claim ends without a release: by a loss, or with its keeper. */
  final CompletableFuture<String> revoked = new CompletableFuture<>();

  private final Session session;
  private final AcquireRequest request;
  private final AcquireResponse grant;
  private CompletableFuture<NumberedReply> released;
  private volatile boolean hasEnded;
  private boolean isLost;
  private long cooldownAtCloseMs;
  private volatile boolean isEndReported;

  Held(Session session, AcquireRequest request, AcquireResponse grant) {
    this.session = session;
    this.request = request;
    this.grant = grant;
  }

  /** Returns the fencing token, which is greater than all that the cluster has granted before. */
  public long token() {
    return grant.getToken();
  }

  /** Returns the names that were granted. */
  public List<String> names() {
    return request.getNamesList();
  }

  /**
   * Returns the numbers of the permits, from 0. The list is empty unless this is a claim on a
   * semaphore.
   */
  public List<Integer> permitNumbers() {
    return grant.getPermitNumbersList();
  }

  /** Returns true for a shared lock and a membership, whose tokens cannot fence writes. */
  public boolean isShared() {
    return request.getMode() == ClaimMode.CLAIM_MODE_SHARED
        || request.getMode() == ClaimMode.CLAIM_MODE_MEMBER;
  }

  /** Returns the state. It reads the clock, so it is right even just after a long pause. */
  public State state() {
    synchronized (session) {
      if (session.isOver() || hasEnded) return isLost ? State.LOST : State.RELEASED;
      return session.isUnsure() ? State.UNSURE : State.HELD;
    }
  }

  /** Returns true if the state is {@code HELD} or {@code UNSURE}. */
  public boolean isHeld() {
    // This takes no monitor, and a listener of the loss may run before the handle has ended.
    return !session.isOver() && !hasEnded && !revoked.isDone();
  }

  /**
   * Throws {@link ErrorCode#LOCK_LOST} unless the names are held. Its outcome is that of the step
   * that it prevents.
   */
  public void assertHeld() {
    if (!isHeld()) throw error(Outcome.NOT_DONE);
  }

  /** Calls the listener when the names are lost, or the keeper is closed while they are held. */
  public void onLost(Consumer<LockkeeperException> listener) {
    Arguments.present("the listener", listener);
    listen(revoked, reason -> listener.accept(error(Outcome.UNKNOWN)));
  }

  /**
   * Calls the listener when renewals are late for the first time. About a quarter of the TTL is
   * left then.
   */
  public void onUnsure(Runnable listener) {
    Arguments.present("the listener", listener);
    listen(unsure, nothing -> listener.run());
  }

  /** Calls the listener with the note of somebody who asks this holder to release. */
  public void onReleaseRequested(Consumer<String> listener) {
    listen(releaseRequested, Arguments.present("the listener", listener));
  }

  /**
   * Releases the names, and returns {@code LOST} if they were lost before, or else {@code
   * RELEASED}. It waits for the reply for at most one TTL, also in an interrupted thread. The
   * keeper goes on with the release after that.
   */
  public State release() {
    isEndReported = true;
    return releaseWithCooldown(0);
  }

  /**
   * Is like {@link #release()}, and keeps everybody out for this long. If the cluster does not
   * confirm that, this still releases, and throws. A holder that is lost can start no cooldown, and
   * needs a lock delay.
   */
  public State release(Duration cooldown) {
    long cooldownMs = cooldownMs(cooldown);
    if (cooldownMs == 0 || !isHeld()) return release();
    CompletableFuture<NumberedReply> reply;
    synchronized (session) {
      reply = sendRelease(ReleaseRequest.newBuilder().setCooldownMs(cooldownMs));
      released = reply.exceptionallyCompose(refusal -> submit(ReleaseRequest.newBuilder()));
    }
    if (release() == State.LOST) return State.LOST;
    var cause =
        reply
            .handle(
                (answer, failure) ->
                    failure instanceof CompletionException ? failure.getCause() : failure)
            .getNow(LockkeeperException.unavailable("no reply within the TTL"));
    if (!(cause instanceof LockkeeperException failure)) return State.RELEASED;
    var message = this + " is released, but may have no cooldown: " + failure.getMessage();
    throw new LockkeeperException(failure.code(), Outcome.UNKNOWN, message, failure);
  }

  /**
   * Keeps everybody out for this long if the keeper is closed while the names are held, which
   * starts no lock delay. Throws {@link ErrorCode#LOCK_LOST} if it is too late for that.
   */
  public void coolDownAtClose(Duration cooldown) {
    synchronized (session) {
      assertHeld();
      cooldownAtCloseMs = cooldownMs(cooldown);
    }
  }

  /**
   * Releases the names. Throws {@link ErrorCode#LOCK_LOST} if they had ended before, unless {@link
   * #release} was called.
   */
  @Override
  public void close() {
    if (isEndReported) return;
    release();
    if (revoked.isDone()) throw error(Outcome.UNKNOWN);
  }

  @Override
  public String toString() {
    return String.join(", ", names()) + " with token " + token();
  }

  boolean isRevoked() {
    synchronized (session) {
      return !isHeld() && revoked.isDone();
    }
  }

  State releaseWithCooldown(long cooldownMs) {
    CompletableFuture<NumberedReply> reply;
    synchronized (session) {
      reply =
          released != null
              ? released
              : sendRelease(ReleaseRequest.newBuilder().setCooldownMs(cooldownMs));
    }
    Waits.isDoneDespiteInterrupts(session.wakeups.of(reply), session.settings.ttlMs());
    return state();
  }

  /**
   * Fails with {@code LOCK_LOST} if the handle has ended, or the cluster no longer has the claim.
   */
  CompletableFuture<NumberedReply> sendRelease(ReleaseRequest.Builder release) {
    synchronized (session) {
      if (!isHeld()) return CompletableFuture.failedFuture(error(Outcome.NOT_DONE));
      end();
      released =
          submit(release)
              .whenComplete(
                  (reply, failure) -> {
                    if (!(failure instanceof LockkeeperException refusal)) return;
                    if (refusal.code() == ErrorCode.LOCK_LOST) {
                      lose(refusal.getMessage());
                    } else if (release.getResultTtlMs() > 0) {
                      // The cluster has refused the result, and the claim must not stay without a
                      // handle.
                      released = submit(ReleaseRequest.newBuilder());
                    }
                  });
      return released;
    }
  }

  void onClosing() {
    if (cooldownAtCloseMs > 0)
      released = sendRelease(ReleaseRequest.newBuilder().setCooldownMs(cooldownAtCloseMs));
    revoked.complete("its keeper was closed");
    end();
  }

  void lose(String reason) {
    isLost = true;
    revoked.complete(reason);
    end();
  }

  private static long cooldownMs(Duration cooldown) {
    return Arguments.millis("the cooldown", cooldown, 0, Arguments.DELAY_MS_MAX);
  }

  private void end() {
    session.grants.forget(this);
    hasEnded = true;
  }

  private CompletableFuture<NumberedReply> submit(ReleaseRequest.Builder release) {
    return session.submit(NumberedRequest.newBuilder().setRelease(release.setToken(token())));
  }

  private <T> void listen(CompletableFuture<T> event, Consumer<T> listener) {
    var unused =
        event.thenAccept(value -> session.threads.startListener(() -> listener.accept(value)));
  }

  private LockkeeperException error(Outcome outcome) {
    var message = this + " is no longer held: " + revoked.getNow("it was released");
    return new LockkeeperException(ErrorCode.LOCK_LOST, outcome, message, null);
  }
}
