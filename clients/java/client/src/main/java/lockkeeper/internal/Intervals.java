package lockkeeper.internal;

/**
 * Rate-limits the reports of one problem. The first is due at once, and then the interval doubles.
 */
public final class Intervals {
  private static final long INTERVAL_MS_MAX = 3_600_000;

  private long intervalMs;
  private long dueMs = Long.MIN_VALUE;

  /** Creates intervals that start with {@code firstMs} between the first two reports. */
  public Intervals(long firstMs) {
    intervalMs = Math.min(firstMs, INTERVAL_MS_MAX);
  }

  /** Returns whether a report is due. If it is, the next interval begins. */
  public boolean takeIfDue(long nowMs) {
    if (nowMs < dueMs) return false;
    dueMs = nowMs + intervalMs;
    intervalMs = Math.min(2 * intervalMs, INTERVAL_MS_MAX);
    return true;
  }
}
