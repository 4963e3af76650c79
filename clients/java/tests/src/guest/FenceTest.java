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
import java.util.concurrent.atomic.AtomicInteger;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;
import lockkeeper.jdbc.PostgresGuard;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.postgresql.ds.PGSimpleDataSource;

/** Tries the caller's own transaction, and the settings of real pools and drivers. */
@Timeout(120)
class FenceTest {
  private static final String IDLE_LIMIT = "show idle_in_transaction_session_timeout";

  private final HikariDataSource pool = Pools.open(System.getenv("DATABASE_URL"));
  private final PostgresGuard guard = new PostgresGuard(pool, Duration.ofMinutes(1));
  private final String name = KeeperTest.newName();
  private final String insert = "insert into counters (name) values ('" + name + "')";
  private final String stored = "select count(*) from counters where name = '" + name + "'";
  private Keeper keeper;
  private Held lock;

  @BeforeEach
  void open() throws InterruptedException {
    keeper = KeeperTest.connect();
    lock = keeper.lock(name);
  }

  @AfterEach
  void close() {
    keeper.close();
    pool.close();
  }

  private static String query(Connection connection, String sql) throws SQLException {
    try (var statement = connection.createStatement()) {
      return statement.execute(sql) && statement.getResultSet().next()
          ? statement.getResultSet().getString(1)
          : "";
    }
  }

  private ErrorCode refusal(Connection connection) {
    return assertThrows(LockkeeperException.class, () -> guard.fence(lock, connection)).code();
  }

  @Test
  void refusesWithoutATransactionAndLimitsOnlyAFencedOne() throws SQLException {
    guard.install();
    try (var connection = pool.getConnection()) {
      assertEquals(ErrorCode.INVALID, refusal(connection));
      assertTrue(connection.getAutoCommit());
      connection.setAutoCommit(false);
      guard.fence(lock, connection);
      assertEquals("1min", query(connection, IDLE_LIMIT));
      connection.commit();
      assertEquals("0", query(connection, IDLE_LIMIT));
    }
  }

  @Test
  void needsACommittedTokenAboveReadCommitted() throws SQLException {
    pool.setTransactionIsolation("TRANSACTION_REPEATABLE_READ");
    pool.setAutoCommit(false);
    guard.install();
    try (var connection = pool.getConnection()) {
      assertEquals(ErrorCode.INVALID, refusal(connection));
    }
    guard.raise(lock);
    try (var connection = pool.getConnection()) {
      guard.fence(lock, connection);
      connection.commit();
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "&preferQueryMode=simple",
        "&preferQueryMode=extendedForPrepared",
        "&preferQueryMode=extendedCacheEverything",
        "&autosave=always",
        "&autosave=conservative",
        "&autosave=always&cleanupSavepoints=true",
        "&autosave=conservative&cleanupSavepoints=true",
        "&autosave=always&preferQueryMode=simple"
      })
  void worksWithTheOptionsOfTheDriver(String options) throws SQLException {
    pool.setJdbcUrl(pool.getJdbcUrl() + options);
    pool.setTransactionIsolation("TRANSACTION_SERIALIZABLE");
    guard.install();
    var attempts = new AtomicInteger();
    guard.transaction(
        lock,
        tx -> {
          tx.update(insert);
          try {
            if (attempts.incrementAndGet() == 1)
              tx.update("do $$ begin raise serialization_failure; end $$");
            return null;
          } catch (SQLException conflict) {
            throw new IllegalStateException(conflict);
          }
        });
    PostgresGuard.Work<Object> reachesAround =
        tx -> {
          tx.prepare("select 1").getConnection().rollback();
          throw new SQLException("conflict", "40001");
        };
    assertEquals(
        Outcome.UNKNOWN,
        assertThrows(LockkeeperException.class, () -> guard.transaction(lock, reachesAround))
            .outcome());
    try (var connection = pool.getConnection()) {
      connection.setAutoCommit(false);
      guard.fence(lock, connection);
      query(
          connection, "update lockkeeper_fences set token = token + 1 where name = '" + name + "'");
      connection.commit();
      assertEquals(ErrorCode.LOCK_LOST, refusal(connection));
      query(connection, "delete from counters where name = '" + name + "'");
      assertThrows(SQLException.class, connection::commit);
      assertEquals("1", query(connection, stored));
    }
  }

  @Test
  void keepsTheSchemaOfAPoolWithoutAutoCommitAlsoWhenItRefuses() throws SQLException {
    var schema = "shop" + Math.abs((long) name.hashCode());
    try (var plain = Pools.open(System.getenv("DATABASE_URL"));
        var connection = plain.getConnection()) {
      query(connection, "create schema " + schema);
    }
    pool.setAutoCommit(false);
    pool.setSchema(schema);
    var wrapped =
        new PostgresGuard(
            new PGSimpleDataSource() {
              @Override
              public Connection getConnection() throws SQLException {
                return pool.getConnection();
              }
            });
    assertEquals(
        ErrorCode.INVALID, assertThrows(LockkeeperException.class, wrapped::install).code());
    guard.install();
    guard.transaction(lock, tx -> tx.update("create table parcels ()"));
    try (var connection = pool.getConnection()) {
      assertFalse(connection.getAutoCommit());
      assertEquals(schema, connection.getSchema());
      assertEquals("0", query(connection, "select count(*) from " + schema + ".parcels"));
    }
  }
}
