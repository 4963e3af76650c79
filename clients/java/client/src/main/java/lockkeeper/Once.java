package lockkeeper;

import java.time.Duration;
import java.util.function.Function;
import lockkeeper.v1.ClaimMode;

/**
 * Runs work at most once for a key, and gives its result to all callers in every language. Until
 * the key expires, work that has begun runs again only if it throws a {@link NotDoneException}, or
 * an operator settles the key. An instance is immutable.
 *
 * <p>Inside a Spring transaction that may write, the result is recorded at the commit, and a
 * rollback makes the outcome unknown. Before the commit, only the same thread gets the result.
 */
public final class Once {
  static final String UNKNOWN = "(unknown)";
  static final String DONE = "(done)";

  /** The work for a key. It runs in the caller's thread. */
  @FunctionalInterface
  public interface Work {
    /** Returns the result, which may be null. Its JSON is limited to 16,384 bytes. */
    String run(Held key) throws Exception;
  }

  private final Keeper keeper;
  private final String key;
  private final long keepMs;
  private final String fingerprint;
  private final long lockDelayMs;
  private final LocalOptions options;

  Once(
      Keeper keeper,
      String key,
      long keepMs,
      String fingerprint,
      long lockDelayMs,
      LocalOptions options) {
    this.options = options;
    this.keeper = keeper;
    this.key = Arguments.name(Arguments.line("the key", key, Arguments.NAME_BYTES_MAX));
    this.keepMs = keepMs;
    this.fingerprint = Arguments.line("the fingerprint", fingerprint, Arguments.LABEL_BYTES_MAX);
    this.lockDelayMs = lockDelayMs;
  }

  /**
   * Identifies the work, so that the same key with another fingerprint is refused with {@link
   * ErrorCode#CONFLICT}.
   */
  public Once withFingerprint(String fingerprint) {
    return new Once(keeper, key, keepMs, fingerprint, lockDelayMs, options);
  }

  /**
   * Sets how long other callers wait for the result if this caller loses its session. The default
   * is the TTL.
   */
  public Once withLockDelay(Duration time) {
    return new Once(
        keeper,
        key,
        keepMs,
        fingerprint,
        Arguments.millis("the lock delay", time, 0, Arguments.DELAY_MS_MAX),
        options);
  }

  /**
   * Gives up the key when the work has reported no progress for this long. Its outcome is then
   * unknown, and other callers no longer wait for it: see {@link Claim#withMaxHold}.
   */
  public Once withMaxHold(Duration time) {
    return new Once(keeper, key, keepMs, fingerprint, lockDelayMs, options.withMaxHold(time));
  }

  /** Runs work that returns a string, or returns the string from an earlier run. */
  public String run(Work work) throws InterruptedException {
    var json = perform(work, Json::quote);
    if (json == null || json.equals("null")) return null;
    return Json.unquote(json)
        .orElseThrow(
            () ->
                LockkeeperException.afterWork(
                    ErrorCode.NO_RESULT, "only runJson can return its result", json));
  }

  /** Runs work whose result is JSON, or returns the JSON of an earlier run. */
  public String runJson(Work work) throws InterruptedException {
    return perform(work, Function.identity());
  }

  private String perform(Work work, Function<String, String> toJson) throws InterruptedException {
    Arguments.present("the work", work);
    var request = Claim.requestFor(ClaimMode.CLAIM_MODE_WORK, key).setFingerprint(fingerprint);
    var turn = new Turn(keeper, request.setTtlMs(keepMs).setLockDelayMs(lockDelayMs));
    var stored = turn.takeKey(options);
    return stored == null ? turn.run(work, toJson) : resultOf(stored.getData());
  }

  private String resultOf(String stored) {
    if (stored.equals(UNKNOWN)) {
      var message =
          "the work for "
              + key
              + " has begun before, and its outcome is unknown; check it, and run \"lockkeeper"
              + " settle\". To avoid this, throw a NotDoneException from work that has failed"
              + " without an effect";
      throw new LockkeeperException(ErrorCode.NO_RESULT, Outcome.UNKNOWN, message, null);
    }
    if (stored.isEmpty()) return null;
    if (!Json.isPlausible(stored))
      throw LockkeeperException.afterWork(ErrorCode.NO_RESULT, "its result was not stored", null);
    return stored;
  }
}
