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

/** Asks a database about this thread's transaction without making it take a snapshot. */
final class Database {
  private static final String POSTGRES = "PostgreSQL";
  private static final Set<String> MYSQL = Set.of("MySQL", "MariaDB");

  private final Connection connection;
  private Set<String> waiters = Set.of();

  private Database(Connection connection) {
    this.connection = connection;
  }

  /** True if a transaction above read committed may already have taken its snapshot. */
  static boolean anyMayHaveSnapshot() {
    var connections = ManagedConnections.bound();
    if (connections.stream().anyMatch(Database::mayHaveSnapshot)) return true;
    // Under JTA, Spring does not know Hibernate's connection, so ask Hibernate.
    return TransactionObserver.HAS_HIBERNATE
        && ManagedConnections.all().isEmpty()
        && Entities.anyConnection(Database::mayHaveSnapshot);
  }

  /**
   * Returns true if a statement has failed in a transaction, whose commit PostgreSQL then turns
   * into a rollback.
   */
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
   * Returns true if the next query would begin a transaction. Returns false when in doubt, because
   * the caller would roll back the program's writes.
   */
  static boolean wouldBegin(Connection connection) throws SQLException {
    if (connection.getAutoCommit()) return false;
    var product = connection.getMetaData().getDatabaseProductName();
    if (MYSQL.contains(product)) return new Database(connection).isIdleInMysql();
    if (!POSTGRES.equals(product) || hasBegun(connection, true)) return false;
    // Verify that hasBegun works here: after a statement, it must return true.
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
   * Returns a check of whether another transaction may have been waiting for this thread's rows
   * since the last check.
   */
  static BooleanSupplier watchRows(List<ConnectionHolder> connections) {
    var databases = connections.stream().map(each -> new Database(each.getConnection())).toList();
    return () ->
        databases.isEmpty() || databases.stream().filter(Database::mayBlockOthers).count() > 0;
  }

  static boolean mayHaveSnapshot(Connection connection) {
    var database = new Database(connection);
    try {
      if (connection.getAutoCommit()) return false;
      var product = connection.getMetaData().getDatabaseProductName();
      if (POSTGRES.equals(product)) return database.mayHaveSnapshotInPostgres();
      return database.usesSnapshot() && !(MYSQL.contains(product) && database.isIdleInMysql());
    } catch (SQLException failed) {
      // A failed transaction cannot be queried but may resume from a savepoint, so ask Spring for
      // its level.
      var level = TransactionSynchronizationManager.getCurrentTransactionIsolationLevel();
      return level != null && level > Connection.TRANSACTION_READ_COMMITTED;
    }
  }

  /** Asks the connection, because Spring does not know the pool's or database's default level. */
  private boolean usesSnapshot() throws SQLException {
    return connection.getTransactionIsolation() > Connection.TRANSACTION_READ_COMMITTED;
  }

  private boolean mayHaveSnapshotInPostgres() throws SQLException {
    boolean seemsIdle = !hasBegun(connection, true);
    if (seemsIdle && !usesSnapshot()) return false;
    // Ask the server, because a pool may cache an old level. SHOW takes no snapshot.
    try (var statement = connection.createStatement();
        var level = statement.executeQuery("show transaction_isolation")) {
      if (level.next() && level.getString(1).startsWith("read ")) return false;
    }
    // Verify that hasBegun works here: after the SHOW, it must return true.
    if (!seemsIdle || !hasBegun(connection, false)) return true;
    try {
      // End the transaction that the SHOW began, or the next lock would assume that it has a
      // snapshot.
      connection.rollback();
    } catch (SQLException ofJta) {
      // JTA forbids the rollback, so the next lock will be refused.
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
   * Runs SET TRANSACTION, which MySQL refuses once the transaction has used a table. A proxy may
   * answer that itself, so it is also run as a prepared statement.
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
      // MySQL ends such a deadlock with its own timeout. For other databases, assume the worst.
      if (!POSTGRES.equals(product)) return !MYSQL.contains(product);
      if (!Connections.hasBegun(connection) && usesSnapshot()) return false;
      var earlier = waiters;
      waiters = findWaiters();
      return !Collections.disjoint(earlier, waiters);
    } catch (SQLException failed) {
      return true;
    }
  }

  /**
   * Returns all transactions that wait for a lock, since any may be waiting indirectly for this
   * thread.
   */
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
