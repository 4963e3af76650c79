package lockkeeper.spring.internal;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Finds the connections that the transaction managers of this thread will commit. */
public final class ManagedConnections {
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

  static List<ConnectionHolder> all() {
    List<ConnectionHolder> holders = new ArrayList<>();
    for (var key : List.copyOf(TransactionSynchronizationManager.getResourceMap().keySet())) {
      if (key instanceof DataSource source) of(source).ifPresent(holders::add);
    }
    return holders;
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
