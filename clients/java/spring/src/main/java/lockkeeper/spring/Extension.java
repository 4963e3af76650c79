package lockkeeper.spring;

import java.time.Duration;
import java.util.Optional;
import lockkeeper.Claim;
import lockkeeper.Held;
import lockkeeper.Internals;
import lockkeeper.Keeper;

/**
 * Records in the cluster that a run was extended. A claim's lock delay cannot change, so the run
 * takes a shared lock on a second name, with a longer delay. That lock blocks other hosts only
 * after its holder is lost.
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

  /** Returns false while the lock delay of a lost host's extended run is in force. */
  boolean admits() throws InterruptedException {
    var probe = keeper.tryAcquire(claim);
    probe.ifPresent(Held::release);
    return probe.isPresent();
  }

  /** Extends the lock delay to at least {@code wanted}. Returns false if that is not granted. */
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
