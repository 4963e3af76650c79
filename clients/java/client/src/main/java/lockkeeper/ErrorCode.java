package lockkeeper;

/** Says why a call has failed. Codes may be added, so give a {@code switch} over them a default. */
public enum ErrorCode {
  /** An argument or a setting has a value that is not allowed. */
  INVALID,
  /** The name is suspended, or is used in another way. */
  CONFLICT,
  /** A limit or a quota has been reached. */
  LIMIT,
  /** The credential is missing, invalid, expired or revoked. */
  UNAUTHENTICATED,
  /** No role allows the call. */
  PERMISSION_DENIED,
  /** The cluster has refused the call for another reason, which the message names. */
  REFUSED,
  /** No node has served the call in time, or the session has ended first. */
  UNAVAILABLE,
  /** The lock is no longer held. */
  LOCK_LOST,
  /** The work for this key or scheduled run began earlier, and there is no result to return. */
  NO_RESULT,
  /** Your work threw an exception, which is the cause of this error. */
  WORK_FAILED,
  /** A step of the guard has failed in the database. */
  DATABASE,
  /** The program has closed the keeper. */
  CLOSED,
  /** The owner of the claim would wait for itself. Release what it holds, and start over. */
  DEADLOCK,
  /** A scheduled run was skipped or cannot start. */
  MISSED
}
