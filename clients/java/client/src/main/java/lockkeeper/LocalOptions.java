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
 */
record LocalOptions(long maxHoldMs, boolean isCampaign, boolean reportsSkips, boolean isObserved) {
  static final LocalOptions NONE = new LocalOptions(0, false, false, true);

  LocalOptions withMaxHold(Duration time) {
    return new LocalOptions(
        Arguments.millis("the maximum hold", time, 1, Arguments.DELAY_MS_MAX),
        isCampaign,
        reportsSkips,
        isObserved);
  }
}
