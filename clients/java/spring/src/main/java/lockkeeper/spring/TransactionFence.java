package lockkeeper.spring;

import java.sql.Connection;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import javax.sql.DataSource;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.jdbc.PostgresGuard;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Fences the transactions that Spring manages, whether they write through JPA, a {@code
 * JdbcTemplate} or jOOQ. All threads can share one.
 */
public final class TransactionFence {
  /** These fenced transactions wait for an inner one of the same thread. */
  private static final ThreadLocal<List<Check>> SUSPENDED = ThreadLocal.withInitial(ArrayList::new);

  private final PostgresGuard guard;
  private final DataSource source;

  /** Creates a fence for the transactions on the data source of this guard. */
  public TransactionFence(PostgresGuard guard) {
    this.guard = Errors.present("the guard", guard);
    source =
        guard.dataSource() instanceof TransactionAwareDataSourceProxy proxy
            ? proxy.getTargetDataSource()
            : guard.dataSource();
  }

  /**
   * Makes the commit of the current transaction depend on the lock. Call it before the first read:
   * entities that were loaded earlier are not protected. It throws {@link ErrorCode#LOCK_LOST} if
   * the lock is lost or a later holder has used the database, and the transaction then cannot
   * commit. The commit also fails if the lock is no longer held by then.
   */
  public void join(Held lock) {
    var check = new Check(Errors.present("the lock", lock), ManagedConnection.of(source));
    TransactionSynchronizationManager.registerSynchronization(check);
    try {
      refuseToWaitForOuter(check);
      guard.fence(lock, check.connection);
    } catch (RuntimeException error) {
      check.refusal = error;
      throw error;
    }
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

  /** The fence rows stay locked from this check through the flush of JPA to the commit. */
  private final class Check implements TransactionSynchronization {
    final Held lock;
    final Connection connection;
    RuntimeException refusal;
    boolean isEnding;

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
      guard.assertFenced(lock, connection);
    }
  }
}
