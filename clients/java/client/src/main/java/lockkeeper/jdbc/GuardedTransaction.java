package lockkeeper.jdbc;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import lockkeeper.ErrorCode;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;

/**
 * Runs statements in a transaction that only its guard may end. It is valid until the work returns.
 */
public final class GuardedTransaction {
  private final Connection connection;
  private final List<PreparedStatement> statements = new ArrayList<>();
  private volatile String refusal;

  GuardedTransaction(Connection connection) {
    this.connection = connection;
  }

  /**
   * Prepares a statement, and binds the values to its first parameters. The guard closes it when
   * the work ends.
   */
  public PreparedStatement prepare(String sql, Object... values) throws SQLException {
    if (refusal == null && SqlText.endsTransaction(sql))
      refusal = "only the guard may end its transaction; return or throw instead";
    assertUsable();
    var statement = connection.prepareStatement(sql);
    statements.add(statement);
    for (int k = 0; k < values.length; k++) statement.setObject(k + 1, values[k]);
    return statement;
  }

  /** Runs a statement that returns no rows, and returns the number of rows changed. */
  public int update(String sql, Object... values) throws SQLException {
    try (var statement = prepare(sql, values)) {
      statements.remove(statements.size() - 1);
      return statement.executeUpdate();
    }
  }

  void assertUsable() {
    if (refusal != null)
      throw new LockkeeperException(ErrorCode.INVALID, Outcome.NOT_DONE, refusal, null);
  }

  void end() throws SQLException {
    refusal = "this transaction has ended; use it only within the work";
    for (var statement : statements) statement.close();
  }
}
