package lockkeeper;

import lockkeeper.internal.Intervals;
import lockkeeper.internal.Reports;

/** Backs off between the retries of a call, and reports repeated failures. */
final class Failures {
  private final String subject;
  private final long ttlMs;
  private Intervals intervals;
  private int count;

  Failures(String activity, String name, long ttlMs) {
    subject = activity + " " + Json.quote(name);
    this.ttlMs = ttlMs;
  }

  void reset() {
    count = 0;
  }

  /** The first failure is not reported, because it usually means only that one node has stopped. */
  void pauseAfter(LockkeeperException error) throws InterruptedException {
    if (count == 0) intervals = new Intervals(ttlMs);
    else if (intervals.takeIfDue(BootClock.nowMs()))
      Reports.inform(subject + " keeps failing: " + error.getMessage());
    Thread.sleep(Waits.pauseMs(count++));
  }
}
