package lockkeeper;

import java.time.Duration;

/**
 * The options of a claim that only this client knows.
 *
 * @param maxHoldMs the maximum hold, or 0 if there is none
 * @param isCampaign whether a wait behind another session is healthy
 * @param reportsSkips whether a claim that is not granted stands for a run that is skipped
 * @param isObserved whether it protects the work of its thread, so that transactions and entities
 *     depend on it
 * @param sparesTransaction whether its caller decides if an interrupt fails the transaction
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
