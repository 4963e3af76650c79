package lockkeeper.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import lockkeeper.Held;
import lockkeeper.Internals;
import lockkeeper.LockkeeperException;

/**
 * Fences a transaction that the application begins and ends.
 *
 * <p>The transaction locks its fence rows at once, and keeps them until it ends. So no earlier
 * holder can commit meanwhile, and no second connection is needed. A rollback undoes the raised
 * token, so the database then accepts an earlier holder again.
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
   * Checks the claim, not the handle, which may be released while a transaction keeps the claim.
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
        // Check again: during the wait, a later holder may have had the lock, and left no token by
        // rolling back.
        assertHeld.run();
      } catch (SQLException | LockkeeperException error) {
        forbidCommit(error);
        throw error;
      }
    } catch (SQLException error) {
      throw Failure.notDone(failure, error);
    }
  }

  /** Sets the timeouts for each step, because a rollback to a savepoint undoes them. */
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
    // Read without a lock first: two transactions that upgraded share locks would deadlock.
    if (fences.seemToHaveToken()) {
      fences.check();
      return;
    }
    // Under a snapshot, this transaction could miss an earlier holder's commit.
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

  /** Makes the commit fail, even if the caller swallows the refusal. */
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
