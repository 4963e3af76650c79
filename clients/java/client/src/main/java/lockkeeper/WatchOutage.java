package lockkeeper;

import lockkeeper.internal.Intervals;
import lockkeeper.internal.Reports;

/** Backs off between a read's retries, and warns once they have failed for the connect timeout. */
final class WatchOutage {
  private final String name;
  private final long warnFromMs;
  private final Intervals intervals;
  private int failures;

  WatchOutage(Keeper keeper, String name) {
    this.name = name;
    warnFromMs = BootClock.nowMs() + keeper.settings.connectTimeoutMs();
    intervals = new Intervals(2 * keeper.settings.ttlMs());
  }

  void pauseAfter(LockkeeperException error) throws InterruptedException {
    long nowMs = BootClock.nowMs();
    if (nowMs >= warnFromMs && intervals.takeIfDue(nowMs))
      Reports.warn("the watch of " + Json.quote(name) + " keeps failing: " + error.getMessage());
    Thread.sleep(Waits.pauseMs(failures++));
  }
}
