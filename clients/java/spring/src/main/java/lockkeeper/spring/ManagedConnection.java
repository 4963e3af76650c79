package lockkeeper.spring;

import java.sql.Connection;
import javax.sql.DataSource;
import lockkeeper.ErrorCode;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Finds the connection that a transaction manager of this thread will commit. */
final class ManagedConnection {
  private ManagedConnection() {}

  /**
   * A {@code JdbcTemplate} also binds a connection to a transaction on another resource, and marks
   * it as synchronized. Of the managers, only the one for JDBC sets that mark too.
   */
  static Connection of(DataSource source) {
    if (!TransactionSynchronizationManager.isActualTransactionActive()
        || !TransactionSynchronizationManager.isSynchronizationActive()) {
      throw Errors.refusal(
          ErrorCode.INVALID,
          "there is no transaction to fence; call this in a @Transactional method that is called"
              + " from another bean");
    }
    if (TransactionSynchronizationManager.getResource(source) instanceof ConnectionHolder holder
        && (!holder.isSynchronizedWithTransaction() || new JdbcProbe(source).hasTransaction())) {
      return holder.getConnection();
    }
    throw Errors.refusal(
        ErrorCode.INVALID, "the current transaction does not use the data source of this guard");
  }

  /** Spring answers this question only to a subclass. */
  private static final class JdbcProbe extends DataSourceTransactionManager {
    private static final long serialVersionUID = 1;

    JdbcProbe(DataSource source) {
      super(source);
    }

    boolean hasTransaction() {
      return isExistingTransaction(doGetTransaction());
    }
  }
}
