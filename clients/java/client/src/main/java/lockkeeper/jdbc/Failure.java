package lockkeeper.jdbc;

import java.sql.SQLException;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import lockkeeper.ErrorCode;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;

final class Failure {
  private Failure() {}

  static LockkeeperException of(Outcome outcome, String message, Exception cause) {
    return new LockkeeperException(
        ErrorCode.DATABASE, outcome, message + ": " + cause.getMessage(), cause);
  }

  static LockkeeperException notDone(String message, SQLException cause) {
    if (hasState(cause, "42P01")) return of(Outcome.NOT_DONE, "call install() first", cause);
    var reason =
        hasState(cause, "55P03")
            ? ", because another transaction keeps the rows of this lock in lockkeeper_fences;"
                + " try again, or find it in pg_stat_activity and end it"
            : "";
    return of(Outcome.NOT_DONE, message + reason, cause);
  }

  static LockkeeperException refusal(String message) {
    return new LockkeeperException(ErrorCode.INVALID, Outcome.NOT_DONE, message, null);
  }

  static void require(boolean condition, String message) {
    if (!condition) throw refusal(message);
  }

  static boolean hasState(Throwable error, String pattern) {
    return error instanceof SQLException sql
        && sql.getSQLState() != null
        && sql.getSQLState().matches(pattern);
  }

  /** Searches the causes too, because libraries and lambdas wrap an {@link SQLException}. */
  static boolean isCausedBy(Throwable error, String pattern) {
    Set<Throwable> seen = Collections.newSetFromMap(new IdentityHashMap<>());
    for (var cause = error; cause != null && seen.add(cause); cause = cause.getCause()) {
      if (hasState(cause, pattern)) return true;
    }
    return false;
  }
}
