package stack;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static stack.Application.bean;
import static stack.Application.transactions;

import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import javax.sql.DataSource;
import lockkeeper.ErrorCode;
import lockkeeper.Internals;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;
import lockkeeper.jdbc.PostgresGuard;
import lockkeeper.spring.TransactionFence;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

@Timeout(240)
class NestingTest {
  private final long id = Application.newAccount();
  private final String name = "accounts/" + id;
  private final TransactionFence fence = bean(TransactionFence.class);
  private Keeper keeper;

  @BeforeEach
  void connect() throws InterruptedException {
    keeper = Application.newKeeper();
  }

  @AfterEach
  void close() {
    Internals.tearDown(keeper);
  }

  private static LockkeeperException refusal(Runnable call) {
    return assertThrows(LockkeeperException.class, call::run);
  }

  private static <T> T inTransaction(Supplier<T> work) {
    return transactions().execute(transaction -> work.get());
  }

  private int clear() {
    return Application.jdbc().update("update accounts set balance = 0 where id = ?", id);
  }

  @Test
  void refusesToJoinWithoutATransactionAndToCommitAfterASwallowedRefusal() throws Exception {
    var lock = keeper.lock(name);
    assertEquals(ErrorCode.INVALID, refusal(() -> fence.join(lock)).code());
    lock.release();
    Supplier<Integer> careless =
        () -> {
          refusal(() -> fence.join(lock));
          return clear();
        };
    assertEquals(ErrorCode.LOCK_LOST, refusal(() -> inTransaction(careless)).code());
    assertEquals(1000, Application.balance(id));
  }

  @Test
  void refusesACommitWhoseFenceWasRolledBack() throws Exception {
    var lock = keeper.lock(name);
    Supplier<Integer> undone =
        () -> {
          Application.jdbc().execute("savepoint early");
          fence.join(lock);
          Application.jdbc().execute("rollback to early");
          return clear();
        };
    refusal(() -> inTransaction(undone));
    assertEquals(1000, Application.balance(id));
  }

  @Test
  void refusesTheCommitIfTheLockHasEndedSinceTheJoin() throws Exception {
    var old = keeper.lock(name);
    Supplier<Integer> late =
        () -> {
          fence.join(old);
          CompletableFuture.runAsync(old::release, task -> new Thread(task).start()).join();
          return clear();
        };
    assertEquals(ErrorCode.LOCK_LOST, refusal(() -> inTransaction(late)).code());
    assertEquals(1000, Application.balance(id));
  }

  @Test
  void endsTheWaitOfAJoinWithTheTimeoutOfItsTransaction() throws Exception {
    var pool = bean(DataSource.class);
    var ofJdbc = new TransactionTemplate(new DataSourceTransactionManager(pool));
    try (var earlier = pool.getConnection()) {
      earlier.setAutoCommit(false);
      keeper.runWithLock(name, old -> bean(PostgresGuard.class).fence(old, earlier));
      var lock = keeper.lock(name);
      for (var hurried : List.of(transactions(), ofJdbc)) {
        hurried.setTimeout(1);
        var error = refusal(() -> hurried.executeWithoutResult(tx -> fence.join(lock)));
        assertTrue(error.getMessage().matches(".*(its timeout|timed out).*"), error.getMessage());
        assertEquals(Outcome.NOT_DONE, error.outcome());
      }
    }
  }

  @Test
  void installsThroughAWrappedPoolButCommitsNoTransactionOfItsCaller() throws Exception {
    Application.jdbc().execute("create schema wrapped");
    try (var pool = new HikariDataSource()) {
      pool.setJdbcUrl(System.getenv("SPRING_DATASOURCE_URL"));
      pool.setMaximumPoolSize(1);
      pool.setAutoCommit(false);
      pool.setSchema("wrapped");
      var guard =
          new PostgresGuard(new DelegatingDataSource(new TransactionAwareDataSourceProxy(pool)))
              .withTablePerSchema();
      guard.install();
      Application.jdbc().execute("select from wrapped.lockkeeper_fences");
      new TransactionTemplate(new DataSourceTransactionManager(pool))
          .executeWithoutResult(
              tx -> {
                new JdbcTemplate(pool).execute("select 1");
                assertEquals(ErrorCode.INVALID, refusal(guard::install).code());
              });
      var own = pool.getConnection();
      own.createStatement().execute("update public.accounts set balance = 0 where id = " + id);
      var sharing =
          new DelegatingDataSource(pool) {
            @Override
            public Connection getConnection() {
              return own;
            }
          };
      assertEquals(ErrorCode.INVALID, refusal(new PostgresGuard(sharing)::install).code());
      assertEquals(1000, Application.balance(id));
    }
  }

