package lockkeeper.jdbc;

/** The statements that limit a transaction of a guard. They last until it ends. */
record Limits(long idleMs) {
  /** This outlasts the transaction of a frozen holder, for which a wait is right. */
  long waitMs() {
    return Math.min(2 * idleMs, Integer.MAX_VALUE);
  }

  String ofIdleTime() {
    return "set local idle_in_transaction_session_timeout = " + idleMs;
  }

  /** A holder that is frozen during a large result is not idle. This needs PostgreSQL 12. */
  String ofUnreadResults() {
    return "select set_config('tcp_user_timeout', '"
        + idleMs
        + "', true) where current_setting('tcp_user_timeout', true) is not null";
  }

  /** It returns a row unless the application has its own limit, which then stays. */
  String ofLockWaits() {
    return "select set_config('lock_timeout', '"
        + waitMs()
        + "', true) where current_setting('lock_timeout') = '0'";
  }
}
