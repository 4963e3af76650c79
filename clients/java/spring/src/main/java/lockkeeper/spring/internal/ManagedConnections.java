package lockkeeper.spring.internal;

import java.sql.Connection;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Finds the connections that the transaction managers of this thread will commit. */
public final class ManagedConnections {
  private ManagedConnections() {}

  /**
   * Returns the connection of a managed transaction on this data source. A {@code JdbcTemplate}
   * also binds connections, marked as synchronized, so those count only if a transaction is active
   * on them.
   */
  public static Optional<ConnectionHolder> of(DataSource source) {
    if (TransactionSynchronizationManager.getResource(source) instanceof ConnectionHolder holder
        && (!holder.isSynchronizedWithTransaction() || new JdbcProbe(source).hasTransaction())) {
      return Optional.of(holder);
    }
    return Optional.empty();
  }

  static List<ConnectionHolder> all() {
    List<ConnectionHolder> holders = new ArrayList<>();
    for (var key : List.copyOf(TransactionSynchronizationManager.getResourceMap().keySet())) {
      if (key instanceof DataSource source) of(source).ifPresent(holders::add);
    }
    return holders;
  }

  /** Returns all connections bound to this thread, including those that JTA will commit. */
  static List<Connection> bound() {
    List<Connection> connections = new ArrayList<>();
    for (var each : TransactionSynchronizationManager.getResourceMap().values()) {
      if (each instanceof ConnectionHolder holder && holder.getConnectionHandle() != null)
        connections.add(holder.getConnection());
    }
    return connections;
  }

  /** Returns a connection of the pool that this thread keeps outside a transaction, or null. */
  static Connection idle(DataSource source) {
    var pool = poolOf(source);
    if (OpenTransaction.isActive() || of(pool).isPresent()) return null;
    if (TransactionSynchronizationManager.getResource(pool) instanceof ConnectionHolder holder
        && holder.getConnectionHandle() != null) return holder.getConnection();
    return TransactionObserver.HAS_HIBERNATE
        ? Entities.idleConnection(other -> pool.equals(poolOf(other)))
        : null;
  }

  /** Returns the data source that Spring uses as the key for this source's connections. */
  public static DataSource poolOf(DataSource source) {
    return source instanceof TransactionAwareDataSourceProxy proxy
        ? proxy.getTargetDataSource()
        : source;
  }

  /** Exposes isExistingTransaction, which Spring makes available only to subclasses. */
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
