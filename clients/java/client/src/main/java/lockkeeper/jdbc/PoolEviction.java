package lockkeeper.jdbc;

import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Map;
import java.util.Optional;
import javax.sql.DataSource;

/** Evicts a connection from its pool. JDBC has no call for that, and pools differ. */
final class PoolEviction {
  /**
   * The pools that replace a connection closed underneath them. Maps the package of each pool's
   * statements to the class of its data source.
   */
  private static final Map<String, String> RECOVERING =
      Map.of(
          "com.zaxxer.hikari.", "HikariDataSource",
          "com.mchange.v2.c3p0.", "PooledDataSource",
          "com.alibaba.druid.pool.", "DruidDataSource",
          "org.apache.commons.dbcp2.", "BasicDataSource",
          "org.apache.tomcat.dbcp.dbcp2.", "BasicDataSource",
          "org.apache.tomcat.jdbc.pool.", "DataSourceProxy");

  private static final String OF_TOMCAT = "org.apache.tomcat.jdbc.pool.PooledConnection";
  private static final String OF_DRIVER = "org.postgresql.PGConnection";

  private PoolEviction() {}

  /** Returns false if the pool might lend this connection again after {@link #discard}. */
  static boolean replaces(DataSource source, Connection connection) throws SQLException {
    // Identify the pool by its statements' class, which Spring's proxies do not hide, or else by
    // the data source.
    try (var statement = connection.createStatement()) {
      Object maker =
          Proxy.isProxyClass(statement.getClass())
              ? Proxy.getInvocationHandler(statement)
              : statement;
      for (var pool : RECOVERING.entrySet()) {
        if (maker.getClass().getName().startsWith(pool.getKey())
            || wraps(source, pool.getKey() + pool.getValue())) return true;
      }
    }
    return unwrap(connection, OF_TOMCAT).isPresent();
  }

  /** Ends the session on the server. The caller must still close the connection. */
  static void discard(Connection connection) throws SQLException {
    // Abort the driver's connection, because c3p0 and Agroal lose a slot if their handle is
    // aborted. The driver does not unwrap a connection that is already closed.
    var physical = (Connection) unwrap(connection, OF_DRIVER).orElse(connection);
    if (!physical.isClosed()) physical.abort(Runnable::run);
    unwrap(connection, OF_TOMCAT).ifPresent(PoolEviction::markDiscarded);
    try {
      connection.rollback();
    } catch (SQLException expected) {
      // This error tells the pool that the connection is closed.
    }
  }

  static boolean wraps(DataSource source, String className) {
    try {
      return source.isWrapperFor(classOf(className, source));
    } catch (ClassNotFoundException | SQLException | UnsupportedOperationException unknown) {
      return false;
    }
  }

  /**
   * Tells Tomcat's pool directly, because some of its releases never notice a closed connection.
   */
  private static void markDiscarded(Object pooled) {
    try {
      pooled.getClass().getMethod("setDiscarded", boolean.class).invoke(pooled, true);
    } catch (ReflectiveOperationException error) {
      throw new IllegalStateException("Tomcat's pool keeps a closed connection", error);
    }
  }

  private static Optional<Object> unwrap(Connection connection, String className) {
    try {
      var type = classOf(className, connection);
      return Optional.<Object>ofNullable(connection.unwrap(type)).filter(type::isInstance);
    } catch (ClassNotFoundException | SQLException | RuntimeException unknown) {
      return Optional.empty();
    }
  }

  /**
   * Falls back to the context loader, because a pool's loader may not see the application's
   * classes.
   */
  private static Class<?> classOf(String name, Object neighbour) throws ClassNotFoundException {
    try {
      return Class.forName(name, false, neighbour.getClass().getClassLoader());
    } catch (ClassNotFoundException hidden) {
      return Class.forName(name, false, Thread.currentThread().getContextClassLoader());
    }
  }
}
