package lockkeeper;

import java.util.Optional;
import lockkeeper.v1.Refusal;
import lockkeeper.v1.RefusalCode;

/**
 * The error that this library's calls throw. Repeat work only if the outcome is
 * {@link Outcome#NOT_DONE}.
 */
public final class LockkeeperException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final ErrorCode code;
  private final Outcome outcome;
  private RefusalCode refusal = RefusalCode.REFUSAL_CODE_UNSPECIFIED;
  private String result;
  private boolean isMaxHoldExceeded;

  /** Creates an error, for example for a guard of your own. The cause may be null. */
  public LockkeeperException(ErrorCode code, Outcome outcome, String message, Throwable cause) {
    super(message, cause);
    this.code = code;
    this.outcome = outcome;
  }

  LockkeeperException(ErrorCode code, String message) {
    this(code, Outcome.NOT_DONE, message, null);
  }

  /** Returns why the call has failed. */
  public ErrorCode code() {
    return code;
  }

  /** Returns whether the work was done. */
  public Outcome outcome() {
    return outcome;
  }

  /**
   * Returns the result of the work of {@link Once}, if the error occurred after the work returned.
   */
  public Optional<String> result() {
    return Optional.ofNullable(result);
  }

  /** Returns true if the lock was lost because it has reached its maximum hold. */
  public boolean isMaxHoldExceeded() {
    return isMaxHoldExceeded;
  }

  LockkeeperException withMaxHoldExceeded(boolean isExceeded) {
    isMaxHoldExceeded = isExceeded;
    return this;
  }

  static LockkeeperException of(Refusal refusal) {
    var code =
        switch (refusal.getCode()) {
          case REFUSAL_CODE_INVALID -> ErrorCode.INVALID;
          case REFUSAL_CODE_CONFLICT -> ErrorCode.CONFLICT;
          case REFUSAL_CODE_DEADLOCK -> ErrorCode.DEADLOCK;
          case REFUSAL_CODE_LIMIT -> ErrorCode.LIMIT;
          case REFUSAL_CODE_UNAUTHENTICATED -> ErrorCode.UNAUTHENTICATED;
          case REFUSAL_CODE_PERMISSION_DENIED -> ErrorCode.PERMISSION_DENIED;
          case REFUSAL_CODE_NOT_HELD -> ErrorCode.LOCK_LOST;
          case REFUSAL_CODE_NO_LEADER,
              REFUSAL_CODE_NOT_LEADER,
              REFUSAL_CODE_BUSY,
              REFUSAL_CODE_STOPPING,
              REFUSAL_CODE_INTERNAL,
              REFUSAL_CODE_WRONG_CLUSTER ->
              ErrorCode.UNAVAILABLE;
          default -> ErrorCode.REFUSED;
        };
    var error = new LockkeeperException(code, refusal.getMessage());
    error.refusal = refusal.getCode();
    return error;
  }

  static LockkeeperException unavailable(String message) {
    return new LockkeeperException(ErrorCode.UNAVAILABLE, message);
  }

  static LockkeeperException broken(Throwable cause) {
    return new LockkeeperException(
        ErrorCode.UNAVAILABLE, Outcome.NOT_DONE, "the client has failed: " + cause, cause);
  }

  static LockkeeperException closed() {
    return new LockkeeperException(ErrorCode.CLOSED, "this keeper is closed; connect again");
  }

  static LockkeeperException afterWork(ErrorCode code, String problem, String result) {
    var error =
        new LockkeeperException(
            code, Outcome.DONE, "the work is done, but " + problem + "; do not repeat it", null);
    error.result = result;
    return error;
  }

  /**
   * Wraps a NOT_DONE error as UNKNOWN, because earlier steps of the work may have had an effect.
   */
  LockkeeperException thrownByWork() {
    if (outcome != Outcome.NOT_DONE) return this;
    var message = "the work has failed, and may have had an effect: " + getMessage();
    return new LockkeeperException(code, Outcome.UNKNOWN, message, this)
        .withMaxHoldExceeded(isMaxHoldExceeded);
  }

  boolean is(RefusalCode wanted) {
    return refusal == wanted;
  }

  boolean isRefusal() {
    return !is(RefusalCode.REFUSAL_CODE_UNSPECIFIED);
  }

  boolean isDenial() {
    return code == ErrorCode.UNAUTHENTICATED || code == ErrorCode.PERMISSION_DENIED;
  }

  boolean endsSession() {
    return is(RefusalCode.REFUSAL_CODE_SESSION_EXPIRED)
        || is(RefusalCode.REFUSAL_CODE_SESSION_UNKNOWN)
        || is(RefusalCode.REFUSAL_CODE_SESSION_FOREIGN);
  }

  /** Returns a copy with the caller's stack, because several threads may wait for one failure. */
  LockkeeperException forCaller() {
    var copy = new LockkeeperException(code, outcome, getMessage(), getCause());
    copy.refusal = refusal;
    return copy.withMaxHoldExceeded(isMaxHoldExceeded);
  }
}
