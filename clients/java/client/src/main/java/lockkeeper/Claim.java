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

  private Claim(AcquireRequest.Builder request) {
    this.request = request.build();
  }

  /** Asks for up to 64 names, which are granted at once and to nobody else. */
  public static Claim exclusive(String... names) {
    return new Claim(requestFor(ClaimMode.CLAIM_MODE_EXCLUSIVE, names));
  }

  /** Asks for up to 64 names, which other shared claims may hold too. */
  public static Claim shared(String... names) {
    return new Claim(requestFor(ClaimMode.CLAIM_MODE_SHARED, names));
  }

  /** Asks for some permits of a semaphore. All its users must give the same capacity. */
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
    return new Claim(
        request.toBuilder()
            .setMinHoldMs(Arguments.millis("the minimum hold", time, 0, Arguments.DELAY_MS_MAX)));
  }

  /** Returns a claim that keeps everybody out for this long if its holder is lost. */
  public Claim withLockDelay(Duration time) {
    return new Claim(
        request.toBuilder()
            .setLockDelayMs(Arguments.millis("the lock delay", time, 0, Arguments.DELAY_MS_MAX)));
  }

  static Claim withValue(ClaimMode mode, String name, String value) {
    return new Claim(
        requestFor(mode, name)
            .setData(Arguments.text("the value", value, Arguments.DATA_BYTES_MAX)));
  }

  static AcquireRequest.Builder requestFor(ClaimMode mode, String... names) {
    Arguments.count(
        "the number of names", Arguments.present("the list of names", names).length, 64);
    Set<String> distinct = new LinkedHashSet<>();
    for (var name : names) distinct.add(Arguments.name(name));
    return AcquireRequest.newBuilder().setMode(mode).addAllNames(distinct);
  }
}
