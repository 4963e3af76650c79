package lockkeeper;

import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.Set;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.ClaimMode;

/**
 * Describes what to acquire. A claim is immutable, so it can be a constant that many threads use.
 */
public final class Claim {
  final AcquireRequest request;
  final LocalOptions options;

  private Claim(AcquireRequest.Builder request) {
    this(request, LocalOptions.NONE);
  }

  private Claim(AcquireRequest.Builder request, LocalOptions options) {
    this.request = request.build();
    this.options = options;
  }

  /** Returns an exclusive claim on up to 64 names, which are granted together. */
  public static Claim exclusive(String... names) {
    return new Claim(requestFor(ClaimMode.CLAIM_MODE_EXCLUSIVE, names));
  }

  /** Returns a claim on up to 64 names that other shared claims may hold too. */
  public static Claim shared(String... names) {
    return new Claim(requestFor(ClaimMode.CLAIM_MODE_SHARED, names));
  }

  /** Returns a claim on permits of a semaphore. All its users must give the same capacity. */
  public static Claim permits(String name, int permits, int capacity) {
    return new Claim(
        requestFor(ClaimMode.CLAIM_MODE_PERMITS, name)
            .setCapacity(Arguments.count("the capacity", capacity, 65_536))
            .setPermits(
                Arguments.count("the number of permits", permits, Math.min(capacity, 1_024))));
  }

  /**
   * Returns a claim that keeps everybody out for this long after its grant, even if it is released
   * earlier.
   */
  public Claim withMinHold(Duration time) {
    return with(
        request.toBuilder()
            .setMinHoldMs(Arguments.millis("the minimum hold", time, 0, Arguments.DELAY_MS_MAX)));
  }

  /** Returns a claim that keeps everybody out for this long if its holder is lost. */
  public Claim withLockDelay(Duration time) {
    return with(
        request.toBuilder()
            .setLockDelayMs(Arguments.millis("the lock delay", time, 0, Arguments.DELAY_MS_MAX)));
  }

  /**
   * Returns a claim that is lost this long after its grant or the last {@link Held#reportProgress}.
   * The client then frees its names after the lock delay. Releasing the handle ends the limit, even
   * if a transaction keeps the lock.
   */
  public Claim withMaxHold(Duration time) {
    return new Claim(request.toBuilder(), options.withMaxHold(time));
  }

  /**
   * Returns a claim on behalf of the named task. If the keeper's tasks would wait for each other in
   * a cycle, the claim is refused with {@link ErrorCode#DEADLOCK}.
   */
  public Claim withOwner(String owner) {
    return with(
        request.toBuilder()
            .setOwner(Arguments.line("the owner", owner, Arguments.LABEL_BYTES_MAX)));
  }

  /**
   * Returns a claim that is granted at once, with the same token, if its owner already holds the
   * names. The names stay held until every handle is released. Requires {@link #withOwner}.
   */
  public Claim reentrant() {
    return with(request.toBuilder().setReentrant(true));
  }

  /** Returns a claim with this priority, from 0 to 255. Higher priorities are granted first. */
  public Claim withPriority(int priority) {
    if (priority < 0 || priority > 255)
      throw Arguments.invalid("the priority is " + priority + "; it must be from 0 to 255");
    return with(request.toBuilder().setPriority(priority));
  }

  /**
   * Returns a claim for a scheduled job. If {@link Keeper#tryAcquire} does not get it, the client
   * logs why the run is skipped, unless another host has only just begun its own run.
   */
  public Claim withSkipReports() {
    return new Claim(request.toBuilder(), options.reportingSkips());
  }

  static Claim campaign(String name) {
    return new Claim(requestFor(ClaimMode.CLAIM_MODE_EXCLUSIVE, name), LocalOptions.CAMPAIGN);
  }

  static Claim member(String name) {
    return new Claim(requestFor(ClaimMode.CLAIM_MODE_MEMBER, name)).unobserved();
  }

  Claim unobserved() {
    return new Claim(request.toBuilder(), options.unobserved());
  }

  Claim sparingTransaction() {
    return new Claim(request.toBuilder(), options.sparingTransaction());
  }

  Claim withValue(String value) {
    return with(
        request.toBuilder().setData(Arguments.text("the value", value, Arguments.DATA_BYTES_MAX)));
  }

  private Claim with(AcquireRequest.Builder changed) {
    return new Claim(changed, options);
  }

  static AcquireRequest.Builder requestFor(ClaimMode mode, String... names) {
    Arguments.count(
        "the number of names", Arguments.present("the list of names", names).length, 64);
    Set<String> distinct = new LinkedHashSet<>();
    for (var name : names) distinct.add(Arguments.name(name));
    return AcquireRequest.newBuilder().setMode(mode).addAllNames(distinct);
  }
}
