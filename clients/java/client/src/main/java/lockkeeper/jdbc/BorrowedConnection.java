package lockkeeper.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;
import lockkeeper.ErrorCode;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;

/** A connection that returns to its pool only if it is provably as it was. */
final class BorrowedConnection implements AutoCloseable {
  private static final System.Logger LOG = System.getLogger("lockkeeper");

  final Connection connection;
  private final boolean hadAutoCommit;

  BorrowedConnection(DataSource source) throws SQLException {
    connection = source.getConnection();
    try {
      if (!connection.getMetaData().getDatabaseProductName().equals("PostgreSQL"))
        throw refusal("this guard needs PostgreSQL");
      // JDBC forbids this call during a transaction, and has no other way to ask for one.
      connection.setReadOnly(connection.isReadOnly());
      hadAutoCommit = connection.getAutoCommit();
      connection.setAutoCommit(false);
    } catch (SQLException | RuntimeException error) {
      connection.close();
      if (error instanceof SQLException sql && "25001".equals(sql.getSQLState())) {
        throw refusal(
            "the connection is in a transaction, which cannot be guarded; give the guard the pool"
                + " itself");
      }
      throw error;
    }
  }

  void execute(String sql) throws SQLException {
    try (var statement = connection.createStatement()) {
      statement.execute(sql);
    }
  }

  /** Never throws, because the outcome of the work is decided by now. */
  @Override
  public void close() {
    try (connection) {
      try {
        connection.rollback();
        connection.setAutoCommit(hadAutoCommit);
      } catch (SQLException | RuntimeException unclean) {
        connection.abort(Runnable::run);
      }
    } catch (SQLException | RuntimeException error) {
      LOG.log(System.Logger.Level.DEBUG, "a broken connection could not be closed", error);
    }
  }

  private static LockkeeperException refusal(String message) {
    return new LockkeeperException(ErrorCode.INVALID, Outcome.NOT_DONE, message, null);
  }
}
