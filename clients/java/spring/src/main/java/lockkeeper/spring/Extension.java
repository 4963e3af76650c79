package lockkeeper.spring;

import java.time.Duration;
import java.util.Optional;
import lockkeeper.Claim;
import lockkeeper.Held;
import lockkeeper.Internals;
import lockkeeper.Keeper;

/**
 * Tells the cluster that a run may take longer than it has said at first. The lock delay of a claim
 * cannot change, so the run takes a second name with the longer one. That name is shared, and only
 * the delay of a lost host keeps anybody out of it.
 */
final class Extension {
  private final Keeper keeper;
  private final Claim claim;
  private Duration delay;
  private volatile Optional<Held> held = Optional.empty();

  Extension(Keeper keeper, String name, Duration firstDelay) {
    this.keeper = keeper;
    claim = Internals.unobserved(Claim.shared(name + "#extended").withSkipReports());
    delay = firstDelay;
  }

  /** Returns whether it is certain that no extension of a lost host is in force. */
  boolean admits() throws InterruptedException {
    var probe = keeper.tryAcquire(claim);
    probe.ifPresent(Held::release);
    return probe.isPresent();
  }

  /** Returns whether a loss now keeps other runs out for at least this long. */
  boolean record(Duration wanted) throws InterruptedException {
    if (wanted.compareTo(delay) <= 0) return true;
    var longer = keeper.tryAcquire(claim.withLockDelay(wanted));
    if (longer.isEmpty()) return false;
    Internals.beginWork(longer.get());
    release();
    held = longer;
    delay = wanted;
    return true;
  }

  void releaseAsync() {
    var _ = held.map(Held::releaseAsync);
  }

  void release() {
    held.ifPresent(Held::release);
  }
}
