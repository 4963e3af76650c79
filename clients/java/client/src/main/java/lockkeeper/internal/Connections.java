package lockkeeper.internal;

import java.sql.Connection;
import java.sql.SQLException;

/** Asks a connection to PostgreSQL about its transaction, without a statement. */
public final class Connections {
  private static final String ACTIVE_TRANSACTION = "25001";

  private Connections() {}

  /**
   * JDBC forbids a change of this setting during a transaction, which the driver begins with its
   * first statement. A pool may answer by itself unless the value differs. With autocommit, the
   * driver may send a change to the server.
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
