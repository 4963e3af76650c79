package lockkeeper.spring;

import lockkeeper.ErrorCode;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;

/** Makes the errors of this module, all of which prevent a step. */
final class Errors {
  private Errors() {}

  static LockkeeperException refusal(ErrorCode code, String message) {
    return new LockkeeperException(code, Outcome.NOT_DONE, message, null);
  }

  static <T> T present(String what, T value) {
    if (value == null) throw refusal(ErrorCode.INVALID, what + " is null");
    return value;
  }
}
