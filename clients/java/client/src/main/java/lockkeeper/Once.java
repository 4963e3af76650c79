package lockkeeper;

import java.time.Duration;
import java.util.Optional;
import java.util.function.Function;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.ClaimMode;
import lockkeeper.v1.StoredResult;

/**
 * Runs work at most once for a key, and gives its result to all callers in every language. Work
 * that has begun runs again only if it throws a {@link NotDoneException}, or an operator settles
 * the key. An instance is immutable.
 */
public final class Once {
  static final String UNKNOWN = "(unknown)";
  static final String DONE = "(done)";
  private static final String MARK = "#running";
  private static final String SETTLED = "#settled";
  private static final String SETTLEMENT = "(settlement)";

  /** The work for a key. It runs in the caller's thread. */
  @FunctionalInterface
  public interface Work {
    /** Returns the result, which may be null and takes up to 16,384 bytes as JSON. */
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
    this.key =
        Arguments.name(Arguments.line("the key", key, Arguments.NAME_BYTES_MAX - MARK.length()));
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
   * Sets how long other callers wait for the result of one that has lost its session. The default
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

  /** Runs work whose result is a text, or returns the text of an earlier run. */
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
    var request = requestFor(key, fingerprint);
    var reply = take(request);
    long markerToken = 0;
    if (reply.stored() != null && reply.stored().getData().equals(UNKNOWN)) {
      markerToken = reply.stored().getToken();
      if (lookUp(key + "#not-done-" + markerToken, SETTLEMENT).isEmpty()) return settledResult();
      request = requestFor(key + SETTLED, SETTLEMENT);
      reply = take(request);
    }
    if (reply.stored() != null) return resultOf(reply.stored().getData());
    var mark = begin(reply.held(), markerToken);
    if (mark.isEmpty()) return settledResult();
    var again = request.toBuilder().setLockDelayMs(lockDelayMs).build();
    return new Turn(keeper, again, reply.held(), mark.get(), keepMs, markerToken != 0)
        .run(work, toJson);
  }

  private Grants.Reply take(AcquireRequest request) throws InterruptedException {
    try {
      return keeper.send(
          request.toBuilder().setData("(running)").setLockDelayMs(lockDelayMs).build(), options);
    } catch (LockkeeperException error) {
      if (error.code() != ErrorCode.LIMIT) throw error;
      // A full cluster still has the results of earlier work.
      var reply = keeper.send(request);
      if (reply.stored() != null) return reply;
      reply.held().release();
      throw error;
    }
  }

  /**
   * Takes the mark, which outlives a caller that is lost. Unless it returns that, it releases
   * everything.
   */
  private Optional<Held> begin(Held held, long markerToken) throws InterruptedException {
    Optional<Held> mark = Optional.empty();
    boolean begins = false;
    try {
      var claim = Claim.exclusive(key + MARK).withLockDelay(Duration.ofMillis(keepMs));
      mark = Optional.ofNullable(keeper.send(Keeper.limited(claim, Duration.ZERO)).held());
      if (mark.isEmpty()) return mark;
      if (markerToken != 0
          && lookUp(key, fingerprint)
              .filter(marker -> marker.getToken() == markerToken)
              .isEmpty()) {
        return Optional.empty();
      }
      if (Thread.interrupted()) throw new InterruptedException();
      synchronized (held.grant.session) {
        held.assertHeld();
        mark.get().coolDownAtClose(Duration.ofMillis(keepMs));
        held.grant.mark = mark.get().grant;
      }
      begins = true;
      return mark;
    } finally {
      if (!begins) {
        mark.ifPresent(Held::release);
        held.release();
      }
    }
  }

  private String settledResult() throws InterruptedException {
    return resultOf(lookUp(key + SETTLED, SETTLEMENT).map(StoredResult::getData).orElse(UNKNOWN));
  }

  private Optional<StoredResult> lookUp(String name, String wanted) throws InterruptedException {
    try {
      var reply = keeper.send(requestFor(name, wanted).toBuilder().setIfAvailable(true).build());
      if (reply.held() != null) reply.held().release();
      return Optional.ofNullable(reply.stored());
    } catch (LockkeeperException notFound) {
      return Optional.empty();
    }
  }

  private String resultOf(String stored) {
    if (stored.equals(UNKNOWN)) {
      var message =
          "the work for "
              + key
              + " has begun before, and its outcome is unknown; check it, and run \"lockkeeper"
              + " settle\"";
      throw new LockkeeperException(ErrorCode.NO_RESULT, Outcome.UNKNOWN, message, null);
    }
    if (stored.isEmpty()) return null;
    if (!Json.isPlausible(stored))
      throw LockkeeperException.afterWork(ErrorCode.NO_RESULT, "its result was not stored", null);
    return stored;
  }

  private static AcquireRequest requestFor(String name, String fingerprint) {
    return Claim.requestFor(ClaimMode.CLAIM_MODE_ONCE, name).setFingerprint(fingerprint).build();
  }
}