  @Test
  void refusesAnInnerTransactionThatWouldWaitForTheOuterOne() throws Exception {
    var lock = keeper.lock(name);
    var other = keeper.lock(name + "/other");
    var inner = transactions();
    inner.setPropagationBehavior(TransactionTemplate.PROPAGATION_REQUIRES_NEW);
    Supplier<Integer> nested =
        () -> {
          fence.join(lock);
          inner.executeWithoutResult(tx -> fence.join(other));
          return inner.execute(
              tx -> {
                fence.join(lock);
                return clear();
              });
        };
    var error = refusal(() -> inTransaction(nested));
    assertTrue(error.getMessage().contains("call guard.raise(lock)"), error.getMessage());
    assertEquals(1000, Application.balance(id));
    bean(PostgresGuard.class).raise(lock);
    assertEquals(1, inTransaction(nested));
  }

  @Test
  void refusesAConnectionThatTheTransactionOfAnotherManagerHasOnlyBound() throws Exception {
    var lock = keeper.lock(name);
    try (var pool = new HikariDataSource()) {
      pool.setJdbcUrl(System.getenv("SPRING_DATASOURCE_URL"));
      pool.setMaximumPoolSize(1);
      pool.setAutoCommit(false);
      var foreign = new TransactionFence(new PostgresGuard(pool));
      var error =
          inTransaction(
              () -> {
                new JdbcTemplate(pool).execute("select 1");
                return refusal(() -> foreign.join(lock));
              });
      assertTrue(error.getMessage().contains("does not use the data source"), error.getMessage());
    }
  }

  @Test
  void neitherRefusesNorLimitsWhereAGuardCannotWaitForTheRowsOfItsThread() throws Exception {
    var lock = keeper.lock(name);
    var guard = new PostgresGuard(bean(DataSource.class), Duration.ofMinutes(1));
    var limits = new ArrayList<String>();
    Runnable guarded =
        () ->
            guard.transaction(
                lock,
                tx -> {
                  var row = tx.prepare("show lock_timeout").executeQuery();
                  return row.next() && limits.add(row.getString(1));
                });
    var afterwards =
        new TransactionSynchronization() {
          @Override
          public void afterCommit() {
            guarded.run();
          }

          @Override
          public void afterCompletion(int status) {
            guarded.run();
          }
        };
    var readOnly = transactions();
    readOnly.setReadOnly(true);
    var elsewhere = new DriverManagerDataSource(System.getenv("SPRING_DATASOURCE_URL"));
    transactions()
        .executeWithoutResult(
            tx -> TransactionSynchronizationManager.registerSynchronization(afterwards));
    readOnly.executeWithoutResult(tx -> guarded.run());
    new TransactionTemplate(new DataSourceTransactionManager(elsewhere))
        .executeWithoutResult(tx -> guarded.run());
    assertEquals(List.of("0", "0", "0", "0"), limits);
  }

  @Test
  void fencesOnAPoolOfOneAndLimitsTheWaitOfAGuardForThatConnection() throws Exception {
    var lock = keeper.lock(name);
    try (var pool = new HikariDataSource()) {
      pool.setJdbcUrl(System.getenv("SPRING_DATASOURCE_URL"));
      pool.setMaximumPoolSize(1);
      pool.setConnectionTimeout(0);
      var single = new TransactionTemplate(new DataSourceTransactionManager(pool));
      single.executeWithoutResult(tx -> new TransactionFence(new PostgresGuard(pool)).join(lock));
      var guard = new PostgresGuard(pool, Duration.ofMillis(100));
      var error = single.execute(tx -> refusal(() -> guard.raise(lock)));
      assertTrue(error.getMessage().contains("the pool has had no connection"), error.getMessage());
      assertFalse(Thread.interrupted());
      assertEquals(ErrorCode.INVALID, single.execute(tx -> refusal(() -> fence.join(lock))).code());
    }
  }

  @Test
  void refusesAGuardInsideATransactionAlsoThroughAWrapperOfThePool() throws Exception {
    var lock = keeper.lock(name);
    var pool = bean(DataSource.class);
    var wrapper = new DelegatingDataSource(pool);
    var onWrapper = new TransactionTemplate(new DataSourceTransactionManager(wrapper));
    for (var outer : List.of(transactions(), onWrapper)) {
      for (var source : List.of(pool, wrapper, new TransactionAwareDataSourceProxy(pool))) {
        var guard = new PostgresGuard(source);
        var error = outer.execute(tx -> refusal(() -> guard.transaction(lock, inner -> clear())));
        assertEquals(ErrorCode.INVALID, error.code());
        assertEquals(Outcome.NOT_DONE, error.outcome());
        assertTrue(error.getMessage().contains("TransactionFence.join"), error.getMessage());
      }
    }
    assertEquals(1000, Application.balance(id));
  }
}
