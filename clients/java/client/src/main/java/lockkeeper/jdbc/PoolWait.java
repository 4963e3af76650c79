package lockkeeper.jdbc;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.concurrent.CompletableFuture;
import javax.sql.DataSource;

/**
 * Limits the wait for a connection by a thread that may itself hold the pool's last one. Some pools
 * wait forever, and JDBC has no per-call timeout, so this class interrupts the thread.
 */
final class PoolWait {
  private final Thread thread = Thread.currentThread();
  private boolean isOver;
  private boolean hasInterrupted;

  private PoolWait() {}

  static Connection borrow(DataSource source, long limitMs) throws SQLException {
    var wait = new PoolWait();
    var timer = new CompletableFuture<Void>().completeOnTimeout(null, limitMs, MILLISECONDS);
    var _ = timer.thenRun(wait::interrupt);
    try {
      return source.getConnection();
    } catch (SQLException | RuntimeException error) {
      if (!wait.end()) throw error;
      throw new SQLException(
          "the pool has had no connection for "
              + limitMs
              + " ms, and the transaction of this thread has one of them",
          error);
    } finally {
      wait.end();
      timer.cancel(false);
    }
  }

  @SuppressWarnings("Interruption") // end() clears the interrupt again.
  private synchronized void interrupt() {
    if (isOver) return;
    hasInterrupted = true;
    thread.interrupt();
  }

  private synchronized boolean end() {
    if (hasInterrupted && !isOver) {
      var _ = Thread.interrupted();
    }
    isOver = true;
    return hasInterrupted;
  }
}
