package lockkeeper.spring;

import java.time.Duration;
import lockkeeper.ErrorCode;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;

/** Creates errors with the outcome NOT_DONE, and validates arguments. */
final class Errors {
  private Errors() {}

  static LockkeeperException refusal(ErrorCode code, String message) {
    return new LockkeeperException(code, Outcome.NOT_DONE, message, null);
  }

  static Duration duration(String what, Duration time) {
    if (present(what, time).isNegative() || time.compareTo(Duration.ofDays(31)) > 0)
      throw refusal(ErrorCode.INVALID, what + " is " + time + "; it must be from 0 to 31 days");
    return time;
  }

  static <T> T present(String what, T value) {
    if (value == null) throw refusal(ErrorCode.INVALID, what + " is null");
    return value;
  }
}
