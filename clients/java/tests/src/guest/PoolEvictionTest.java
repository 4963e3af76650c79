package guest;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.alibaba.druid.pool.DruidDataSource;
import com.mchange.v2.c3p0.ComboPooledDataSource;
import com.zaxxer.hikari.HikariDataSource;
import conformance.Pools;
import io.agroal.api.AgroalDataSource;
import io.agroal.api.configuration.supplier.AgroalDataSourceConfigurationSupplier;
import io.agroal.api.configuration.supplier.AgroalPropertiesReader;
import io.agroal.api.exceptionsorter.PostgreSQLExceptionSorter;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Map;
import javax.sql.DataSource;
import lockkeeper.Held;
import lockkeeper.Internals;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;
import lockkeeper.jdbc.PostgresGuard;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Each pool has one connection and tests none, so the next query meets what the guard has left. */
@Timeout(120)
class PoolEvictionTest {
  private static final int WAIT_MS = 30_000;

  enum Kind {
    HIKARI,
    C3P0,
    DRUID,
    DBCP,
    TOMCAT_DBCP,
    TOMCAT
  }

  private final HikariDataSource observer = Pools.open(System.getenv("DATABASE_URL"));
  private final String url = observer.getJdbcUrl() + "&user=" + observer.getUsername();
  private final String name = KeeperTest.newName();
  private Keeper keeper;
  private Held lock;
  private DataSource pool;

  @BeforeEach
  void takeLock() throws InterruptedException {
    keeper = KeeperTest.connect();
    lock = keeper.lock(name);
    new PostgresGuard(observer).install();
  }

  @AfterEach
  void close() throws ReflectiveOperationException {
    Internals.tearDown(keeper);
    observer.close();
    pool.getClass().getMethod("close").invoke(pool);
  }

  @ParameterizedTest
  @EnumSource
  void replacesTheConnectionAfterAReadOnlyError(Kind kind) throws Exception {
    pool = open(kind);
    for (var source : new DataSource[] {pool, hidden(DataSource.class, pool)}) {
      int old = backend();
      failWith(source, "25006");
      while (query(observer, "select count(*) from pg_stat_activity where pid = " + old) > 0)
        Thread.sleep(10);
      assertNotEquals(old, backend());
    }
    assertWritable();
  }

  @ParameterizedTest
  @EnumSource
  void keepsTheConnectionOfFailedWork(Kind kind) throws Exception {
    pool = open(kind);
    int old = backend();
    failWith(pool, "23505");
    // HikariCP itself drops a connection after this state.
    if (kind != Kind.HIKARI) failWith(pool, "0A000");
    assertEquals(old, backend());
    assertWritable();
  }

  @ParameterizedTest
  @EnumSource
  void replacesAConnectionThatTheServerHasEnded(Kind kind) throws Exception {
    pool = open(kind);
    failByDisconnect();
    assertWritable();
  }

  @Test
  void keepsThePlaceOfAnEndedConnectionInAgroal() throws Exception {
    var settings = new AgroalDataSourceConfigurationSupplier();
    settings
        .connectionPoolConfiguration()
        .maxSize(1)
        .acquisitionTimeout(Duration.ofMillis(WAIT_MS))
        .exceptionSorter(new PostgreSQLExceptionSorter())
        .connectionFactoryConfiguration()
        .jdbcUrl(url);
    pool = AgroalDataSource.from(settings);
    failByDisconnect();
    assertWritable();
  }

  @Test
  void replacesAConnectionThatLacksAFeatureBeforeTheWork() throws Exception {
    pool = open(Kind.DBCP);
    try (var connection = observer.getConnection();
        var statement = connection.createStatement()) {
      statement.execute(
          "create or replace function refuse() returns trigger language plpgsql as $$ begin raise"
              + " sqlstate '0A000'; end $$; create or replace trigger refuse before insert on"
              + " lockkeeper_fences for each row when (new.name = '"
              + name
              + "') execute function refuse()");
      int old = backend();
      failWith(pool, "0A000");
      statement.execute("drop function refuse cascade");
      assertNotEquals(old, backend());
    }
    assertWritable();
  }

