package guest;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.zaxxer.hikari.HikariDataSource;
import conformance.Pools;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.Internals;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;
import lockkeeper.jdbc.GuardedTransaction;
import lockkeeper.jdbc.PostgresGuard;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.postgresql.ds.PGSimpleDataSource;

@Timeout(120)
class GuardTest {
  private final HikariDataSource pool = Pools.open(System.getenv("POOLER_URL"));
  private final PostgresGuard guard = new PostgresGuard(pool, Duration.ofMinutes(1));
  private final String name = KeeperTest.newName();
  private Keeper keeper;
  private Held lock;

  @BeforeEach
  void open() throws InterruptedException {
    keeper = KeeperTest.connect();
    lock = keeper.lock(name);
    guard.install();
  }

  @AfterEach
  void close() {
    Internals.tearDown(keeper);
    pool.close();
  }

  private int insert(GuardedTransaction transaction) throws SQLException {
    return transaction.update("insert into counters (name) values (?)", name);
  }

  private boolean isStored() {
    return guard.transaction(
        lock, tx -> tx.prepare("select from counters where name = ?", name).executeQuery().next());
  }

  @Test
  void refusesAConnectionThatIsInATransaction() {
    var inTransaction =
        new PostgresGuard(
            new PGSimpleDataSource() {
              @Override
              public Connection getConnection() throws SQLException {
                var connection = pool.getConnection();
                connection.setAutoCommit(false);
                connection.createStatement().execute("select 1");
                return connection;
              }
            });
    assertEquals(
        ErrorCode.INVALID,
        assertThrows(LockkeeperException.class, () -> inTransaction.transaction(lock, this::insert))
            .code());
    assertFalse(isStored());
  }

  @Test
  void commitsNothingIfTheWorkReachesAroundIt() {
    assertThrows(
        LockkeeperException.class,
        () ->
            guard.transaction(
                lock,
                tx -> {
                  insert(tx);
                  tx.prepare("select 1").getConnection().commit();
                  return null;
                }));
    assertFalse(isStored());
    var leaked = guard.transaction(lock, tx -> tx);
    assertThrows(LockkeeperException.class, () -> insert(leaked));
  }

  @Test
  void doesNotReportNotDoneAfterTheWorkHasCommittedATransactionOfItsOwn() {
    var error =
        assertThrows(
            LockkeeperException.class,
            () ->
                guard.transaction(
                    lock,
                    tx -> {
                      var connection = tx.prepare("select 1").getConnection();
                      connection.rollback();
                      insert(tx);
                      connection.commit();
                      throw new SQLException("conflict", "40001");
                    }));
    assertEquals(Outcome.UNKNOWN, error.outcome());
    assertTrue(isStored());
  }

  @Test
  void runsTheWorkAtMostOnceMoreThanItHasRetries() {
    var runs = new AtomicInteger();
    PostgresGuard.Work<Integer> deadlocked =
        tx -> {
          runs.incrementAndGet();
          return tx.update("do $$ begin raise deadlock_detected; end $$");
        };
    for (var each : List.of(guard, guard.withRetries(2))) {
      var error = assertThrows(LockkeeperException.class, () -> each.transaction(lock, deadlocked));
      assertEquals(Outcome.NOT_DONE, error.outcome());
      assertEquals(each == guard ? 1 : 3, runs.getAndSet(0));
    }
    assertThrows(LockkeeperException.class, () -> guard.withRetries(-1));
  }

  @Test
  void reportsALaterHolderThatShowsOnlyAsAConflict() {
    try (var direct = Pools.open(System.getenv("DATABASE_URL"))) {
      direct.setTransactionIsolation("TRANSACTION_REPEATABLE_READ");
      var overtake = "update lockkeeper_fences set token = token + 1 where name = ?";
      PostgresGuard.Work<Integer> overtaken =
          tx -> {
            insert(tx);
            try (var other = pool.getConnection();
                var statement = other.prepareStatement(overtake)) {
              statement.setString(1, name);
              return statement.executeUpdate();
            }
          };
      var error =
          assertThrows(
              LockkeeperException.class,
              () -> new PostgresGuard(direct).transaction(lock, overtaken));
      assertEquals(ErrorCode.LOCK_LOST, error.code());
    }
  }

  @Test
  void refusesOnlyStatementsThatEndTheTransaction() {
    for (var sql :
        List.of(
            "COMMIT",
            "select '\\'; end",
            "/* /* */ ' */ abort",
            "select 1 as a$$; rollback work -- $$",
            "close all")) {
      assertEquals(
          ErrorCode.INVALID,
          assertThrows(
                  LockkeeperException.class, () -> guard.transaction(lock, tx -> tx.prepare(sql)))
              .code());
    }
    guard.transaction(
        lock,
        tx -> {
          tx.prepare(
                  "savepoint a; select '; commit ', E'\\'; end ', $x$; abort $x$, case when true"
                      + " then 1 end; rollback to a")
              .execute();
          return insert(tx);
        });
    assertTrue(isStored());
  }

  @Test
  void repeatsTheWorkAfterASerializationFailureIfItHasRetries() {
    var attempts = new AtomicInteger();
    var repeating = guard.withRetries(2);
    repeating.transaction(
        lock,
        tx -> {
          insert(tx);
          return attempts.incrementAndGet() < 3
              ? tx.update("do $$ begin raise serialization_failure; end $$")
              : 0;
        });
    assertEquals(3, attempts.get());
    assertTrue(isStored());
  }
}
