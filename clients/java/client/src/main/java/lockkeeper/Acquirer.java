package lockkeeper;

import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import lockkeeper.internal.HoldObserver;
import lockkeeper.internal.HoldObserver.Transaction;
import lockkeeper.internal.Reports;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.ClaimMode;

/** Acquires a keeper's claims, and reuses the locks that the calling thread's transactions keep. */
final class Acquirer {
  /** The limit for a wait that may be part of a deadlock that the cluster cannot see. */
  private static final long SUSPECT_WAIT_MS = 20_000;

  private final Keeper keeper;
  final HoldObserver observer = HoldObserver.load();

  @SuppressWarnings("ThreadLocalUsage") // One per keeper is cheap, as keepers are few.
  private final ThreadLocal<KeptLocks> keptByThread = new ThreadLocal<>();

  Acquirer(Keeper keeper) {
    this.keeper = keeper;
  }

  /** Returns null on a timeout. */
  Held acquire(AcquireRequest wanted, LocalOptions options) throws InterruptedException {
    try {
      if (Thread.interrupted()) throw new InterruptedException();
      return take(keeper.session(), wanted, options);
    } catch (InterruptedException interrupt) {
      if (!options.sparesTransaction()) observer.onInterrupted(interrupt);
      throw interrupt;
    }
  }

  private Held take(Session session, AcquireRequest wanted, LocalOptions options)
      throws InterruptedException {
    var transactions = options.isObserved() ? observer.transactions() : List.<Transaction>of();
    var kept = options.isObserved() ? keptLocks(!transactions.isEmpty()) : null;
    var rows = options.isObserved() && isLock(wanted) ? observer.watchRows() : null;
    if (kept == null || !isLock(wanted)) {
      var plain = send(session, wanted, options, kept, rows).held();
      if (plain != null && options.isObserved()) requireNoSnapshot(plain);
      return deliver(plain, null, List.of());
    }
    long beganMs = BootClock.nowMs();
    if (!awaitOwnHandles(wanted, kept)) return null;
    for (var shared : kept.sharedBefore(wanted)) {
      var request = partOf(wanted, shared.request.getNamesList(), kept, beganMs);
      // Check before the upgrade: a refusal after it would lose the shared claim too.
      observer.requireNoSnapshot(wanted.getNamesList());
      if (!upgrade(shared, request, options, kept, rows)) return null;
    }
    var missing = kept.missing(wanted);
    Held rest = null;
    if (!missing.isEmpty()) {
      rest = send(session, partOf(wanted, missing, kept, beganMs), options, kept, rows).held();
      if (rest == null) return null;
      requireNoSnapshot(rest);
      if (missing.size() == wanted.getNamesCount()) return deliver(rest, kept, transactions);
    }
    Held held;
    try {
      held = kept.takeAgain(session, wanted, options, rest);
    } finally {
      if (rest != null) rest.abandon();
    }
    return deliver(held, kept, transactions);
  }

  private static AcquireRequest partOf(
      AcquireRequest wanted, List<String> names, KeptLocks kept, long beganMs) {
    var request = wanted.toBuilder().clearNames().addAllNames(names);
    if (wanted.getWaitMs() > 0)
      request.setWaitMs(Math.max(1, wanted.getWaitMs() - (BootClock.nowMs() - beganMs)));
    if (wanted.getOwner().isEmpty() && !wanted.getReentrant()) request.setOwner(kept.owner);
    return request.build();
  }

  /**
   * Upgrades a kept shared claim to exclusive. If that is impossible, frees the claim, so that the
   * caller can queue. Returns false on a timeout.
   */
  private boolean upgrade(
      Grant shared,
      AcquireRequest wanted,
      LocalOptions options,
      KeptLocks kept,
      BooleanSupplier rows)
      throws InterruptedException {
    // An upgrade would replace a claim that an open handle still needs.
    if (!kept.isOnlyKept(shared) || isReentered(shared)) {
      kept.free(shared);
      return true;
    }
    var request = wanted.toBuilder().setUpgradeToken(shared.token()).clearReentrant().build();
    Held held;
    try {
      held = send(shared.session, request, options, kept, rows).held();
    } catch (InterruptedException | LockkeeperException error) {
      if (error instanceof LockkeeperException own && own.isRefusal()) {
        if (own.code() != ErrorCode.DEADLOCK) throw own;
        kept.free(shared);
        return true;
      }
      // Cancelling an upgrade that was granted frees the shared claim too, so give that claim up.
      var _ = shared.release(0);
      throw error;
    }
    if (held == null) return false;
    try {
      kept.onUpgraded(shared, held);
    } finally {
      held.abandon();
    }
    return true;
  }

  private static boolean isReentered(Grant grant) {
    synchronized (grant.session) {
      return grant.session.grants.withToken(grant.token()).size() > 1;
    }
  }

  /**
   * Acquires a key of {@link Once}, whose holder may be waiting for this thread's locks or rows.
   */
  Grants.Reply acquireKey(Session session, AcquireRequest wanted, LocalOptions options)
      throws InterruptedException {
    return send(session, wanted, options, keptLocks(false), observer.watchRows());
  }

