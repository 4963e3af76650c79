package lockkeeper.spring.internal;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.springframework.jdbc.datasource.ConnectionHolder;

/** Asks a database about the transaction of this thread, without giving that a snapshot. */
final class Database {
  private static final String POSTGRES = "PostgreSQL";
  private static final Set<String> MYSQL = Set.of("MySQL", "MariaDB");
  private static final String ACTIVE_TRANSACTION = "25001";

  private final Connection connection;
  private Set<String> waiters = Set.of();

  private Database(Connection connection) {
    this.connection = connection;
  }

  /** Returns false where the database does not tell. */
  static boolean anyHasSnapshot() {
    for (var holder : ManagedConnections.all()) {
      try {
        if (new Database(holder.getConnection()).hasSnapshot()) return true;
      } catch (SQLException failed) {
        // A transaction in this state commits nothing.
      }
    }
    return false;
  }

  /**
   * Returns a function that says whether others may have been waiting for rows of this thread since
   * its last call.
   */
  static BooleanSupplier watchRows(List<ConnectionHolder> connections) {
    var databases = connections.stream().map(each -> new Database(each.getConnection())).toList();
    return () ->
        databases.isEmpty() || databases.stream().filter(Database::mayBlockOthers).count() > 0;
  }

  private boolean hasSnapshot() throws SQLException {
    var product = connection.getMetaData().getDatabaseProductName();
    if (POSTGRES.equals(product)) return hasBegunInPostgres() && usesSnapshot();
    return MYSQL.contains(product) && usesSnapshot() && hasBegunInMysql();
  }

  /** The level may be the default of the pool or the database, which Spring does not know. */
  private boolean usesSnapshot() throws SQLException {
    return connection.getTransactionIsolation() > Connection.TRANSACTION_READ_COMMITTED;
  }

  /**
   * JDBC forbids this call during a transaction, which the driver begins with its first statement.
   */
  private boolean hasBegunInPostgres() throws SQLException {
    try {
      connection.setReadOnly(connection.isReadOnly());
      return false;
    } catch (SQLException error) {
      return isBecauseOfTransaction(error);
    }
  }

  /** MySQL refuses this statement in a transaction that has used a table, and leaves that open. */
  private boolean hasBegunInMysql() throws SQLException {
    try (var statement = connection.createStatement()) {
      statement.execute("set transaction read write");
      return false;
    } catch (SQLException error) {
      return isBecauseOfTransaction(error);
    }
  }

  private static boolean isBecauseOfTransaction(SQLException error) throws SQLException {
    if (ACTIVE_TRANSACTION.equals(error.getSQLState())) return true;
    throw error;
  }

  private boolean mayBlockOthers() {
    try {
      var product = connection.getMetaData().getDatabaseProductName();
      // MySQL ends each wait for a row by itself.
      if (!POSTGRES.equals(product)) return !MYSQL.contains(product);
      if (!hasBegunInPostgres() && usesSnapshot()) return false;
      var earlier = waiters;
      waiters = findWaiters();
      return !Collections.disjoint(earlier, waiters);
    } catch (SQLException failed) {
      return true;
    }
  }

  /** These may also wait for a suspended transaction of this thread, or for its waiters. */
  private Set<String> findWaiters() throws SQLException {
    Set<String> found = new HashSet<>();
    try (var statement = connection.createStatement();
        var rows =
            statement.executeQuery(
                "select virtualtransaction from pg_locks where not granted and locktype <>"
                    + " 'advisory'")) {
      while (rows.next()) found.add(rows.getString(1));
    }
    return found;
  }
}
