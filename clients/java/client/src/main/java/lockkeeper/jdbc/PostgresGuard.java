package lockkeeper.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import javax.sql.DataSource;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;

/**
 * Commits a transaction only if no later holder of its lock has used the database. All threads can
 * share a guard.
 */
public final class PostgresGuard {
  private static final int ATTEMPTS_MAX = 10;

  /** PostgreSQL evaluates such a cursor at the commit, which therefore fails while it is open. */
  private static final String FORBID_COMMITS =
      "declare lockkeeper_guard cursor with hold for select"
          + " current_setting('lockkeeper.only_the_guard_may_commit')";

  private static final String ENDED_BY_WORK = "the work has ended the transaction itself";
  private static final String CONFLICTS = "40001|40P01";

  /**
   * The statements of a transaction. They run again after a serialization failure or a deadlock.
   */
  @FunctionalInterface
  public interface Work<T> {
    /** Returns to commit, and throws to roll back. */
    T run(GuardedTransaction transaction) throws Exception;
  }

  private final DataSource source;
  private final String limitIdleTime;

  /** Creates a guard whose transactions may be idle for 10 s. */
  public PostgresGuard(DataSource source) {
    this(source, Duration.ofSeconds(10));
  }

  /**
   * Creates a guard. PostgreSQL ends a transaction that is idle for this long, so that a frozen
   * holder frees its rows.
   */
  public PostgresGuard(DataSource source, Duration idleTimeout) {
    require(source != null, "the data source is null");
    require(
        idleTimeout != null && idleTimeout.toDays() < 24 && idleTimeout.toMillis() > 0,
        "the idle timeout must be from 1 ms to 23 days");
    this.source = source;
    limitIdleTime = "set local idle_in_transaction_session_timeout = " + idleTimeout.toMillis();
  }

  /**
   * Creates the table lockkeeper_fences if it is missing. Only then does it need the permission to
   * create tables.
   */
  public void install() {
    try (var borrowed = new BorrowedConnection(source)) {
      borrowed.execute(
          """
          do $$ begin
            if to_regclass('lockkeeper_fences') is null then
              perform pg_advisory_xact_lock(hashtext('lockkeeper_fences'));
              create table if not exists lockkeeper_fences (name text primary key, token bigint not null);
            end if;
          end $$\
          """);
      borrowed.connection.commit();
    } catch (SQLException error) {
      throw failure(Outcome.NOT_DONE, "lockkeeper_fences may be missing", error);
    }
  }

  /**
   * Runs the work in a transaction of its own. The outcome of an error says whether that was
   * committed.
   */
  public <T> T transaction(Held held, Work<T> work) {
    require(held != null && work != null, "the lock or the work is null");
    require(
        !held.isShared(),
        "a shared claim cannot fence writes; take an exclusive lock, or read without a guard");
    for (int attempt = 1; ; attempt++) {
      held.assertHeld();
      try {
        return attempt(held, work);
      } catch (LockkeeperException error) {
        boolean mayRepeat =
            error.outcome() == Outcome.NOT_DONE && hasState(error.getCause(), CONFLICTS);
        if (!mayRepeat || attempt == ATTEMPTS_MAX) throw error;
      }
    }
  }

  private <T> T attempt(Held held, Work<T> work) {
    try (var borrowed = new BorrowedConnection(source)) {
      var fences = new Fences(borrowed.connection, held);
      commitToken(borrowed, fences);
      borrowed.execute(limitIdleTime + "; " + FORBID_COMMITS + "; savepoint lockkeeper_guard");
      T result = run(work, borrowed);
      borrowed.execute("close lockkeeper_guard");
      fences.check();
      commit(borrowed.connection);
      return result;
    } catch (SQLException error) {
      if (hasState(error, "34000")) throw failure(Outcome.UNKNOWN, ENDED_BY_WORK, error);
      throw failure(
          Outcome.NOT_DONE,
          hasState(error, "42P01") ? "call install() first" : "nothing was committed",
          error);
    }
  }

  /** Once the token is committed, no earlier holder can change what the work reads. */
  private void commitToken(BorrowedConnection borrowed, Fences fences) throws SQLException {
    var begin = "set transaction isolation level read committed; " + limitIdleTime;
    borrowed.execute(begin);
    if (!fences.haveToken()) {
      // Two transactions that kept their shared locks would deadlock.
      borrowed.connection.rollback();
      borrowed.execute(begin);
      fences.raise();
    }
    borrowed.connection.commit();
  }

  private static <T> T run(Work<T> work, BorrowedConnection borrowed) {
    var transaction = new GuardedTransaction(borrowed.connection);
    try (AutoCloseable unused = transaction::end) {
      T result = work.run(transaction);
      transaction.assertUsable();
      return result;
    } catch (Exception error) {
      if (error instanceof InterruptedException) Thread.currentThread().interrupt();
      if (wasEndedByWork(borrowed)) throw failure(Outcome.UNKNOWN, ENDED_BY_WORK, error);
      var outcome = Outcome.reportsEffect(error) ? Outcome.UNKNOWN : Outcome.NOT_DONE;
      var code = error instanceof LockkeeperException own ? own.code() : ErrorCode.WORK_FAILED;
      throw new LockkeeperException(
          code, outcome, "the transaction was rolled back: " + error, error);
    }
  }

  /**
   * A statement leads to its connection, so the work can roll back and then commit what it likes.
   */
  private static boolean wasEndedByWork(BorrowedConnection borrowed) {
    try {
      borrowed.execute("rollback to lockkeeper_guard");
      return false;
    } catch (SQLException error) {
      return hasState(error, "3B001|25P01");
    }
  }

  private static void commit(Connection connection) {
    try {
      connection.commit();
    } catch (SQLException | RuntimeException error) {
      if (hasState(error, CONFLICTS + "|(22|23|P0)..."))
        throw failure(Outcome.NOT_DONE, "the commit was refused", error);
      throw failure(Outcome.UNKNOWN, "the transaction may have been committed", error);
    }
  }

  private static boolean hasState(Throwable error, String pattern) {
    return error instanceof SQLException sql
        && sql.getSQLState() != null
        && sql.getSQLState().matches(pattern);
  }

  private static LockkeeperException failure(Outcome outcome, String message, Exception cause) {
    return new LockkeeperException(
        ErrorCode.DATABASE, outcome, message + ": " + cause.getMessage(), cause);
  }

  private static void require(boolean condition, String message) {
    if (!condition)
      throw new LockkeeperException(ErrorCode.INVALID, Outcome.NOT_DONE, message, null);
  }
}
