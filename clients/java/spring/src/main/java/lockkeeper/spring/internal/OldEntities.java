package lockkeeper.spring.internal;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;
import lockkeeper.Held;
import lockkeeper.internal.Hold;
import org.hibernate.Session;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Knows which locks are newer than an entity in a persistence context of this thread. */
final class OldEntities {
  private record Seen(Held lock, boolean hadEntities) {}

  /** An entry ends with its context, which is one request with open-in-view. */
  private static final Map<EntityManagerHolder, Map<Hold, Seen>> BY_CONTEXT =
      Collections.synchronizedMap(new WeakHashMap<>());

  private OldEntities() {}

  /** Only the first call for a hold counts in each context. */
  static void onAcquired(Held lock) {
    for (var context : contexts())
      locksOf(context).putIfAbsent(Hold.of(lock), new Seen(lock, hasEntities(context)));
  }

  static boolean precede(Held lock) {
    var hold = Hold.of(lock);
    // Another thread may have taken the lock just now.
    if (!hold.wasTakenByThisThread()) onAcquired(lock);
    return newerLocks().stream().map(Hold::of).anyMatch(hold::equals);
  }

  static boolean exist() {
    return contexts().stream().anyMatch(OldEntities::hasEntities);
  }

  static List<Held> newerLocks() {
    List<Held> newer = new ArrayList<>();
    for (var context : contexts()) {
      for (var seen : locksOf(context).values()) {
        if (seen.hadEntities()) newer.add(seen.lock());
      }
    }
    return newer;
  }

  /** Forgets the locks that have ended, and the entities that the application has cleared. */
  private static Map<Hold, Seen> locksOf(EntityManagerHolder context) {
    var locks = BY_CONTEXT.computeIfAbsent(context, unused -> new HashMap<>());
    locks.keySet().removeIf(hold -> !hold.isHeld());
    if (!hasEntities(context)) locks.replaceAll((hold, seen) -> new Seen(seen.lock(), false));
    return locks;
  }

  private static List<EntityManagerHolder> contexts() {
    if (!TransactionObserver.HAS_HIBERNATE) return List.of();
    List<EntityManagerHolder> contexts = new ArrayList<>();
    for (var resource : TransactionSynchronizationManager.getResourceMap().values()) {
      if (resource instanceof EntityManagerHolder context) contexts.add(context);
    }
    return contexts;
  }

  /** A context that does not answer counts as a match. */
  static boolean isInTransaction(EntityManagerHolder context) {
    try {
      return context.getEntityManager().isJoinedToTransaction();
    } catch (IllegalStateException closedOrStateless) {
      return true;
    }
  }

  /** JPA itself has no call for this. */
  private static boolean hasEntities(EntityManagerHolder context) {
    try {
      return context.getEntityManager().getDelegate() instanceof Session session
          && session.getStatistics().getEntityCount() > 0;
    } catch (IllegalStateException closedOrStateless) {
      return false;
    }
  }
}
