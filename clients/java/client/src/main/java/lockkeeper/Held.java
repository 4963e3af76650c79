package lockkeeper;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import lockkeeper.v1.ClaimMode;
import lockkeeper.v1.NumberedReply;
import lockkeeper.v1.ReleaseRequest;

/**
 * A lock, some permits, a leadership or a membership. The handle owns it, and not a thread: any
 * thread may use and release it, and acquiring the same lock again waits, unless the claim is
 * reentrant. Each listener runs at most once, in a thread of its own.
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

  final Grant grant;
  private final Session session;
  private volatile boolean isEndReported;

  Held(Grant grant) {
    this.grant = grant;
    session = grant.session;
  }

  /** Returns the fencing token, which is greater than all that the cluster has granted before. */
  public long token() {
    return grant.token();
  }

  /** Returns the names that were granted. */
  public List<String> names() {
    return grant.request.getNamesList();
  }

  /**
   * Returns the numbers of the permits, from 0. The list is empty unless this is a claim on a
   * semaphore.
   */
  public List<Integer> permitNumbers() {
    return grant.response.getPermitNumbersList();
  }

  /** Returns true for a shared lock and a membership, whose tokens cannot fence writes. */
  public boolean isShared() {
    return grant.request.getMode() == ClaimMode.CLAIM_MODE_SHARED
        || grant.request.getMode() == ClaimMode.CLAIM_MODE_MEMBER;
  }

  /** Returns the state. It reads the clock, so it is right even just after a long pause. */
  public State state() {
    synchronized (session) {
      if (!grant.isHeld()) return grant.wasLost() ? State.LOST : State.RELEASED;
      return session.isUnsure() ? State.UNSURE : State.HELD;
    }
  }

  /** Returns true if the state is {@code HELD} or {@code UNSURE}. */
  public boolean isHeld() {
    return grant.isHeld();
  }

  /**
   * Throws {@link ErrorCode#LOCK_LOST} unless the names are held. Its outcome is that of the step
   * that it prevents.
   */
  public void assertHeld() {
    if (!isHeld()) throw grant.error(Outcome.NOT_DONE);
  }

  /**
   * Restarts the timer of the maximum hold, if there is one. It sends no request, and throws like
   * {@link #assertHeld} if it is too late.
   */
  public void reportProgress() {
    synchronized (session) {
      assertHeld();
      session.maxHolds.onProgress(grant);
    }
  }

  /** Calls the listener when the names are lost, or the keeper is closed while they are held. */
  public void onLost(Consumer<LockkeeperException> listener) {
    Arguments.present("the listener", listener);
    listen(grant.lost, () -> listener.accept(grant.error(Outcome.UNKNOWN)));
  }

  /**
   * Calls the listener when renewals are late for the first time. About a quarter of the TTL is
   * left then.
   */
  public void onUnsure(Runnable listener) {
    Arguments.present("the listener", listener);
    listen(grant.unsure, listener);
  }

  /** Calls the listener with the note of somebody who asks this holder to release. */
  public void onReleaseRequested(Consumer<String> listener) {
    Arguments.present("the listener", listener);
    listen(grant.releaseRequested, () -> listener.accept(grant.releaseNote));
  }

  /**
   * Releases the names, and returns {@code LOST} if they were lost before, or else {@code
   * RELEASED}. It waits for the reply for at most one TTL, also in an interrupted thread. The
   * keeper goes on with the release after that.
   */
  public State release() {
    isEndReported = true;
    Holds.onReleasing(this);
    var reply = grant.release(0);
    Waits.isDoneDespiteInterrupts(session.wakeups.of(reply), session.settings.ttlMs());
    return state();
  }

  /**
   * Is like {@link #release()}, and keeps everybody out for this long. If the cluster does not
   * confirm that, this still releases, and throws. A holder that is lost can start no cooldown, and
   * needs a lock delay.
   */
  public State release(Duration cooldown) {
    long cooldownMs = cooldownMs(cooldown);
    if (cooldownMs == 0 || !isHeld()) return release();
    Holds.onReleasing(this);
    CompletableFuture<NumberedReply> reply;
    synchronized (session) {
      reply = grant.sendRelease(ReleaseRequest.newBuilder().setCooldownMs(cooldownMs));
      // After the maximum hold, the release that is on its way must remain the last.
      if (!grant.isLost) {
        grant.released =
            reply.exceptionallyCompose(refusal -> grant.submit(ReleaseRequest.newBuilder()));
      }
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

  /** Is like {@link #release()}, but returns at once. */
  public CompletableFuture<State> releaseAsync() {
    isEndReported = true;
    Holds.onReleasing(this);
    return grant
        .release(0)
        .handle((reply, failure) -> true)
        .completeOnTimeout(false, session.settings.ttlMs(), MILLISECONDS)
        .thenApplyAsync(isAnswered -> state());
  }

  /**
   * Keeps everybody out for this long if the keeper is closed while the names are held, which
   * starts no lock delay. Throws {@link ErrorCode#LOCK_LOST} if it is too late for that.
   */
  public void coolDownAtClose(Duration cooldown) {
    synchronized (session) {
      assertHeld();
      grant.cooldownAtCloseMs = cooldownMs(cooldown);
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
    if (grant.revocation != null || grant.wasLost()) throw grant.error(Outcome.UNKNOWN);
  }

  @Override
  public String toString() {
    return grant.toString();
  }

  private static long cooldownMs(Duration cooldown) {
    return Arguments.millis("the cooldown", cooldown, 0, Arguments.DELAY_MS_MAX);
  }

  private void listen(Listeners event, Runnable listener) {
    synchronized (session) {
      event.add(listener);
    }
  }
}
