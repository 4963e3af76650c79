package lockkeeper;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import lockkeeper.internal.Intervals;
import lockkeeper.internal.Reports;
import lockkeeper.v1.AcquireRequest;

/** Reports a job's skipped runs, except when another host has simply run it first. */
final class Skips {
  private static final int NAMES_MAX = 10_000;

  /** Only the inspector thread uses these fields. */
  private static final class Name {
    Intervals intervals;
    boolean isDenied;
  }

  private final Map<String, Name> names = new ConcurrentHashMap<>();

  void onSkipped(Session session, AcquireRequest wanted) {
    if (!Reports.isInforming()) return;
    if (names.size() > NAMES_MAX) names.clear();
    for (var text : wanted.getNamesList()) {
      var name = names.computeIfAbsent(text, _ -> new Name());
      session.threads.inspector.execute(() -> inspect(session, text, name, wanted));
    }
  }

  private static void inspect(Session session, String text, Name name, AcquireRequest wanted) {
    long ttlMs = session.settings.ttlMs();
    if (name.intervals == null) name.intervals = new Intervals(ttlMs);
    if (name.isDenied || !name.intervals.takeIfDue(BootClock.nowMs())) return;
    try {
      var state = LongWaits.read(session, text);
      long turnMs = Math.max(ttlMs, wanted.getMinHoldMs());
      if (state.getCooldownLeftMs() > wanted.getMinHoldMs()
          || state.getHoldersList().stream().anyMatch(holder -> holder.getElapsedMs() > turnMs)) {
        var cause = state.hasWaitReason() ? ": " + state.getWaitReason().getText() : "";
        Reports.inform("a run of " + Json.quote(text) + " was skipped" + cause);
      } else {
        // The skip is normal, so reset the interval between checks to its minimum.
        name.intervals = new Intervals(ttlMs);
        name.intervals.takeIfDue(BootClock.nowMs());
      }
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
    } catch (LockkeeperException error) {
      name.isDenied = error.code() == ErrorCode.PERMISSION_DENIED;
    }
  }
}
