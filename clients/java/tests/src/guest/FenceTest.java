package guest;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.zaxxer.hikari.HikariDataSource;
import conformance.Pools;
import java.io.InputStream;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.Internals;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;
import lockkeeper.jdbc.PostgresGuard;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.function.Executable;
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
    Internals.tearDown(keeper);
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

  private static Connection begin(HikariDataSource source) throws SQLException {
    var connection = source.getConnection();
    connection.setAutoCommit(false);
    return connection;
  }

  @Test
  void refusesALockThatEndsDuringTheWaitForItsRows() throws Exception {
    guard.install();
    try (var others = Pools.open(System.getenv("DATABASE_URL"));
        var blocker = begin(others);
        var connection = begin(pool)) {
      guard.fence(lock, blocker);
      var blocked =
          "select pg_blocking_pids(" + query(connection, "select pg_backend_pid()") + ") <> '{}'";
      var refused = CompletableFuture.supplyAsync(() -> refusal(connection));
      Lines.until(() -> query(blocker, blocked).equals("t"));
      lock.release();
      blocker.rollback();
      assertEquals(ErrorCode.LOCK_LOST, refused.join());
      assertThrows(SQLException.class, connection::commit);
    }
  }

  @Test
  void refusesTheCommitOfALockThatHasEndedSinceTheFence() throws SQLException {
    guard.install();
    try (var connection = begin(pool)) {
      guard.fence(lock, connection);
      lock.release();
      var error =
          assertThrows(LockkeeperException.class, () -> guard.assertFenced(lock, connection));
      assertEquals(ErrorCode.LOCK_LOST, error.code());
      assertThrows(SQLException.class, connection::commit);
    }
  }

  @Test
  void limitsOnlyItsOwnWaitForAnEarlierHolder() throws Exception {
    guard.install();
    var impatient = new PostgresGuard(pool, Duration.ofSeconds(1));
    try (var others = Pools.open(System.getenv("DATABASE_URL"));
        var old = begin(others)) {
      guard.fence(lock, old);
      assertEquals("0", query(old, "show lock_timeout"));
      query(old, "set local lock_timeout = '7min'");
      guard.assertFenced(lock, old);
      assertEquals("7min", query(old, "show lock_timeout"));
      lock.release();
      var next = keeper.lock(name);
      Executable fence =
          () -> {
            try (var connection = begin(pool)) {
              impatient.fence(next, connection);
            }
          };
      for (var call : List.of(fence, () -> impatient.raise(next))) {
        var error = assertThrows(LockkeeperException.class, call);
        assertEquals(Outcome.NOT_DONE, error.outcome());
        assertTrue(error.getMessage().contains("another transaction keeps"), error.getMessage());
      }
    }
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void endsTheTransactionOfAHolderThatDoesNotReadItsResult() throws Exception {
    guard.install();
    try (var old = DriverManager.getConnection(pool.getJdbcUrl(), pool.getUsername(), "");
        var connection = begin(pool)) {
      old.setAutoCommit(false);
      new PostgresGuard(pool, Duration.ofSeconds(1)).fence(lock, old);
      // Only this call of the driver leaves a result unread. Its classes make javac warn.
      var copies = old.getClass().getMethod("getCopyAPI").invoke(old);
      var large = "copy (select repeat('x', 10000), generate_series(1, 10000)) to stdout";
      copies.getClass().getMethod("copyOut", String.class).invoke(copies, large);
      lock.release();
      var next = keeper.lock(name);
      guard.fence(next, connection);
      assertTrue(guard.isRaised(next, connection));
    }
  }

  @Test
  @Tag("newest-postgres")
  void letsTheTransactionTimeoutEndAHolderThatIsFrozenInsideABatch() throws Exception {
    guard.install();
    try (var old = DriverManager.getConnection(pool.getJdbcUrl(), pool.getUsername(), "");
        var connection = begin(pool)) {
      query(old, "create temporary table files (body bytea)");
      old.setAutoCommit(false);
      new PostgresGuard(pool, Duration.ofHours(1)).fence(lock, old);
      lock.release();
      var next = keeper.lock(name);
      // The driver reads this when it has sent a part of the batch.
      var frozenUntilOvertaken =
          new InputStream() {
            @Override
            public int read() {
              guard.fence(next, connection);
              return 0;
            }

            @Override
            public int read(byte[] bytes, int offset, int length) {
              bytes[offset] = (byte) read();
              return 1;
            }
          };
      var batch = old.prepareStatement("insert into files values (?)");
      for (int k = 0; k < 3; k++) {
        batch.setBytes(1, new byte[100_000]);
        batch.addBatch();
      }
      batch.setBinaryStream(1, frozenUntilOvertaken, 1);
      batch.addBatch();
      query(old, "set local transaction_timeout = '3s'");
      assertThrows(SQLException.class, batch::executeBatch);
      assertTrue(guard.isRaised(next, connection));
    }
  }

  @Test
  void setsItsLimitsAgainAfterARollbackToASavepoint() throws SQLException {
    guard.install();
    guard.raise(lock);
    try (var connection = begin(pool)) {
      var early = connection.setSavepoint();
      guard.fence(lock, connection);
      connection.rollback(early);
      guard.assertFenced(lock, connection);
      assertEquals("1min", query(connection, IDLE_LIMIT));
      assertEquals("60000", query(connection, "show tcp_user_timeout"));
      connection.commit();
      assertEquals("0", query(connection, "show tcp_user_timeout"));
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
    var repeating = guard.withRetries(1);
    repeating.transaction(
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
        assertThrows(LockkeeperException.class, () -> repeating.transaction(lock, reachesAround))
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
    try (var plain = Pools.open(System.getenv("DATABASE_URL"))) {
      new PostgresGuard(plain).install();
      try (var connection = plain.getConnection()) {
        query(connection, "create schema " + schema);
      }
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
    var second = assertThrows(LockkeeperException.class, guard::install).getMessage();
    assertTrue(second.contains("a second table would fence nothing"), second);
    guard.withTablePerSchema().install();
    guard.transaction(lock, tx -> tx.update("create table parcels ()"));
    try (var connection = pool.getConnection()) {
      assertFalse(connection.getAutoCommit());
      assertEquals(schema, connection.getSchema());
      assertEquals("0", query(connection, "select count(*) from " + schema + ".parcels"));
    }
  }
}
