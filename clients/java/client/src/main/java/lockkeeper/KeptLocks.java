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
 * The locks and keys that one thread's open transactions keep. A transaction is one more user of
 * each grant, so releasing a handle frees nothing, and the thread may take the names again.
 *
 * <p>A JTA transaction may end in another thread, so the methods are synchronized. Lock this object
 * before the session's monitor, never after.
 */
final class KeptLocks {
  private static final AtomicLong LAST_OWNER = new AtomicLong();

  private static final class Name {
    Grant grant;

    /**
     * The highest token of the name's handles. A fence may have seen it, so later handles get no
     * lower one.
     */
    long token;

    /** The name's handles. Several are open if the lock is shared or reentrant. */
    final List<Held> handles = new ArrayList<>();

    /** When the name's minimum hold or cooldown ends. Even this thread must wait until then. */
    long freeAtMs;

    Name(Grant grant) {
      this.grant = grant;
      freeAtMs = grant.grantedMs + grant.request.getMinHoldMs();
    }

    Held openHandle() {
      handles.removeIf(Held::hasLeft);
      return handles.isEmpty() ? null : handles.getFirst();
    }
  }

  /**
   * The default owner of the claims, which lets the cluster detect deadlocks between transactions.
   */
  final String owner = "transaction " + LAST_OWNER.incrementAndGet();

  private final Map<String, Name> names = new HashMap<>();
  private final Map<Transaction, Set<Grant>> byTransaction = new HashMap<>();
  private final Map<String, PendingResult> results = new HashMap<>();

  synchronized boolean isEmpty() {
    return byTransaction.isEmpty() && results.isEmpty();
  }

  synchronized boolean hasReleasedLock() {
    return !results.isEmpty() || names.values().stream().anyMatch(name -> name.openHandle() == null);
  }

  synchronized PendingResult resultOf(String key) {
    return results.get(key);
  }

  synchronized void addResult(String key, PendingResult result) {
    results.put(key, result);
  }

  synchronized void removeResult(String key) {
    results.remove(key);
  }

  synchronized List<String> missing(AcquireRequest wanted) {
    return wanted.getNamesList().stream().filter(text -> find(text) == null).toList();
  }

  synchronized List<Grant> sharedBefore(AcquireRequest wanted) {
    if (isShared(wanted)) return List.of();
    return wanted.getNamesList().stream()
        .map(this::find)
        .filter(name -> name != null && isShared(name.grant.request))
        .map(name -> name.grant)
        .distinct()
        .toList();
  }

  /**
   * Returns true if an open handle, a minimum hold or a cooldown blocks the reuse of a requested
   * name.
   */
  synchronized boolean excludes(AcquireRequest wanted) {
    for (var text : wanted.getNamesList()) {
      var name = find(text);
      if (name == null) continue;
      var open = name.openHandle();
      if (open == null ? BootClock.nowMs() < name.freeAtMs : !mayShare(open, wanted)) return true;
    }
    return false;
  }

  /** Replaces a kept shared claim with the exclusive claim that it was upgraded to. */
  synchronized void onUpgraded(Grant shared, Held exclusive) {
    var grant = exclusive.grant;
    synchronized (grant.session) {
      grant.cooldownMs = Math.max(grant.cooldownMs, shared.cooldownMs);
      shared.end();
      for (var each : byTransaction.entrySet()) {
        if (each.getValue().remove(shared)) add(each.getKey(), grant);
      }
    }
    for (var text : shared.request.getNamesList()) {
      var name = names.get(text);
      if (name == null || !name.grant.equals(shared)) continue;
      name.grant = grant;
      name.token = grant.token();
    }
  }

  synchronized boolean isOnlyKept(Grant grant) {
    long keepers = byTransaction.values().stream().filter(kept -> kept.contains(grant)).count();
    synchronized (grant.session) {
      return grant.users() == keepers;
    }
  }

  /** Stops keeping the shared claim. The transactions that kept it can still commit. */
  synchronized void free(Grant shared) {
    for (var each : byTransaction.entrySet()) {
      if (each.getValue().remove(shared)) {
        var _ = leave(each.getKey(), shared);
      }
    }
  }

  /**
   * Returns a new handle for kept names. {@code rest} holds the names that were not kept, or is
   * null.
   */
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
          // The highest token is safe for all the names, because their next holders get higher
          // ones.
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
    if (!byTransaction.containsKey(transaction)) {
      transaction.keep(() -> check(transaction), () -> release(transaction));
      byTransaction.put(transaction, new LinkedHashSet<>());
    }
    for (var grant : held.grants) {
      // Skip a second shared claim on kept names, which would only block an upgrade.
      if (isShared(grant.request) && isCovered(transaction, grant)) continue;
      add(transaction, grant);
      for (var text : grant.request.getNamesList()) {
        if (find(text) == null) {
          var name = new Name(grant);
          name.token = grant.token();
          names.put(text, name);
        }
        if (held.names().contains(text)) use(names.get(text), held);
      }
    }
  }

  private boolean isCovered(Transaction transaction, Grant grant) {
    return grant.request.getNamesList().stream()
        .map(this::find)
        .allMatch(name -> name != null && byTransaction.get(transaction).contains(name.grant));
  }

  private void add(Transaction transaction, Grant grant) {
    if (!byTransaction.get(transaction).add(grant)) return;
    synchronized (grant.session) {
      grant.addUser();
      grant.addWork(transaction, Thread.currentThread());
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
    name.handles.removeIf(Held::hasLeft);
    if (!name.handles.contains(held)) name.handles.add(held);
  }

  private static boolean mayShare(Held handle, AcquireRequest wanted) {
    if (handle.isShared()) return isShared(wanted);
    return wanted.getReentrant() && wanted.getOwner().equals(handle.request.getOwner());
  }

  private static boolean isShared(AcquireRequest request) {
    return request.getMode() == ClaimMode.CLAIM_MODE_SHARED;
  }

  private Name find(String text) {
    var name = names.get(text);
    return name != null && name.grant.isHeld() ? name : null;
  }

  /** Throws if a kept lock was lost. The outcome is unknown, because the work has already run. */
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
    // Reuses may have extended the minimum hold without the cluster's knowledge, so send the rest
    // as a cooldown.
    boolean isKnown = freeAtMs <= grant.grantedMs + grant.request.getMinHoldMs();
    synchronized (grant.session) {
      grant.leave(transaction, isKnown ? 0 : Math.max(0, freeAtMs - BootClock.nowMs()));
      return grant.releaseReply();
    }
  }
}
