package lockkeeper;

import lockkeeper.internal.Intervals;
import lockkeeper.internal.Reports;

/** Paces the attempts of a call that waits through outages, and reports that they keep failing. */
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

  /** A single failure is only a node that has stopped, so it is not reported. */
  void pauseAfter(LockkeeperException error) throws InterruptedException {
    if (count == 0) intervals = new Intervals(ttlMs);
    else if (intervals.takeIfDue(BootClock.nowMs()))
      Reports.inform(subject + " keeps failing: " + error.getMessage());
    Thread.sleep(Waits.pauseMs(count++));
  }
}
