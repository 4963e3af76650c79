package lockkeeper.internal;

import java.sql.Connection;
import java.sql.SQLException;

/** Asks a PostgreSQL connection about its transaction without running a statement. */
public final class Connections {
  private static final String ACTIVE_TRANSACTION = "25001";

  private Connections() {}

  /**
   * Returns whether the driver has begun a transaction, by toggling the read-only flag, which JDBC
   * forbids during one. With autocommit, it only sets the current value, because a change may be
   * sent to the server.
   */
  public static boolean hasBegun(Connection connection) throws SQLException {
    boolean isReadOnly = connection.isReadOnly();
    try {
      if (!connection.getAutoCommit()) connection.setReadOnly(!isReadOnly);
      connection.setReadOnly(isReadOnly);
      return false;
    } catch (SQLException error) {
      if (ACTIVE_TRANSACTION.equals(error.getSQLState())) return true;
      throw error;
    }
  }
}
