package lockkeeper;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import lockkeeper.internal.HoldObserver.Transaction;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.ClaimMode;

/**
 * The exclusive locks that the open transactions of one thread keep. A transaction is one more user
 * of their grants, so the release of a handle frees nothing. The thread may take those names again.
 *
 * <p>A transaction of JTA may end in another thread, so the methods are synchronized. They may
 * enter the session's monitor, but never the other way round.
 */
final class KeptLocks {
  private static final AtomicLong LAST_OWNER = new AtomicLong();

  private static final class Name {
    final Grant grant;

    /** A fence may have seen this token, so no later handle of the name gets a smaller one. */
    long token;

    Held handle;

    /** A minimum hold or a cooldown keeps this thread out too. */
    long freeAtMs;

    Name(Grant grant) {
      this.grant = grant;
      freeAtMs = grant.grantedMs + grant.request.getMinHoldMs();
    }
  }

  /** With this owner, the cluster sees the deadlocks between transactions. */
  final String owner = "transaction " + LAST_OWNER.incrementAndGet();

  private final Map<String, Name> names = new HashMap<>();
  private final Map<Transaction, Set<Grant>> byTransaction = new HashMap<>();

  synchronized boolean isEmpty() {
    return byTransaction.isEmpty();
  }

  /** Returns true if a lock is held only for a transaction. */
  synchronized boolean hasReleasedLock() {
    return names.values().stream().anyMatch(name -> name.handle.hasLeft());
  }

  /** Returns the names of the claim that the cluster has to grant. */
  synchronized List<String> missing(AcquireRequest wanted) {
    return wanted.getNamesList().stream().filter(text -> find(text) == null).toList();
  }

  /** Returns true if the cluster would not grant the kept names either, had it freed them. */
  synchronized boolean excludes(AcquireRequest wanted) {
    for (var text : wanted.getNamesList()) {
      var name = find(text);
      if (name == null || mayShare(name.handle, wanted)) continue;
      if (!name.handle.hasLeft() || BootClock.nowMs() < name.freeAtMs) return true;
    }
    return false;
  }

  /** Returns a handle for kept names. The handle of the missing ones is null if there are none. */
  synchronized Held takeAgain(
      Session session, AcquireRequest wanted, LocalOptions options, Held rest) {
    Set<Grant> grants = new LinkedHashSet<>();
    long token = rest == null ? 0 : rest.token();
    synchronized (session) {
      for (var text : wanted.getNamesList()) {
        var name = names.get(text);
        if (rest != null && rest.names().contains(text)) {
          grants.add(rest.grant);
        } else if (name != null) {
          grants.add(name.grant);
          // Any token that was granted while the name was held is below that of its next holder.
          token = Math.max(token, name.token);
        } else {
          throw new LockkeeperException(
              ErrorCode.LOCK_LOST, "the transaction that kept " + Json.quote(text) + " has ended");
        }
      }
      for (var grant : grants) {
        if (!grant.session.equals(session) || !grant.isHeld()) throw grant.error(Outcome.NOT_DONE);
      }
      for (var grant : grants) {
        grant.addUser();
        session.maxHolds.restart(grant, options.maxHoldMs());
      }
    }
    var held = new Held(List.copyOf(grants), wanted, token, options);
    for (var text : wanted.getNamesList()) {
      var name = find(text);
      if (name == null) continue;
      use(name, held);
      name.freeAtMs = Math.max(name.freeAtMs, BootClock.nowMs() + wanted.getMinHoldMs());
    }
    return held;
  }

  synchronized void keep(Transaction transaction, Held held) {
    var kept = byTransaction.get(transaction);
    if (kept == null) {
      transaction.keep(() -> check(transaction), () -> release(transaction));
      kept = new LinkedHashSet<>();
      byTransaction.put(transaction, kept);
    }
    for (var grant : held.grants) {
      synchronized (grant.session) {
        if (grant.request.getMode() != ClaimMode.CLAIM_MODE_EXCLUSIVE) continue;
        if (kept.add(grant)) {
          grant.addUser();
          grant.addWork(transaction, Thread.currentThread());
        }
      }
      for (var text : grant.request.getNamesList()) {
        if (find(text) == null) {
          var name = new Name(grant);
          name.token = grant.token();
          name.handle = held;
          names.put(text, name);
        }
        if (held.names().contains(text)) use(names.get(text), held);
      }
    }
  }

  synchronized void coolDown(Held held, long cooldownMs) {
    for (var text : held.names()) {
      var name = find(text);
      if (name != null) name.freeAtMs = Math.max(name.freeAtMs, BootClock.nowMs() + cooldownMs);
    }
  }

  private static void use(Name name, Held held) {
    name.token = Math.max(name.token, held.token());
    if (name.handle.hasLeft()) name.handle = held;
  }

  private static boolean mayShare(Held handle, AcquireRequest wanted) {
    if (handle.hasLeft()) return false;
    if (wanted.getReentrant()) return wanted.getOwner().equals(handle.request.getOwner());
    return handle.isShared() && wanted.getMode() == ClaimMode.CLAIM_MODE_SHARED;
  }

  private Name find(String text) {
    var name = names.get(text);
    return name != null && name.grant.isHeld() ? name : null;
  }

  /** The work has run by now, and may have had effects outside the transaction. */
  private synchronized void check(Transaction transaction) {
    for (var grant : byTransaction.get(transaction)) {
      if (!grant.isHeld()) throw grant.error(Outcome.UNKNOWN);
    }
  }

  private void release(Transaction transaction) {
    List<Runnable> waits = new ArrayList<>();
    synchronized (this) {
      for (var grant : byTransaction.remove(transaction)) {
        var reply = leave(transaction, grant);
        waits.add(() -> Waits.isDoneDespiteInterrupts(reply, grant.session.settings.ttlMs()));
      }
    }
    waits.forEach(Runnable::run);
  }

  private CompletableFuture<?> leave(Transaction transaction, Grant grant) {
    boolean isStillKept = byTransaction.values().stream().anyMatch(kept -> kept.contains(grant));
    long freeAtMs = 0;
    for (var text : grant.request.getNamesList()) {
      var name = names.get(text);
      if (isStillKept || name == null || !name.grant.equals(grant)) continue;
      freeAtMs = Math.max(freeAtMs, names.remove(text).freeAtMs);
    }
    // The cluster knows only the minimum hold of the first claim.
    boolean isKnown = freeAtMs <= grant.grantedMs + grant.request.getMinHoldMs();
    synchronized (grant.session) {
      grant.leave(transaction, isKnown ? 0 : Math.max(0, freeAtMs - BootClock.nowMs()));
      return grant.releaseReply();
    }
  }
}
