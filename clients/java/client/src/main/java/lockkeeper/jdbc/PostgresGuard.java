package lockkeeper.jdbc;

import static lockkeeper.jdbc.Failure.hasState;
import static lockkeeper.jdbc.Failure.require;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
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
  /**
   * Limits the retries after deadlocks and serialization failures in the guard's own statements.
   */
  private static final int ATTEMPTS_MAX = 10;

  /**
   * Declares a cursor whose query fails. PostgreSQL runs it at the commit, so nothing commits until
   * it is closed.
   */
  private static final String FORBID_COMMITS =
      "declare lockkeeper_guard cursor with hold for select"
          + " current_setting('lockkeeper.only_the_guard_may_commit')";

  /** Detects a read-only server early, because the work could swallow that error. */
  private static final String REQUIRE_WRITABLE =
      "select from lockkeeper_fences where false for share";

  private static final String ENDED_BY_WORK = "the work has ended the transaction itself";
  private static final String CONFLICTS = "40001|40P01";

  /** The statements of a transaction. They run at most once, unless the guard has retries. */
  @FunctionalInterface
  public interface Work<T> {
    /** Runs the statements. Return to commit, or throw to roll back. */
    T run(GuardedTransaction transaction) throws Exception;
  }

  private final DataSource source;
  private final Limits limits;
  private final int retries;
  private final boolean hasTablePerSchema;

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
    limits = new Limits(idleTimeout.toMillis());
    retries = 0;
    hasTablePerSchema = false;
  }

  private PostgresGuard(PostgresGuard original, int retries, boolean hasTablePerSchema) {
    source = original.source;
    limits = original.limits;
    this.retries = retries;
    this.hasTablePerSchema = hasTablePerSchema;
  }

  /**
   * Returns a guard that runs the work again after a deadlock or a serialization failure, up to
   * this many times. Use it only for work that has no effect outside of its transaction.
   */
  public PostgresGuard withRetries(int retries) {
    require(retries >= 0, "retries is " + retries + "; give 0 or more");
    return new PostgresGuard(this, retries, hasTablePerSchema);
  }

  /**
   * Returns a guard whose {@link #install} accepts that another schema also has a fence table. Use
   * it only for tenants that never share a lock.
   */
  public PostgresGuard withTablePerSchema() {
    return new PostgresGuard(this, retries, true);
  }

  /** Returns the data source that this guard was given. */
  public DataSource dataSource() {
    return source;
  }

  /**
   * Creates the table lockkeeper_fences if it is missing, which requires the permission to create
   * tables. Refuses if another schema has the table, because separate tables would not fence each
   * other.
   */
  public void install() {
    try {
      borrow().use(this::createTable);
    } catch (SQLException error) {
      var message =
          hasState(error, "55000") ? "the installation is refused" : "lockkeeper_fences may be missing";
      throw Failure.of(Outcome.NOT_DONE, message, error);
    }
  }

  private Void createTable(BorrowedConnection borrowed) throws SQLException {
    borrowed.beginReadCommitted();
    if (hasTablePerSchema) borrowed.execute("set local lockkeeper.table_per_schema = on");
    borrowed.execute(Generated.INSTALL_SQL);
    borrowed.connection.commit();
    return null;
  }

  /**
   * Makes the commit of your own transaction on this connection depend on the lock. Call it before
   * the first read that must be protected. If it throws, the transaction cannot commit. Otherwise
   * the next holder waits until the transaction ends or reaches the idle timeout. This call waits
   * for a row for at most your {@code lock_timeout}, or else twice the idle timeout. A rollback
   * undoes the token, so call {@link #raise} first if the transaction has effects outside the
   * database.
   */
  public void fence(Held held, Connection connection) {
    requireExclusive(held, connection);
    new CallersTransaction(connection, held, limits).fence();
  }

  /**
   * Throws unless the token is still held and the transaction is still fenced. Call it before the
   * commit. If it throws, the transaction cannot commit.
   */
  public void assertFenced(Held held, Connection connection) {
    requireExclusive(held, connection);
    new CallersTransaction(connection, held, limits).assertFenced();
  }

  /**
   * Commits the token in a short transaction of its own, so that no earlier holder can commit
   * afterwards. Call it before fenced transactions that have effects outside the database, run
   * concurrently, or use an isolation level above read committed. Its wait is limited as in
   * {@link #fence}. Under Spring's open-in-view, it uses the request's connection.
   */
  public void raise(Held held) {
    requireExclusive(held, source);
    held.assertHeld();
    // Limit lock waits: PostgreSQL sees no deadlock if this thread's own transaction has the row.
    var setLimits = limits.ofIdleTime() + "; " + limits.ofLockWaits();
    try {
      BorrowedConnection.ofThreadOrPool(source, limits.waitMs())
          .use(borrowed -> commitToken(borrowed, held, setLimits));
    } catch (SQLException error) {
      throw Failure.notDone("the token may not be raised", error);
    }
    held.assertHeld();
  }

  /**
   * Returns whether this connection sees the token in the database. It locks no row, and throws
   * {@link ErrorCode#LOCK_LOST} if it sees a later token.
   */
  public boolean isRaised(Held held, Connection connection) {
    requireExclusive(held, connection);
    try {
      return new Fences(connection, held).seemToHaveToken();
    } catch (SQLException error) {
      throw Failure.notDone("the token could not be read", error);
    }
  }

  /**
   * Runs the work in a transaction of its own. An error's outcome says whether the transaction
   * committed. Refuses to run inside a Spring transaction that may write to the same data source,
   * which it would not fence.
   */
  public <T> T transaction(Held held, Work<T> work) {
    requireExclusive(held, work);
    require(
        !SpringTransactions.mayWriteTo(source),
        "guard.transaction would not fence the Spring transaction around it; call"
            + " TransactionFence.join(lock) instead, or call the guard outside of that transaction");
    var runs = new AtomicInteger();
    Work<T> counted =
        transaction -> {
          runs.incrementAndGet();
          return work.run(transaction);
        };
    for (int attempt = 1; ; attempt++) {
      held.assertHeld();
      try {
        return attempt(held, counted);
      } catch (LockkeeperException error) {
        boolean isConflict =
            error.outcome() == Outcome.NOT_DONE && Failure.isCausedBy(error, CONFLICTS);
        if (!isConflict || attempt - runs.get() == ATTEMPTS_MAX) throw error;
        if (runs.get() > retries) throw staleTokenOr(error, held);
      }
    }
  }

  /** Returns LOCK_LOST instead of the conflict if a later holder has raised the token. */
  private LockkeeperException staleTokenOr(LockkeeperException conflict, Held held) {
    try {
      borrow().use(borrowed -> commitToken(borrowed, held, limits.ofIdleTime()));
    } catch (SQLException | RuntimeException error) {
      if (error instanceof LockkeeperException own && own.code() == ErrorCode.LOCK_LOST) return own;
      conflict.addSuppressed(error);
    }
    return conflict;
  }

  private <T> T attempt(Held held, Work<T> work) {
    try {
      return borrow().use(borrowed -> runFenced(borrowed, held, work, limits.ofIdleTime()));
    } catch (SQLException error) {
      if (hasState(error, "34000")) throw Failure.of(Outcome.UNKNOWN, ENDED_BY_WORK, error);
      throw Failure.notDone("nothing was committed", error);
    }
  }

  private static <T> T runFenced(
      BorrowedConnection borrowed, Held held, Work<T> work, String setLimits) throws SQLException {
    var fences = commitToken(borrowed, held, setLimits + "; " + REQUIRE_WRITABLE);
    borrowed.execute(setLimits + "; " + FORBID_COMMITS);
    // Send this separately, or the driver's cleanupSavepoints option would release the savepoint.
    borrowed.execute("savepoint lockkeeper_guard");
    borrowed.onWorkStarted();
    T result = run(work, borrowed);
    borrowed.execute("close lockkeeper_guard");
    fences.check();
    commit(borrowed.connection);
    return result;
  }

  /** Commits the token, after which no earlier holder can change what the work reads. */
  private static Fences commitToken(BorrowedConnection borrowed, Held held, String setUp)
      throws SQLException {
    var fences = new Fences(borrowed.connection, held);
    borrowed.beginReadCommitted();
    borrowed.execute(setUp);
    // Read without a lock first: two transactions that upgraded share locks would deadlock.
    if (!fences.seemToHaveToken()) fences.raise();
    borrowed.connection.commit();
    return fences;
  }

  private BorrowedConnection borrow() throws SQLException {
    return new BorrowedConnection(source, limits.waitMs());
  }

  private static void requireExclusive(Held held, Object other) {
    require(held != null && other != null, "the lock or another argument is null");
    require(
        !held.isShared(),
        "a shared claim cannot fence writes; take an exclusive lock, or read without a guard");
  }

  private static <T> T run(Work<T> work, BorrowedConnection borrowed) {
    var transaction = new GuardedTransaction(borrowed.connection);
    try (AutoCloseable _ = transaction::end) {
      T result = work.run(transaction);
      transaction.assertUsable();
      return result;
    } catch (Exception error) {
      if (error instanceof InterruptedException) Thread.currentThread().interrupt();
      if (wasEndedByWork(borrowed)) throw Failure.of(Outcome.UNKNOWN, ENDED_BY_WORK, error);
      var outcome = Outcome.reportsEffect(error) ? Outcome.UNKNOWN : Outcome.NOT_DONE;
      var code = error instanceof LockkeeperException own ? own.code() : ErrorCode.WORK_FAILED;
      throw new LockkeeperException(
          code, outcome, "the transaction was rolled back: " + error, error);
    }
  }

  /**
   * True if the work has ended the transaction, as it can through {@code Statement.getConnection}.
   */
  private static boolean wasEndedByWork(BorrowedConnection borrowed) {
    try {
      borrowed.execute("rollback to lockkeeper_guard");
      return false;
    } catch (SQLException error) {
      return hasState(error, "3B001|25P01") && !hasCursor(borrowed);
    }
  }

  /**
   * True if the guard's cursor exists. The transaction has then survived, even if its savepoint is
   * gone.
   */
  private static boolean hasCursor(BorrowedConnection borrowed) {
    try {
      borrowed.execute("close lockkeeper_guard");
      return true;
    } catch (SQLException gone) {
      return false;
    }
  }

  private static void commit(Connection connection) {
    try {
      connection.commit();
    } catch (SQLException | RuntimeException error) {
      if (hasState(error, CONFLICTS + "|(22|23|P0)..."))
        throw Failure.of(Outcome.NOT_DONE, "the commit was refused", error);
      throw Failure.of(Outcome.UNKNOWN, "the transaction may have been committed", error);
    }
  }
}
