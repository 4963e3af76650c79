package lockkeeper;

/**
 * Knows until when the locks of a session are certainly held. It counts from when a renewal was
 * sent.
 */
final class Lease {
  private final long ttlMs;
  private volatile long sentMs;
  private volatile long awakeMs = BootClock.nowMs();

  /** This is the longest time between two ticks since the last renewal. */
  private volatile long longestGapMs;

  Lease(long ttlMs, long sentMs) {
    this.ttlMs = ttlMs;
    this.sentMs = sentMs;
  }

  void onRenewed(long renewalSentMs) {
    sentMs = Math.max(sentMs, renewalSentMs);
    longestGapMs = 0;
  }

  void onTick(long nowMs) {
    longestGapMs = Math.max(longestGapMs, nowMs - awakeMs);
    awakeMs = nowMs;
  }

  /** Returns a part of an error message, which is empty unless a pause explains the loss. */
  String describePause(long nowMs) {
    long gapMs = Math.max(longestGapMs, nowMs - awakeMs);
    if (gapMs < ttlMs / 3) return "";
    return "; this process was paused for about " + gapMs + " ms";
  }

  boolean needsRenewal(long nowMs) {
    return nowMs >= sentMs + Math.min(ttlMs / 3, 5_000);
  }

  boolean isUnsure(long nowMs) {
    return nowMs >= sentMs + 2 * ttlMs / 3;
  }

  boolean isOver(long nowMs) {
    return nowMs >= sentMs + ttlMs - marginMs(ttlMs);
  }

  /** A holder learns of a loss this long before the cluster can grant its names to another. */
  static long marginMs(long ttlMs) {
    return Math.min(ttlMs / 3, Math.max(50, ttlMs / 20));
  }
}