  /**
   * Returns a handle without waiting if this thread keeps all the names and may reuse them, or else
   * null. An exclusive request first frees the kept shared claims on its names.
   */
  Held takeIfKept(Session session, AcquireRequest wanted, LocalOptions options) {
    var kept = keptLocks(false);
    if (kept == null || !isLock(wanted)) return null;
    kept.sharedBefore(wanted).forEach(kept::free);
    if (!kept.missing(wanted).isEmpty() || kept.excludes(wanted)) return null;
    return kept.takeAgain(session, wanted, options, null);
  }

  /**
   * Lets this thread's open transactions keep a lock that is being released, whoever acquired it.
   */
  void onReleasing(Held held, long cooldownMs) {
    if (!held.options.isObserved() || !isLock(held.request) || held.hasLeft()) return;
    try {
      if (!held.grant.isHeld()) return;
      observer.onReleasing();
      var transactions = observer.transactions();
      var kept = keptLocks(!transactions.isEmpty());
      for (var each : transactions) kept.keep(each, held);
      if (kept != null) kept.coolDown(held, cooldownMs);
    } catch (Error error) {
      // End the session, or the claim would never be released.
      throw held.grant.session.fail(error);
    }
  }

  /**
   * Returns this thread's kept locks. If there are none, returns an empty set if {@code isNeeded},
   * or else null.
   */
  KeptLocks keptLocks(boolean isNeeded) {
    var kept = keptByThread.get();
    if (kept != null && !kept.isEmpty()) return kept;
    if (isNeeded) keptByThread.set(new KeptLocks());
    else if (kept != null) keptByThread.remove();
    return keptByThread.get();
  }

  /** Waits until this thread may reuse the kept names. Returns false on a timeout. */
  private boolean awaitOwnHandles(AcquireRequest wanted, KeptLocks kept)
      throws InterruptedException {
    long endMs = BootClock.nowMs() + (isLimited(wanted) ? wanted.getWaitMs() : SUSPECT_WAIT_MS);
    while (kept.excludes(wanted)) {
      if (BootClock.nowMs() < endMs) Thread.sleep(Threads.RETRY_MS);
      else if (isLimited(wanted)) return false;
      else throw deadlock(wanted, "a transaction of this thread holds it");
    }
    return true;
  }

  /**
   * Sends the acquire, and limits a wait that may be a deadlock. The last two arguments may be
   * null.
   */
  private Grants.Reply send(
      Session session,
      AcquireRequest wanted,
      LocalOptions options,
      KeptLocks kept,
      BooleanSupplier mayBlockRows)
      throws InterruptedException {
    if (isLimited(wanted) || (kept == null && mayBlockRows == null))
      return session.grants.acquire(wanted, options, keeper.limitMs(wanted));
    long endMs = BootClock.nowMs() + SUSPECT_WAIT_MS * 3 / 4;
    Supplier<LockkeeperException> atLimit =
        () -> {
          boolean isSuspect =
              (kept != null && kept.hasReleasedLock())
                  || (mayBlockRows != null && mayBlockRows.getAsBoolean());
          if (!isSuspect || BootClock.nowMs() < endMs) return null;
          return deadlock(wanted, "its holder may wait for a row, a lock or a key of once that this transaction has");
        };
    return session.grants.acquire(wanted, options, SUSPECT_WAIT_MS / 2, atLimit);
  }

  /**
   * Releases the lock and throws if the transaction may have an older snapshot. A reentered claim
   * is exempt.
   */
  private void requireNoSnapshot(Held held) {
    if (!isExclusive(held.request)) return;
    synchronized (held.grant.session) {
      if (held.grant.older != null) return;
    }
    orAbandon(held, () -> observer.requireNoSnapshot(held.names()));
  }

  private Held deliver(Held held, KeptLocks kept, List<Transaction> transactions) {
    if (held == null || !held.options.isObserved() || !isLock(held.request)) return held;
    orAbandon(
        held,
        () -> {
          observer.onAcquired(held);
          for (var each : transactions) kept.keep(each, held);
        });
    return held;
  }

  private static void orAbandon(Held held, Runnable step) {
    try {
      step.run();
    } catch (RuntimeException | Error error) {
      held.abandon();
      throw error;
    }
  }

  private static LockkeeperException deadlock(AcquireRequest wanted, String cause) {
    var message =
        wanted.hasRun()
            ? "the key %s was not granted within %s, and %s; use one key for each transaction, or call once outside of it"
            : "the lock %s was not granted within %s, and %s; take all names in one claim around the transaction, or give the wait a limit";
    return new LockkeeperException(
        ErrorCode.DEADLOCK,
        message.formatted(
            Json.quote(wanted.getNames(0)), Reports.duration(SUSPECT_WAIT_MS), cause));
  }

  static boolean isLimited(AcquireRequest request) {
    return request.getIfAvailable() || request.getWaitMs() > 0;
  }

  private static boolean isExclusive(AcquireRequest request) {
    return request.getMode() == ClaimMode.CLAIM_MODE_EXCLUSIVE;
  }

  private static boolean isLock(AcquireRequest request) {
    return isExclusive(request) || request.getMode() == ClaimMode.CLAIM_MODE_SHARED;
  }
}
