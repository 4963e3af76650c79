package lockkeeper;

/** Says why a call has failed. Codes may be added, so give a {@code switch} over them a default. */
public enum ErrorCode {
  /** An argument or a setting has a value that is not allowed. */
  INVALID,
  /** The name is suspended, or is used in another way. */
  CONFLICT,
  /** The cluster or a quota keeps no more of this. */
  LIMIT,
  /** The credential is missing, invalid, expired or revoked. */
  UNAUTHENTICATED,
  /** No role allows the call. */
  PERMISSION_DENIED,
  /** The cluster has refused the call for another reason, which the message names. */
  REFUSED,
  /** No node has served the call in time, or the session has ended first. */
  UNAVAILABLE,
  /** The lock protects nothing any more. */
  LOCK_LOST,
  /** The work of this key or scheduled run has begun before, and there is no result to return. */
  NO_RESULT,
  /** Your work has thrown the cause of this error. */
  WORK_FAILED,
  /** A step of the guard has failed in the database. */
  DATABASE,
  /** The program has closed the keeper. */
  CLOSED,
  /** The owner of the claim would wait for itself. Release what it holds, and start over. */
  DEADLOCK,
  /** A scheduled run was skipped, or is held up. */
  MISSED
}
