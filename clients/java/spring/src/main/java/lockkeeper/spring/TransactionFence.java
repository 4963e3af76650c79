package lockkeeper.spring;

import java.sql.Connection;
import javax.sql.DataSource;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.jdbc.PostgresGuard;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Fences the transactions that Spring manages, whether they write through JPA, a {@code
 * JdbcTemplate} or jOOQ. All threads can share one.
 */
public final class TransactionFence {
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
   * commit.
   */
  public void join(Held lock) {
    if (!TransactionSynchronizationManager.isActualTransactionActive()
        || !TransactionSynchronizationManager.isSynchronizationActive()) {
      throw Errors.refusal(
          ErrorCode.INVALID,
          "there is no transaction to fence; call this in a @Transactional method that is called"
              + " from another bean");
    }
    if (!(TransactionSynchronizationManager.getResource(source)
        instanceof ConnectionHolder holder)) {
      throw Errors.refusal(
          ErrorCode.INVALID, "the current transaction does not use the data source of this guard");
    }
    var check = new Check(lock, holder.getConnection());
    TransactionSynchronizationManager.registerSynchronization(check);
    try {
      guard.fence(lock, check.connection);
    } catch (RuntimeException error) {
      check.refusal = error;
      throw error;
    }
  }

  /** The fence rows stay locked from this check through the flush of JPA to the commit. */
  private final class Check implements TransactionSynchronization {
    final Held lock;
    final Connection connection;
    RuntimeException refusal;

    Check(Held lock, Connection connection) {
      this.lock = lock;
      this.connection = connection;
    }

    @Override
    public void beforeCommit(boolean readOnly) {
      if (refusal != null) throw refusal;
      guard.assertFenced(lock, connection);
    }
  }
}
