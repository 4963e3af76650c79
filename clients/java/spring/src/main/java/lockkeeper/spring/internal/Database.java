package lockkeeper.spring.internal;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import lockkeeper.internal.Connections;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Asks a database about the transaction of this thread, without giving that a snapshot. */
final class Database {
  private static final String POSTGRES = "PostgreSQL";
  private static final Set<String> MYSQL = Set.of("MySQL", "MariaDB");

  private final Connection connection;
  private Set<String> waiters = Set.of();

  private Database(Connection connection) {
    this.connection = connection;
  }

  /** Above read committed, doubt counts as a snapshot. */
  static boolean anyMayHaveSnapshot() {
    var connections = ManagedConnections.bound();
    if (connections.stream().anyMatch(Database::mayHaveSnapshot)) return true;
    // Under JTA, Spring does not know the connection of Hibernate.
    return TransactionObserver.HAS_HIBERNATE
        && ManagedConnections.all().isEmpty()
        && Entities.anyConnection(Database::mayHaveSnapshot);
  }

  /** PostgreSQL answers the commit of a failed transaction with a silent rollback. */
  static boolean anyHasFailed() {
    return ManagedConnections.bound().stream().anyMatch(Database::hasFailed);
  }

  private static boolean hasFailed(Connection connection) {
    try {
      if (!connection.getAutoCommit() && isPostgres(connection)) execute(connection, "select 1");
      return false;
    } catch (SQLException failed) {
      return true;
    }
  }

  /**
   * Returns true if the next query would begin a transaction that only a commit or a rollback ends.
   * Doubt counts as false, because a transaction that the program has begun may have its writes.
   */
  static boolean wouldBegin(Connection connection) throws SQLException {
    if (connection.getAutoCommit()) return false;
    var product = connection.getMetaData().getDatabaseProductName();
    if (MYSQL.contains(product)) return new Database(connection).isIdleInMysql();
    if (!POSTGRES.equals(product) || hasBegun(connection, true)) return false;
    // This is the control: a pool that answers by itself gives the same answer after a statement.
    execute(connection, "show transaction_isolation");
    return hasBegun(connection, false);
  }

  static boolean isPostgres(Connection connection) throws SQLException {
    return POSTGRES.equals(connection.getMetaData().getDatabaseProductName());
  }

  static void execute(Connection connection, String sql) throws SQLException {
    try (var statement = connection.createStatement()) {
      statement.execute(sql);
    }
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

  private static boolean mayHaveSnapshot(Connection connection) {
    var database = new Database(connection);
    try {
      if (connection.getAutoCommit()) return false;
      var product = connection.getMetaData().getDatabaseProductName();
      if (POSTGRES.equals(product)) return database.mayHaveSnapshotInPostgres();
      return database.usesSnapshot() && !(MYSQL.contains(product) && database.isIdleInMysql());
    } catch (SQLException failed) {
      // A transaction that has failed may go on after a rollback to a savepoint.
      var level = TransactionSynchronizationManager.getCurrentTransactionIsolationLevel();
      return level != null && level > Connection.TRANSACTION_READ_COMMITTED;
    }
  }

  /** The level may be the default of the pool or the database, which Spring does not know. */
  private boolean usesSnapshot() throws SQLException {
    return connection.getTransactionIsolation() > Connection.TRANSACTION_READ_COMMITTED;
  }

  private boolean mayHaveSnapshotInPostgres() throws SQLException {
    boolean seemsIdle = !hasBegun(connection, true);
    if (seemsIdle && !usesSnapshot()) return false;
    // A pool may remember an old level. This statement takes no snapshot.
    try (var statement = connection.createStatement();
        var level = statement.executeQuery("show transaction_isolation")) {
      if (level.next() && level.getString(1).startsWith("read ")) return false;
    }
    // This is the control: the same question must now get the other answer.
    if (!seemsIdle || !hasBegun(connection, false)) return true;
    try {
      // The transaction has only that statement, which the next lock would take for the program's.
      connection.rollback();
    } catch (SQLException ofJta) {
      // That lock is then refused.
    }
    return false;
  }

  private static boolean hasBegun(Connection connection, boolean inDoubt) {
    try {
      return Connections.hasBegun(connection);
    } catch (SQLException | UnsupportedOperationException unanswered) {
      return inDoubt;
    }
  }

  /**
   * MySQL refuses this statement in a transaction that has used a table, and leaves that open. A
   * proxy may accept it by itself, so the control prepares it, which only the server can do.
   */
  private boolean isIdleInMysql() {
    try {
      execute(connection, "set transaction read write");
      execute(connection, "prepare lockkeeper from 'set transaction read write'");
      try {
        execute(connection, "execute lockkeeper");
      } finally {
        execute(connection, "deallocate prepare lockkeeper");
      }
      return true;
    } catch (SQLException begunOrUnanswered) {
      return false;
    }
  }

  private boolean mayBlockOthers() {
    try {
      var product = connection.getMetaData().getDatabaseProductName();
      // MySQL ends each wait for a row by itself.
      if (!POSTGRES.equals(product)) return !MYSQL.contains(product);
      if (!Connections.hasBegun(connection) && usesSnapshot()) return false;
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