  @Test
  void leavesTheConnectionInAPoolThatWouldNotReplaceIt() throws Exception {
    var settings = Map.of("jdbcUrl", url, "maxSize", "1");
    pool = AgroalDataSource.from(new AgroalPropertiesReader().readProperties(settings));
    int old = backend();
    failWith(pool, "25006");
    assertEquals(old, backend());
    assertWritable();
  }

  private void failByDisconnect() throws SQLException {
    var end = "select pg_terminate_backend(" + backend() + ", " + WAIT_MS + ")::int";
    assertThrows(
        LockkeeperException.class,
        () -> new PostgresGuard(pool).transaction(lock, tx -> query(observer, end)));
  }

  private void failWith(DataSource source, String state) {
    var sql = "do $$ begin raise sqlstate '" + state + "'; end $$";
    var error =
        assertThrows(
            LockkeeperException.class,
            () -> new PostgresGuard(source).transaction(lock, tx -> tx.update(sql)));
    assertEquals(Outcome.NOT_DONE, error.outcome());
    assertEquals(state, ((SQLException) error.getCause()).getSQLState());
  }

  private void assertWritable() throws SQLException {
    query(pool, "insert into counters values ('" + name + "', 1) returning n");
    new PostgresGuard(pool)
        .transaction(lock, tx -> tx.update("update counters set n = n + 1 where name = ?", name));
    assertEquals(2, query(observer, "select n from counters where name = '" + name + "'"));
  }

  private int backend() throws SQLException {
    return query(pool, "select pg_backend_pid()");
  }

  private static int query(DataSource source, String sql) throws SQLException {
    try (var connection = source.getConnection();
        var statement = connection.createStatement();
        var rows = statement.executeQuery(sql)) {
      rows.next();
      return rows.getInt(1);
    }
  }

  /** Wraps a data source and its connections, as Spring does, but does not say what it wraps. */
  private static <T> T hidden(Class<T> type, Object target) {
    return type.cast(
        Proxy.newProxyInstance(
            PoolEvictionTest.class.getClassLoader(),
            new Class<?>[] {type},
            (proxy, method, arguments) -> {
              if (method.getName().equals("isWrapperFor")) return false;
              try {
                var result = method.invoke(target, arguments);
                return method.getName().equals("getConnection")
                    ? hidden(Connection.class, result)
                    : result;
              } catch (InvocationTargetException error) {
                throw error.getCause();
              }
            }));
  }

  private DataSource open(Kind kind) {
    return switch (kind) {
      case HIKARI -> Pools.open(System.getenv("DATABASE_URL"));
      case C3P0 -> {
        var c3p0 = new ComboPooledDataSource();
        c3p0.setJdbcUrl(url);
        c3p0.setMinPoolSize(1);
        c3p0.setInitialPoolSize(1);
        c3p0.setMaxPoolSize(1);
        c3p0.setCheckoutTimeout(WAIT_MS);
        yield c3p0;
      }
      case DRUID -> {
        var druid = new DruidDataSource();
        druid.setUrl(url);
        druid.setMaxActive(1);
        druid.setMaxWait(WAIT_MS);
        yield druid;
      }
      case DBCP -> {
        var dbcp = new org.apache.commons.dbcp2.BasicDataSource();
        dbcp.setUrl(url);
        dbcp.setMaxTotal(1);
        dbcp.setTestOnBorrow(false);
        dbcp.setMaxWait(Duration.ofMillis(WAIT_MS));
        yield dbcp;
      }
      case TOMCAT_DBCP -> {
        var dbcp = new org.apache.tomcat.dbcp.dbcp2.BasicDataSource();
        dbcp.setUrl(url);
        dbcp.setMaxTotal(1);
        dbcp.setTestOnBorrow(false);
        dbcp.setMaxWait(Duration.ofMillis(WAIT_MS));
        yield dbcp;
      }
      case TOMCAT -> {
        var tomcat = new org.apache.tomcat.jdbc.pool.DataSource();
        tomcat.setDriverClassName("org.postgresql.Driver");
        tomcat.setUrl(url);
        tomcat.setInitialSize(1);
        tomcat.setMinIdle(1);
        tomcat.setMaxIdle(1);
        tomcat.setMaxActive(1);
        tomcat.setMaxWait(WAIT_MS);
        yield tomcat;
      }
    };
  }
}
