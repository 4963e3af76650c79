package lockkeeper.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import lockkeeper.Held;
import lockkeeper.LockkeeperException;

/**
 * Fences a transaction that the application has begun and will end.
 *
 * <p>The transaction locks its fence rows at once, and keeps them to its end. So an earlier holder
 * has committed before the reads that follow, or never will. The check cannot be outdated by the
 * time of the commit, whatever is flushed in between, and no second connection is needed.
 */
record CallersTransaction(Connection connection, Held held) {
  void fence(String limitIdleTime) {
    try {
      requireTransaction();
      try {
        held.assertHeld();
        lockRows(limitIdleTime);
      } catch (SQLException | LockkeeperException error) {
        forbidCommit(error);
        throw error;
      }
    } catch (SQLException error) {
      throw Failure.notDone("the transaction was not fenced", error);
    }
  }

  void assertFenced() {
    try {
      requireTransaction();
      if (new Fences(connection, held).haveToken()) return;
    } catch (SQLException error) {
      throw Failure.notDone("the transaction must not commit", error);
    }
    throw Failure.refusal(
        "the transaction is not fenced by "
            + held
            + "; a rollback to a savepoint may have undone that");
  }

  private void requireTransaction() throws SQLException {
    Failure.require(
        !connection.getAutoCommit(),
        "the connection is in no transaction, so there is nothing to fence; begin one first");
    BorrowedConnection.requirePostgres(connection);
  }

  private void lockRows(String limitIdleTime) throws SQLException {
    boolean readsCommitted;
    try (var statement = connection.createStatement()) {
      statement.execute(limitIdleTime);
      var level = statement.executeQuery("show transaction_isolation");
      readsCommitted = level.next() && level.getString(1).startsWith("read ");
    }
    var fences = new Fences(connection, held);
    // Two transactions that first shared the rows and then raised them would deadlock.
    if (fences.seemToHaveToken()) {
      fences.check();
      return;
    }
    // An earlier holder could commit after the snapshot of this transaction, and stay unseen.
    Failure.require(
        readsCommitted,
        "above the isolation level read committed, call raise(lock) before the transaction begins");
    fences.raise();
  }

  /** A caller that swallows the refusal must not be able to commit. */
  private void forbidCommit(Exception refusal) {
    try (var statement = connection.createStatement()) {
      statement.execute(
          "declare lockkeeper_refusal cursor with hold for select"
              + " current_setting('lockkeeper.the_fence_has_refused_this_transaction')");
    } catch (SQLException aborted) {
      refusal.addSuppressed(aborted);
    }
  }
}
