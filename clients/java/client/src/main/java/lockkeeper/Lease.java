package lockkeeper;

/** Tracks how long a session's locks are certainly held, counting from when a renewal was sent. */
final class Lease {
  private final long ttlMs;
  private volatile long sentMs;
  private volatile long awakeMs = BootClock.nowMs();

  /** The longest time between two ticks of the renewer thread since the last renewal. */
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

  /**
   * Returns a suffix for an error message if a pause of this process explains the loss, or else "".
   */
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

  /** Returns how long before the cluster's expiry the client declares its locks lost. */
  static long marginMs(long ttlMs) {
    return Math.min(ttlMs / 3, Math.max(50, ttlMs / 20));
  }
}
