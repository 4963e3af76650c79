package lockkeeper.spring;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import javax.sql.DataSource;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.Internals;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;
import lockkeeper.jdbc.PostgresGuard;
import lockkeeper.spring.internal.ManagedConnections;
import lockkeeper.spring.internal.OpenTransaction;
import lockkeeper.spring.internal.TransactionObserver;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.transaction.TransactionTimedOutException;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Fences the transactions that Spring manages, whether they write through JPA, a {@code
 * JdbcTemplate} or jOOQ. All threads can share one.
 */
public final class TransactionFence {
  /** This thread's fenced transactions that are suspended for an inner one. */
  private static final ThreadLocal<List<Check>> SUSPENDED = ThreadLocal.withInitial(ArrayList::new);

  private final PostgresGuard guard;
  private final DataSource source;

  /** Creates a fence for the transactions on the data source of this guard. */
  public TransactionFence(PostgresGuard guard) {
    this.guard = Errors.present("the guard", guard);
    source = ManagedConnections.poolOf(guard.dataSource());
  }

  /**
   * Makes the commit of the current transaction depend on the lock. Call it before the first read.
   * It refreshes entities that were loaded earlier, but not values that you copied from them. It
   * throws {@link ErrorCode#LOCK_LOST} if the lock is lost or a later holder has used the database,
   * and the transaction then cannot commit. The commit also fails if the lock is no longer held by
   * then. The transaction's timeout limits the wait for an earlier holder.
   */
  public void join(Held lock) {
    Errors.present("the lock", lock);
    var holder = managedConnection();
    var check = new Check(lock, holder.getConnection());
    TransactionSynchronizationManager.registerSynchronization(check);
    try {
      refuseToWaitForOuter(check);
      fenceInTime(lock, holder);
      for (var each : TransactionSynchronizationManager.getSynchronizations()) {
        if (each instanceof Check earlier && earlier.lock.token() < lock.token())
          earlier.isOvertaken |= earlier.locksRowsOf(lock, source);
      }
      TransactionObserver.refreshEntities(lock);
    } catch (RuntimeException error) {
      check.refusal = error;
      throw error;
    }
  }

  private ConnectionHolder managedConnection() {
    if (!OpenTransaction.isActive()) {
      throw Errors.refusal(
          ErrorCode.INVALID,
          "there is no transaction to fence; call this in a @Transactional method that is called"
              + " from another bean");
    }
    var message = "the current transaction does not use the data source of this guard";
    return ManagedConnections.of(source)
        .orElseThrow(() -> Errors.refusal(ErrorCode.INVALID, message));
  }

  /** Fences through Spring's proxy, which applies the transaction's timeout to each statement. */
  private void fenceInTime(Held lock, ConnectionHolder holder) {
    try (var connection = new TransactionAwareDataSourceProxy(source).getConnection()) {
      guard.fence(lock, connection);
    } catch (SQLException | TransactionTimedOutException error) {
      throw notFenced(error.getMessage(), error);
    } catch (LockkeeperException error) {
      boolean isLate =
          holder.hasTimeout() && !Instant.now().isBefore(holder.getDeadline().toInstant());
      if (!isLate || error.code() != ErrorCode.DATABASE) throw error;
      throw notFenced(
          "its timeout has passed during the wait for an earlier holder; try again", error);
    }
  }

  private static LockkeeperException notFenced(String reason, Exception cause) {
    return new LockkeeperException(
        ErrorCode.DATABASE, Outcome.NOT_DONE, "the transaction was not fenced: " + reason, cause);
  }

  private void refuseToWaitForOuter(Check inner) {
    if (SUSPENDED.get().stream().noneMatch(outer -> outer.locksRowsOf(inner.lock, source))
        || guard.isRaised(inner.lock, inner.connection)) return;
    throw Errors.refusal(
        ErrorCode.INVALID,
        "this transaction would wait for an outer one of its own thread, which has locked the fence"
            + " of "
            + inner.lock
            + "; call guard.raise(lock) before the outer transaction begins");
  }

  /**
   * Checks the fence before the commit. JPA flushes later, which is safe because the fence rows
   * stay locked.
   */
  private final class Check implements TransactionSynchronization {
    final Held lock;
    final Connection connection;
    RuntimeException refusal;
    boolean isEnding;

    /** True if this transaction has since fenced one of this lock's names with a higher token. */
    boolean isOvertaken;

    Check(Held lock, Connection connection) {
      this.lock = lock;
      this.connection = connection;
    }

    boolean locksRowsOf(Held other, DataSource otherSource) {
      return !isEnding
          && source.equals(otherSource)
          && !Collections.disjoint(lock.names(), other.names())
          && (lock.permitNumbers().isEmpty()
              || !Collections.disjoint(lock.permitNumbers(), other.permitNumbers()));
    }

    @Override
    public void suspend() {
      SUSPENDED.get().add(this);
    }

    @Override
    public void resume() {
      SUSPENDED.get().remove(this);
    }

    @Override
    public void beforeCompletion() {
      isEnding = true;
    }

    @Override
    public void beforeCommit(boolean readOnly) {
      if (refusal != null) throw refusal;
      if (!isOvertaken || !Internals.isClaimed(lock)) guard.assertFenced(lock, connection);
    }
  }
}
