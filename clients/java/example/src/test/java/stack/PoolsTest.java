package stack;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.springframework.transaction.TransactionDefinition.ISOLATION_REPEATABLE_READ;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_SUPPORTS;
import static stack.Application.bean;
import static stack.Steps.all;
import static stack.Steps.in;
import static stack.Steps.request;
import static stack.Steps.transaction;

import com.zaxxer.hikari.HikariDataSource;
import jakarta.persistence.EntityManagerFactory;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiPredicate;
import javax.sql.DataSource;
import lockkeeper.Claim;
import lockkeeper.ErrorCode;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import lockkeeper.internal.Connections;
import lockkeeper.jdbc.PostgresGuard;
import lockkeeper.spring.TransactionFence;
import org.hibernate.Session;
import org.hibernate.SessionFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.ThrowingConsumer;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import stack.Requests.Step;

/** Tries pools that are empty, that answer for the driver, or that turn autocommit off. */
@Timeout(240)
class PoolsTest {
  private final long id = Application.newAccount();
  private final String name = "accounts/" + id;
  private final Keeper keeper = bean(Keeper.class);

  private Step take(Claim claim) {
    return () -> keeper.acquire(claim).close();
  }

  /** Its connections do not pass on the calls of setReadOnly that match. */
  private static DataSource answering(BiPredicate<Boolean, Boolean> oldAndNew) {
    return new DelegatingDataSource(bean(DataSource.class)) {
      @Override
      public Connection getConnection() throws SQLException {
        var real = super.getConnection();
        return (Connection)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {Connection.class},
                (proxy, method, given) -> {
                  if (method.getName().equals("setReadOnly")
                      && oldAndNew.test(real.isReadOnly(), (Boolean) given[0])) return null;
                  try {
                    return method.invoke(real, given);
                  } catch (InvocationTargetException failure) {
                    throw failure.getCause();
                  }
                });
      }
    };
  }

  private static TransactionTemplate repeatableOn(DataSource source) {
    var transactions = new TransactionTemplate(new DataSourceTransactionManager(source));
    transactions.setIsolationLevel(ISOLATION_REPEATABLE_READ);
    return transactions;
  }

  private static void assertRefused(Step step) {
    assertEquals(ErrorCode.INVALID, assertThrows(LockkeeperException.class, step::run).code());
  }

  @Test
  void findsAnOldSnapshotBehindAPoolThatRemembersItsSettings() throws Exception {
    var source = answering(Boolean::equals);
    var jdbc = new JdbcTemplate(source);
    var lock = take(Claim.exclusive(name));
    var reader = take(Claim.shared(name));
    Step read = () -> jdbc.execute("select from accounts");
    Step write = () -> jdbc.update("update accounts set balance = balance + 1 where id = ?", id);
    Step refusals = () -> List.of(lock, all(reader, lock)).forEach(PoolsTest::assertRefused);
    in(repeatableOn(source), read, refusals, write).run();
    in(repeatableOn(source), take(Claim.exclusive(name + "/a")), reader, lock, write).run();
    assertEquals(1002, Application.balance(id));
    Step raiseLevel = () -> jdbc.execute("set transaction isolation level serializable");
    var plain = new TransactionTemplate(new DataSourceTransactionManager(source));
    assertRefused(in(plain, raiseLevel, read, lock));
  }

  @Test
  void refusesOnlyAboveReadCommittedIfThePoolHidesTheAnswer() throws Exception {
    var source = answering((_, _) -> true);
    var jdbc = new JdbcTemplate(source);
    var lock = take(Claim.exclusive(name));
    Step write = () -> jdbc.update("update accounts set balance = balance + 1 where id = ?", id);
    in(repeatableOn(source), write, () -> assertRefused(lock)).run();
    in(new TransactionTemplate(new DataSourceTransactionManager(source)), write, lock).run();
    assertEquals(1002, Application.balance(id));
  }

  /** Others have all connections that this thread does not have already. */
  private static Step withEmptyPool(Step step) {
    return () -> {
      var pool = bean(HikariDataSource.class);
      List<Connection> taken = new ArrayList<>();
      try {
        while (pool.getHikariPoolMXBean().getActiveConnections() < pool.getMaximumPoolSize())
          taken.add(pool.getConnection());
        step.run();
      } finally {
        for (var each : taken) each.close();
      }
    };
  }

  @Test
  void raisesATokenOnTheConnectionThatItsThreadKeeps() throws Exception {
    var guard = bean(PostgresGuard.class);
    var accounts = bean(Application.Accounts.class);
    var query = "select token from lockkeeper_fences where name = ?";
    try (var lock = keeper.lock(name)) {
      Step deposit = () -> accounts.findById(id).orElseThrow().balance++;
      var fenced = transaction(() -> bean(TransactionFence.class).join(lock), deposit);
      Step raise = () -> guard.raise(lock);
      request(accounts::count, withEmptyPool(raise)).run();
      assertEquals(lock.token(), Application.jdbc().queryForObject(query, Long.class, name));
      request(accounts::count, withEmptyPool(all(raise, fenced))).run();
      Step read = () -> Application.balance(id);
      Steps.with(PROPAGATION_SUPPORTS, read, withEmptyPool(all(raise, read))).run();
    }
    assertEquals(1001, Application.balance(id));
  }

  /** Runs the step as open-in-view does, with a session whose connection has no autocommit. */
  private void inSessionWithoutAutocommit(ThrowingConsumer<Session> step) throws Throwable {
    var factory = bean(EntityManagerFactory.class);
    try (var connection = bean(DataSource.class).getConnection();
        var session =
            factory
                .unwrap(SessionFactory.class)
                .withOptions()
                .connection(connection)
                .openSession()) {
      connection.setAutoCommit(false);
      connection.setTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ);
      session.find(Application.Account.class, id);
      connection.commit();
      TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(session));
      try {
        step.accept(session);
      } finally {
        TransactionSynchronizationManager.unbindResource(factory);
      }
    }
  }

  @Test
  void leavesNoSnapshotOfARefreshToTheNextLock() throws Throwable {
    inSessionWithoutAutocommit(
        session -> {
          take(Claim.exclusive(name + "/first")).run();
          Application.jdbc().update("update accounts set balance = 1100 where id = ?", id);
          take(Claim.exclusive(name)).run();
          assertEquals(1100, session.find(Application.Account.class, id).balance);
          assertFalse(session.doReturningWork(Connections::hasBegun));
        });
  }

  @Test
  void refusesALockAfterAQueryOutsideATransactionHasTakenASnapshot() throws Throwable {
    inSessionWithoutAutocommit(
        session -> {
          session.clear();
          session.find(Application.Account.class, id);
          assertRefused(take(Claim.exclusive(name)));
          take(Claim.shared(name)).run();
          session.doWork(Connection::commit);
          take(Claim.exclusive(name)).run();
        });
  }

  @Test
  void endsNoTransactionThatTheProgramHasBegunWithoutAutocommit() throws Throwable {
    var write = "update accounts set balance = 5 where id = " + id;
    inSessionWithoutAutocommit(
        session -> {
          session.doWork(
              connection ->
                  connection.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED));
          session.doWork(connection -> connection.createStatement().execute(write));
          take(Claim.exclusive(name)).run();
          session.doWork(Connection::commit);
        });
    assertEquals(5, Application.balance(id));
  }
}
