package lockkeeper.jdbc;

/** Builds the statements that set the timeouts of a guarded transaction until it ends. */
record Limits(long idleMs) {
  /** The limit for lock waits, long enough to outlast a frozen holder's transaction. */
  long waitMs() {
    return Math.min(2 * idleMs, Integer.MAX_VALUE);
  }

  String ofIdleTime() {
    return "set local idle_in_transaction_session_timeout = " + idleMs;
  }

  /**
   * Builds a TCP timeout, because the idle timeout misses a holder that freezes while reading a
   * result. Needs PostgreSQL 12.
   */
  String ofUnreadResults() {
    return "select set_config('tcp_user_timeout', '"
        + idleMs
        + "', true) where current_setting('tcp_user_timeout', true) is not null";
  }

  /**
   * Builds a query that sets the lock timeout and returns a row. It does neither if a timeout is
   * already set.
   */
  String ofLockWaits() {
    return "select set_config('lock_timeout', '"
        + waitMs()
        + "', true) where current_setting('lock_timeout') = '0'";
  }
}
