package lockkeeper.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import lockkeeper.Held;
import lockkeeper.Internals;
import lockkeeper.LockkeeperException;

/**
 * Fences a transaction that the application has begun and will end.
 *
 * <p>The transaction locks its fence rows at once, and keeps them to its end. So no earlier holder
 * commits while it is open, whatever is flushed before its commit, and no second connection is
 * needed. A rollback takes the token back, and then only its own handle stops an earlier holder.
 */
record CallersTransaction(Connection connection, Held held, Limits limits) {
  private interface Step {
    void run(Fences fences) throws SQLException;
  }

  void fence() {
    runOrForbidCommit("the transaction was not fenced", held::assertHeld, this::lockRows);
  }

  void assertFenced() {
    runOrForbidCommit(
        "the transaction must not commit",
        this::assertTokenHeld,
        fences ->
            Failure.require(
                fences.haveToken(),
                "the transaction is not fenced by "
                    + held
                    + "; a rollback to a savepoint may have undone that"));
  }

  /**
   * A handle may end before the commit while its claim stays, as for a transaction that keeps it.
   */
  private void assertTokenHeld() {
    if (!Internals.isClaimed(held)) held.assertHeld();
  }

  private void runOrForbidCommit(String failure, Runnable assertHeld, Step step) {
    try {
      requireTransaction();
      try {
        assertHeld.run();
        runWithLimits(step);
        // During the wait for the rows, a later holder may have come and rolled back.
        assertHeld.run();
      } catch (SQLException | LockkeeperException error) {
        forbidCommit(error);
        throw error;
      }
    } catch (SQLException error) {
      throw Failure.notDone(failure, error);
    }
  }

  /** Each step sets the limits, because a rollback to a savepoint undoes them. */
  private void runWithLimits(Step step) throws SQLException {
    try (var statement = connection.createStatement()) {
      statement.execute(limits.ofIdleTime() + "; " + limits.ofUnreadResults());
      boolean hadNoLimit = statement.executeQuery(limits.ofLockWaits()).next();
      step.run(new Fences(connection, held));
      if (hadNoLimit) statement.execute("set local lock_timeout = 0");
    }
  }

  private void requireTransaction() throws SQLException {
    Failure.require(
        !connection.getAutoCommit(),
        "the connection is in no transaction, so there is nothing to fence; begin one first");
    BorrowedConnection.requirePostgres(connection);
  }

  private void lockRows(Fences fences) throws SQLException {
    // Two transactions that first shared the rows and then raised them would deadlock.
    if (fences.seemToHaveToken()) {
      fences.check();
      return;
    }
    // An earlier holder could commit after the snapshot of this transaction, and stay unseen.
    Failure.require(
        readsCommitted(),
        "above the isolation level read committed, call raise(lock) before the transaction begins");
    fences.raise();
  }

  private boolean readsCommitted() throws SQLException {
    try (var statement = connection.createStatement()) {
      var level = statement.executeQuery("show transaction_isolation");
      return level.next() && level.getString(1).startsWith("read ");
    }
  }

  /** A caller that swallows the refusal must not be able to commit. */
  private void forbidCommit(Exception refusal) {
    try (var statement = connection.createStatement()) {
      statement.execute(
          "declare lockkeeper_refusal cursor with hold for select"
              + " current_setting('lockkeeper.the_fence_has_refused_this_transaction')");
    } catch (SQLException | RuntimeException aborted) {
      refusal.addSuppressed(aborted);
    }
  }
}
