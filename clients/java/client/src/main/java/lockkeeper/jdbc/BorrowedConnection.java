package lockkeeper.jdbc;

import static lockkeeper.jdbc.PoolEviction.wraps;

import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;
import lockkeeper.internal.Connections;
import lockkeeper.internal.HoldObserver;

/**
 * A connection that is returned to its pool only if its state was restored, and is otherwise
 * discarded.
 */
final class BorrowedConnection {
  private static final System.Logger LOG = System.getLogger("lockkeeper");
  private static final String HIKARI = "com.zaxxer.hikari.HikariDataSource";
  private static final String SHARING_PROXY =
      "org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy";
  private static final String SINGLE_CONNECTION =
      "org.springframework.jdbc.datasource.SingleConnectionDataSource";
  private static final String OWN_LOCKS =
      "select from pg_locks where pid = pg_backend_pid() and locktype <> 'virtualxid'"
          + " and relation is distinct from 'pg_locks'::regclass";

  private static final HoldObserver OBSERVER = HoldObserver.load();

  interface Steps<T> {
    T run(BorrowedConnection borrowed) throws SQLException;
  }

  final Connection connection;
  private final DataSource source;
  private final boolean hadAutoCommit;

  /** True if the connection belongs to the calling thread, and must not be closed here. */
  private final boolean isLent;

  private boolean hasWorkStarted;
  private boolean isReadOnly;

  /**
   * Borrows from the pool. Refuses a connection that is in a transaction, unless Hikari's own setup
   * began it.
   */
  BorrowedConnection(DataSource source, long ownWaitMs) throws SQLException {
    this.source = source;
    isLent = false;
    connection =
        SpringTransactions.mayWriteTo(source)
            ? PoolWait.borrow(source, ownWaitMs)
            : source.getConnection();
    try {
      if (Connections.hasBegun(connection)) {
        Failure.require(
            isSetUpOfHikari(source),
            "the connection is in a transaction; give the guard the pool itself, or join that"
                + " transaction with fence(lock, connection)");
        // Hikari shares no transaction, but leaves its schema setup uncommitted.
        connection.commit();
      }
      requirePostgres(connection);
      hadAutoCommit = connection.getAutoCommit();
      connection.setAutoCommit(false);
    } catch (SQLException | RuntimeException error) {
      try (connection) {
        if (meansReadOnly(error)) leaveServer();
      } catch (SQLException | RuntimeException unclosed) {
        error.addSuppressed(unclosed);
      }
      throw error;
    }
  }

  private BorrowedConnection(DataSource source, Connection lent) throws SQLException {
    this.source = source;
    isLent = true;
    connection = lent;
    hadAutoCommit = connection.getAutoCommit();
    connection.setAutoCommit(false);
  }

  /**
   * Prefers the connection that the thread keeps between transactions, as under Spring's
   * open-in-view, because such threads may have drained the pool. Run only the guard's own
   * statements on it.
   */
  static BorrowedConnection ofThreadOrPool(DataSource source, long ownWaitMs) throws SQLException {
    var own = OBSERVER.idleConnection(source);
    return own != null && endReads(own)
        ? new BorrowedConnection(source, own)
        : new BorrowedConnection(source, ownWaitMs);
  }

  /**
   * Commits the transaction that earlier reads began. Returns false if the connection is unusable,
   * as after a write.
   */
  private static boolean endReads(Connection connection) throws SQLException {
    requirePostgres(connection);
    if (connection.isReadOnly()) return false;
    if (connection.getAutoCommit()) return !Connections.hasBegun(connection);
    try (var statement = connection.createStatement()) {
      if (statement.executeQuery("select where txid_current_if_assigned() is not null").next())
        return false;
    }
    connection.commit();
    return true;
  }

  static void requirePostgres(Connection connection) throws SQLException {
    Failure.require(
        connection.getMetaData().getDatabaseProductName().equals("PostgreSQL"),
        "this guard needs PostgreSQL");
  }

  /**
   * Sends an explicit BEGIN: with autosave, the driver would wrap SET TRANSACTION in a savepoint,
   * where it fails.
   */
  void beginReadCommitted() throws SQLException {
    connection.setAutoCommit(true);
    execute("begin isolation level read committed");
    connection.setAutoCommit(false);
  }

  void execute(String sql) throws SQLException {
    try (var statement = connection.createStatement()) {
      statement.execute(sql);
    }
  }

  void onWorkStarted() {
    hasWorkStarted = true;
  }

  <T> T use(Steps<T> steps) throws SQLException {
    try {
      return steps.run(this);
    } catch (SQLException | RuntimeException error) {
      isReadOnly = meansReadOnly(error);
      throw error;
    } finally {
      close();
    }
  }

  /**
   * True if the server is read-only. 0A000 (a standby refusing serializable) counts only before the
   * work starts.
   */
  private boolean meansReadOnly(Exception error) {
    return Failure.isCausedBy(error, hasWorkStarted ? "25006" : "25006|0A000");
  }

  /**
   * Discards a connection to a read-only server, so that its replacement may reach the new primary.
   */
  private void leaveServer() throws SQLException {
    if (!mayBeCallers(source) && PoolEviction.replaces(source, connection)) PoolEviction.discard(connection);
  }

  /** Never throws, because the outcome of the work is already decided. */
  private void close() {
    try (var _ = isLent ? null : connection) {
      try {
        connection.rollback();
        connection.setAutoCommit(hadAutoCommit);
      } catch (SQLException | RuntimeException unclean) {
        PoolEviction.discard(connection);
        return;
      }
      if (isReadOnly) leaveServer();
    } catch (SQLException | RuntimeException error) {
      LOG.log(System.Logger.Level.DEBUG, "a broken connection could not be closed", error);
    }
  }

  /**
   * True if the open transaction is only Hikari's setup, and not the caller's, which must never be
   * committed.
   */
  private boolean isSetUpOfHikari(DataSource source) throws SQLException {
    if (source.getClass().getName().equals(HIKARI)) return true;
    if (!wraps(source, HIKARI)) return false;
    if (mayBeCallers(source)) return false;
    try (var statement = connection.createStatement()) {
      return !statement.executeQuery(OWN_LOCKS).next();
    }
  }

  private static boolean mayBeCallers(DataSource source) {
    return wraps(source, SINGLE_CONNECTION)
        || (wraps(source, SHARING_PROXY) && SpringTransactions.sharesConnections());
  }
}
