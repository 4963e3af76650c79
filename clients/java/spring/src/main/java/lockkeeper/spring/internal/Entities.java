package lockkeeper.spring.internal;

import java.sql.Connection;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import javax.sql.DataSource;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.jdbc.ReturningWork;
import org.springframework.orm.jpa.EntityManagerFactoryInfo;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Refreshes this thread's persistence contexts, so that no entity is older than a new lock. */
final class Entities {
  private Entities() {}

  static void refresh(Held lock) {
    for (var context : contexts()) {
      Optional<Refresh.Conflict> conflict;
      try {
        conflict = new Refresh(sessionOf(context), isNeverFlushed(context), false).run();
      } catch (RuntimeException error) {
        throw refusal(ErrorCode.DATABASE, lock, error.getMessage(), error);
      }
      if (conflict.isPresent())
        throw refusal(
            ErrorCode.CONFLICT,
            lock,
            conflict.get().reason()
                + "; start over, and lock first, before you load the entity, or clear the"
                + " EntityManager before the lock, which drops its unsaved changes",
            conflict.get().cause());
    }
  }

  /**
   * Before a release, refreshes the changed entities of contexts that are never flushed. Other
   * sessions save those entities, so without this the next holder's changes would look like a
   * conflict.
   */
  static void refreshSaved() {
    for (var context : contexts()) {
      try {
        if (!isNeverFlushed(context)) continue;
        var _ = new Refresh(sessionOf(context), true, true).run();
      } catch (RuntimeException error) {
        // A release must not fail, and the next lock compares these entities again.
      }
    }
  }

  /** Returns true if the context has joined a transaction, or is closed or stateless. */
  static boolean isInTransaction(EntityManagerHolder context) {
    try {
      return context.getEntityManager().isJoinedToTransaction();
    } catch (IllegalStateException closedOrStateless) {
      return true;
    }
  }

  static boolean hasOwnTransaction(EntityManagerHolder context) {
    var session = anySessionOf(context);
    return session != null
        && !session.getTransactionCoordinator().getTransactionCoordinatorBuilder().isJta()
        && session.isTransactionInProgress();
  }

  static boolean anyConnection(ReturningWork<Boolean> test) {
    return contexts().stream()
        .filter(Entities::isInTransaction)
        .anyMatch(context -> sessionOf(context).doReturningWork(test));
  }

  /** Tests the connections that sessions keep between their transactions, as with open-in-view. */
  static boolean anyIdleConnection(Predicate<Connection> test) {
    return contexts().stream()
        .map(Entities::idleConnectionOf)
        .anyMatch(connection -> connection != null && test.test(connection));
  }

  /** Returns the connection that a session keeps between its transactions, or null. */
  static Connection idleConnection(Predicate<DataSource> isWanted) {
    for (var each : TransactionSynchronizationManager.getResourceMap().entrySet()) {
      if (!(each.getKey() instanceof EntityManagerFactoryInfo factory
          && isWanted.test(factory.getDataSource())
          && each.getValue() instanceof EntityManagerHolder context)) continue;
      var connection = idleConnectionOf(context);
      if (connection != null) return connection;
    }
    return null;
  }

  private static Connection idleConnectionOf(EntityManagerHolder context) {
    var session = sessionOf(context);
    if (session == null || session.isTransactionInProgress()) return null;
    var connection = session.getJdbcCoordinator().getLogicalConnection();
    return connection.isPhysicallyConnected() ? connection.getPhysicalConnection() : null;
  }

  /**
   * True for a context that Spring keeps for a scope without a real transaction, such as a Batch
   * step.
   */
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

  /** Returns the context's Hibernate session if it can run a query now, or else null. */
  private static SessionImplementor sessionOf(EntityManagerHolder context) {
    var session = anySessionOf(context);
    if (session == null) return null;
    var entities = session.getPersistenceContext();
    // Skip a session that is inside an entity listener, or whose transaction is rollback-only.
    boolean isBusy =
        entities.isFlushing() || entities.getCascadeLevel() > 0 || !entities.isLoadFinished();
    boolean isDoomed =
        session.isTransactionInProgress() && session.accessTransaction().getRollbackOnly();
    return isBusy || isDoomed ? null : session;
  }

  private static SessionImplementor anySessionOf(EntityManagerHolder context) {
    try {
      return context.getEntityManager().getDelegate() instanceof SessionImplementor session
              && session.isOpen()
          ? session
          : null;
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
