package lockkeeper.spring.internal;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;
import org.hibernate.event.spi.EventSource;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Keeps the persistence contexts of this thread from giving an entity that is older than a lock.
 */
final class Entities {
  private Entities() {}

  static void refresh(Held lock) {
    for (var context : contexts()) {
      Optional<String> conflict;
      try {
        conflict = new Refresh(sessionOf(context), isNeverFlushed(context)).ofAll();
      } catch (RuntimeException error) {
        throw refusal(ErrorCode.DATABASE, lock, error.getMessage(), error);
      }
      if (conflict.isPresent())
        throw refusal(
            ErrorCode.CONFLICT,
            lock,
            conflict.get() + "; start over, and take the lock before you load it",
            null);
    }
  }

  /**
   * A context that is never flushed does not notice that a transaction has saved its entities.
   * After the release, the changes of the next holder would look like a conflict with them.
   */
  static void refreshSaved() {
    for (var context : contexts()) {
      try {
        if (isNeverFlushed(context)) new Refresh(sessionOf(context), true).ofSaved();
      } catch (RuntimeException error) {
        // No release may fail, and the next lock compares these entities again.
      }
    }
  }

  /** A context that does not answer counts as a match. */
  static boolean isInTransaction(EntityManagerHolder context) {
    try {
      return context.getEntityManager().isJoinedToTransaction();
    } catch (IllegalStateException closedOrStateless) {
      return true;
    }
  }

  /** Spring keeps such a context for a scope without a real transaction, as for a step of Batch. */
  private static boolean isNeverFlushed(EntityManagerHolder context) {
    return context.isSynchronizedWithTransaction() && !isInTransaction(context);
  }

  private static List<EntityManagerHolder> contexts() {
    List<EntityManagerHolder> contexts = new ArrayList<>();
    for (var resource : TransactionSynchronizationManager.getResourceMap().values()) {
      if (resource instanceof EntityManagerHolder context && sessionOf(context) != null)
        contexts.add(context);
    }
    return contexts;
  }

  /** Returns null if there is no session of Hibernate that can run a query now. */
  private static EventSource sessionOf(EntityManagerHolder context) {
    try {
      if (!(context.getEntityManager().getDelegate() instanceof EventSource session)) return null;
      var entities = session.getPersistenceContext();
      // The lock may be taken by a listener of an entity, or after a statement has failed.
      boolean isBusy =
          entities.isFlushing() || entities.getCascadeLevel() > 0 || !entities.isLoadFinished();
      boolean isDoomed =
          session.isTransactionInProgress() && session.accessTransaction().getRollbackOnly();
      return isBusy || isDoomed ? null : session;
    } catch (IllegalStateException closedOrStateless) {
      return null;
    }
  }

  private static LockkeeperException refusal(
      ErrorCode code, Held lock, String reason, Exception cause) {
    var message =
        "the entities from before the lock \"%s\" were not refreshed: %s"
            .formatted(String.join("\", \"", lock.names()), reason);
    return new LockkeeperException(code, Outcome.NOT_DONE, message, cause);
  }
}
