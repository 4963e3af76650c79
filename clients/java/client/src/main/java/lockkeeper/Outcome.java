package lockkeeper;

import java.util.HashSet;
import java.util.Set;
import java.util.stream.Stream;

/** Says whether the work of a failed call may be repeated. */
public enum Outcome {
  /** Nothing was done, so it is safe to try again. */
  NOT_DONE,
  /** The work was done, and must not be repeated. */
  DONE,
  /** The work may have been done. Check whether it took effect before you repeat it. */
  UNKNOWN;

  /**
   * Returns true if the error, a cause or a suppressed error is a {@link LockkeeperException} whose
   * outcome is done or unknown.
   */
  public static boolean reportsEffect(Throwable error) {
    return reportsEffect(error, new HashSet<>());
  }

  private static boolean reportsEffect(Throwable error, Set<Throwable> seen) {
    if (error == null || !seen.add(error)) return false;
    if (error instanceof LockkeeperException own && own.outcome() != NOT_DONE) return true;
    return reportsEffect(error.getCause(), seen)
        || Stream.of(error.getSuppressed()).anyMatch(other -> reportsEffect(other, seen));
  }
}
