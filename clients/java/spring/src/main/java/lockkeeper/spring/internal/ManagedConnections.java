package lockkeeper.spring.internal;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Optional;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Finds the connections that the transaction managers of this thread will commit. */
public final class ManagedConnections {
  private interface Condition {
    boolean holdsFor(ConnectionHolder holder) throws SQLException;
  }

  private ManagedConnections() {}

  /**
   * A {@code JdbcTemplate} also binds a connection to a transaction on another resource, and marks
   * it as synchronized. Of the managers, only the one for JDBC sets that mark too.
   */
  public static Optional<ConnectionHolder> of(DataSource source) {
    if (TransactionSynchronizationManager.getResource(source) instanceof ConnectionHolder holder
        && (!holder.isSynchronizedWithTransaction() || new JdbcProbe(source).hasTransaction())) {
      return Optional.of(holder);
    }
    return Optional.empty();
  }

  /** The level may be the default of the pool or the database, which Spring does not know. */
  static boolean mayReadSnapshot() {
    return any(
        each ->
            each.getConnection().getTransactionIsolation() > Connection.TRANSACTION_READ_COMMITTED);
  }

  static boolean exist() {
    return any(each -> true);
  }

  static boolean mayWriteOutside(DataSource source) {
    var own = TransactionSynchronizationManager.getResource(source);
    return any(each -> !each.equals(own) && !each.getConnection().isReadOnly());
  }

  /** A connection that does not answer counts as a match. */
  private static boolean any(Condition condition) {
    try {
      for (var key : List.copyOf(TransactionSynchronizationManager.getResourceMap().keySet())) {
        if (!(key instanceof DataSource source)) continue;
        var holder = of(source);
        if (holder.isPresent() && condition.holdsFor(holder.get())) return true;
      }
      return false;
    } catch (SQLException broken) {
      return true;
    }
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
