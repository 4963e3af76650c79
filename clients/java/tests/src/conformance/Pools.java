package conformance;

import com.zaxxer.hikari.HikariDataSource;
import java.net.URI;

/** Opens the databases of the tests. */
public final class Pools {
  private Pools() {}

  /** The pool has one connection, so the next transaction meets whatever the last one has left. */
  public static HikariDataSource open(String url) {
    var uri = URI.create(url);
    var pool = new HikariDataSource();
    // PgBouncer before 1.21 has no named statements.
    pool.setJdbcUrl(
        "jdbc:postgresql://"
            + uri.getHost()
            + ":"
            + uri.getPort()
            + uri.getPath()
            + "?sslmode=disable&prepareThreshold=0");
    pool.setUsername(uri.getUserInfo());
    pool.setMaximumPoolSize(1);
    return pool;
  }
}
