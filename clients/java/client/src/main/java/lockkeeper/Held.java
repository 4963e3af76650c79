package lockkeeper;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Function;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.ClaimMode;
import lockkeeper.v1.NumberedReply;
import lockkeeper.v1.NumberedRequest;
import lockkeeper.v1.ReleaseRequest;
import lockkeeper.v1.UpdateRequest;

/**
 * A lock, some permits, a leadership or a membership. It belongs to the handle, not to a thread:
 * any thread may use and release it, and acquiring the same lock again waits unless the claim is
 * reentrant. Each listener runs at most once, in its own thread.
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

  /** Usually one grant. There are several if a transaction kept the names in separate claims. */
  final List<Grant> grants;

  final Grant grant;

  final AcquireRequest request;
  final LocalOptions options;
  private final long token;
  private final Session session;
  private volatile boolean hasLeft;

  /** True if the handle was released while another user of its grants keeps the names held. */
  private volatile boolean isOutlived;

  Held(List<Grant> grants, AcquireRequest request, long token, LocalOptions options) {
    this.grants = grants;
    this.request = request;
    this.token = token;
    this.options = options;
    grant = grants.get(0);
    session = grant.session;
  }

  /** Returns the fencing token, which is greater than that of any earlier holder. */
  public long token() {
    return token;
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
    return grant.response.getPermitNumbersList();
  }

  /** Returns true for a shared lock and a membership, whose tokens cannot fence writes. */
  public boolean isShared() {
    return request.getMode() == ClaimMode.CLAIM_MODE_SHARED
        || request.getMode() == ClaimMode.CLAIM_MODE_MEMBER;
  }

  /** Returns the state. It reads the clock, so it is correct even right after a long pause. */
  public State state() {
    synchronized (session) {
      if (isHeld()) return session.isUnsure() ? State.UNSURE : State.HELD;
      for (int k = 0; k < grants.size() && !isOutlived; k++) {
        if (!grants.get(k).isHeld() && grants.get(k).wasLost()) return State.LOST;
      }
      return State.RELEASED;
    }
  }

  /** Returns true if the state is {@code HELD} or {@code UNSURE}. */
  public boolean isHeld() {
    // No iterator is allocated, so that this works on a full heap.
    for (int k = 0; k < grants.size(); k++) {
      if (!grants.get(k).isHeld() || grants.get(k).stopped != null) return false;
    }
    return !hasLeft;
  }

  /**
   * Throws {@link ErrorCode#LOCK_LOST}, with {@link Outcome#NOT_DONE}, unless the names are held.
   */
  public void assertHeld() {
    if (!isHeld()) throw error(Outcome.NOT_DONE);
  }

  /**
   * Restarts the timer of the maximum hold, if any, without sending a request. Throws like
   * {@link #assertHeld}.
   */
  public void reportProgress() {
    synchronized (session) {
      assertHeld();
      grants.forEach(session.maxHolds::onProgress);
    }
  }

  /**
   * Replaces the value that others can read. Throws like {@link #assertHeld}. After a timeout or an
   * interrupt, the error's outcome is unknown.
   */
  public void update(String value) {
    var data = Arguments.text("the value", value, Arguments.DATA_BYTES_MAX);
    assertHeld();
    for (var each : grants) {
      var update = UpdateRequest.newBuilder().setToken(each.token()).setData(data);
      var reply = session.submit(NumberedRequest.newBuilder().setUpdate(update));
      try {
        Waits.result(reply, session.settings.connectTimeoutMs());
      } catch (InterruptedException interrupt) {
        Thread.currentThread().interrupt();
        throw unconfirmed(ErrorCode.UNAVAILABLE, interrupt);
      } catch (LockkeeperException error) {
        throw error.isRefusal() ? error : unconfirmed(error.code(), error);
      }
    }
  }

  private LockkeeperException unconfirmed(ErrorCode code, Exception cause) {
    var message = "the value of " + this + " may have changed: " + cause;
    return new LockkeeperException(code, Outcome.UNKNOWN, message, cause);
  }

  /**
   * Calls the listener when the names are lost, or the keeper is closed while they are held. After
   * a close, they stay held until you release them.
   */
  public void onLost(Consumer<LockkeeperException> listener) {
    Arguments.present("the listener", listener);
    listen(each -> each.lost, each -> listener.accept(each.error(Outcome.UNKNOWN)));
  }

  /** Calls the listener the first time renewals are late, with about a quarter of the TTL left. */
  public void onUnsure(Runnable listener) {
    Arguments.present("the listener", listener);
    listen(each -> each.unsure, each -> listener.run());
  }

  /** Calls the listener with the requester's note when somebody asks this holder to release. */
  public void onReleaseRequested(Consumer<String> listener) {
    Arguments.present("the listener", listener);
    listen(each -> each.releaseRequested, each -> listener.accept(each.releaseNote));
  }

  /**
   * Releases the names. Returns {@code LOST} if they were already lost, or else {@code RELEASED}.
   * Waits up to one TTL for the reply, even in an interrupted thread; the keeper then retries in
   * the background. A Spring transaction that may write keeps a lock until the transaction ends.
   */
  public State release() {
    session.acquirer.onReleasing(this, 0);
    abandon();
    return state();
  }

  /**
   * Releases like {@link #release()}, and keeps everybody out for this long. If the cluster does
   * not confirm the cooldown, this method still releases, and throws. A lost holder cannot start a
   * cooldown; use a lock delay for that case.
   */
  public State release(Duration cooldown) {
    long cooldownMs = cooldownMs(cooldown);
    if (cooldownMs == 0 || hasLeft || !grant.isHeld()) return release();
    session.acquirer.onReleasing(this, cooldownMs);
    CompletableFuture<NumberedReply> reply;
    synchronized (session) {
      reply =
          grants.size() == 1 && grant.users() == 1
              ? sendCooldown(cooldownMs)
              : leave(cooldownMs).thenApply(nothing -> null);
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

  /** Releases like {@link #release()}, but returns at once. */
  public CompletableFuture<State> releaseAsync() {
    session.acquirer.onReleasing(this, 0);
    return leave(0)
        .handle((reply, failure) -> true)
        .completeOnTimeout(false, session.settings.ttlMs(), MILLISECONDS)
        .thenApplyAsync(isAnswered -> state());
  }

  /**
   * Arranges for the keeper's close to release this handle with this cooldown. Running work delays
   * that release. Throws {@link ErrorCode#LOCK_LOST} if the names are no longer held.
   */
  public void coolDownAtClose(Duration cooldown) {
    synchronized (session) {
      assertHeld();
      for (var each : grants) each.cooldownAtCloseMs = cooldownMs(cooldown);
    }
  }

  /**
   * Releases the names. Throws {@link ErrorCode#LOCK_LOST} if they were lost or the keeper was
   * closed, unless {@link #release} was already called.
   */
  @Override
  public void close() {
    if (hasLeft) return;
    release();
    if (isRevoked()) throw error(Outcome.UNKNOWN);
  }

  @Override
  public String toString() {
    return String.join(", ", names()) + " with token " + token;
  }

  /**
   * Marks the handle as having running work until its release. The thread is null if unknown.
   * Returns false if the handle is no longer held.
   */
  boolean beginWork(Thread thread) {
    synchronized (session) {
      if (!isHeld()) return false;
      for (var each : grants) each.addWork(this, thread);
      return true;
    }
  }

  /** Marks the work as no longer tied to a thread. */
  void continueElsewhere() {
    synchronized (session) {
      for (var each : grants) each.work.replace(this, null);
    }
  }

  /** Releases the handle without letting the thread's transaction keep its lock. */
  void abandon() {
    Waits.isDoneDespiteInterrupts(session.wakeups.of(leave(0)), session.settings.ttlMs());
  }

  boolean hasLeft() {
    return hasLeft;
  }

  /** Returns true if the names were lost, or the keeper was closed, before the release. */
  boolean isRevoked() {
    for (var each : grants) {
      if (each.isRevoked()) return true;
    }
    return false;
  }

  LockkeeperException error(Outcome outcome) {
    return grants.stream().filter(Grant::isRevoked).findFirst().orElse(grant).error(outcome);
  }

  private CompletableFuture<Void> leave(long cooldownMs) {
    synchronized (session) {
      try {
        if (!hasLeft) {
          hasLeft = true;
          boolean wasHeld = grants.stream().allMatch(Grant::isHeld);
          for (var each : grants) each.leave(this, cooldownMs);
          isOutlived = wasHeld && grants.stream().anyMatch(Grant::isHeld);
        }
        return CompletableFuture.allOf(
            grants.stream().map(Grant::releaseReply).toArray(CompletableFuture<?>[]::new));
      } catch (Error error) {
        // End the session, or the claim would never be released.
        throw session.fail(error);
      }
    }
  }

  private CompletableFuture<NumberedReply> sendCooldown(long cooldownMs) {
    var reply = grant.sendRelease(ReleaseRequest.newBuilder().setCooldownMs(cooldownMs));
    // If the cooldown is refused, release without it. A lost grant needs no further release.
    if (!grant.isLost) {
      grant.released =
          reply.exceptionallyCompose(refusal -> grant.submit(ReleaseRequest.newBuilder()));
    }
    return reply;
  }

  private static long cooldownMs(Duration cooldown) {
    return Arguments.millis("the cooldown", cooldown, 0, Arguments.DELAY_MS_MAX);
  }

  private void listen(Function<Grant, Listeners> event, Consumer<Grant> listener) {
    var hasRun = new AtomicBoolean();
    synchronized (session) {
      for (var each : grants) {
        event
            .apply(each)
            .add(
                () -> {
                  if (!isOutlived && !hasRun.getAndSet(true)) listener.accept(each);
                });
      }
    }
  }
}
