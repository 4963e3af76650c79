package lockkeeper;

/**
 * Knows until when the locks of a session are certainly held. It counts from when a renewal was
 * sent.
 */
final class Lease {
  private final long ttlMs;
  private volatile long sentMs;

  Lease(long ttlMs, long sentMs) {
    this.ttlMs = ttlMs;
    this.sentMs = sentMs;
  }

  void onRenewed(long renewalSentMs) {
    sentMs = Math.max(sentMs, renewalSentMs);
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
