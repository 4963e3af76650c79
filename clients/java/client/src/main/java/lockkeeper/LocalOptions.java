package lockkeeper;

import java.time.Duration;

/**
 * The options of a claim that are not sent to the cluster.
 *
 * @param maxHoldMs the maximum hold, or 0 for none
 * @param isCampaign whether a long wait behind another session is normal
 * @param reportsSkips whether a failed try is reported as a skipped run
 * @param isObserved whether transactions keep the lock, and its grant refreshes JPA entities
 * @param sparesTransaction whether the thread's transaction may commit after an interrupted wait
 */
record LocalOptions(
    long maxHoldMs,
    boolean isCampaign,
    boolean reportsSkips,
    boolean isObserved,
    boolean sparesTransaction) {
  static final LocalOptions NONE = new LocalOptions(0, false, false, true, false);
  static final LocalOptions CAMPAIGN = new LocalOptions(0, true, false, false, false);

  LocalOptions withMaxHold(Duration time) {
    long ms = Arguments.millis("the maximum hold", time, 1, Arguments.DELAY_MS_MAX);
    return new LocalOptions(ms, isCampaign, reportsSkips, isObserved, sparesTransaction);
  }

  LocalOptions reportingSkips() {
    return new LocalOptions(maxHoldMs, isCampaign, true, isObserved, sparesTransaction);
  }

  LocalOptions unobserved() {
    return new LocalOptions(maxHoldMs, isCampaign, reportsSkips, false, sparesTransaction);
  }

  LocalOptions sparingTransaction() {
    return new LocalOptions(maxHoldMs, isCampaign, reportsSkips, isObserved, true);
  }
}
