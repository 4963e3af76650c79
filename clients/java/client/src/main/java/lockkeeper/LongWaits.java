package lockkeeper;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import lockkeeper.internal.Intervals;
import lockkeeper.internal.Reports;
import lockkeeper.v1.ClaimMode;
import lockkeeper.v1.GetNameRequest;
import lockkeeper.v1.GetNameResponse;
import lockkeeper.v1.NameState;

/**
 * Reports why a session's claims have waited longer than its TTL, per name and at growing
 * intervals.
 */
final class LongWaits {
  private static final String NO_REPLY = "the cluster does not reply: ";

  private static final class Name {
    final Intervals intervals;
    volatile boolean isReading;
    volatile boolean isDenied;

    Name(long ttlMs) {
      intervals = new Intervals(2 * ttlMs);
    }
  }

  private final Session session;
  private final long ttlMs;
  private final Map<String, Name> names = new HashMap<>();
  private long checkMs;

  LongWaits(Session session, long ttlMs) {
    this.session = session;
    this.ttlMs = ttlMs;
  }

  /** Must be called in the session's monitor. */
  void check(long nowMs) {
    if (nowMs < checkMs) return;
    checkMs = nowMs + Math.min(1_000, ttlMs / 10);
    Map<String, Requests.Request> oldest = new HashMap<>();
    for (var request : session.requests.all()) {
      if (!request.isWaiting() || request.isWaitingOffer()) continue;
      if (nowMs - request.sinceMs < ttlMs) continue;
      for (var name : request.acquire.getNamesList())
        oldest.merge(name, request, (one, next) -> one.isCampaign && !next.isCampaign ? next : one);
    }
    names.keySet().retainAll(oldest.keySet());
    Map<String, List<Grant>> own = null;
    for (var entry : oldest.entrySet()) {
      var name = names.computeIfAbsent(entry.getKey(), _ -> new Name(ttlMs));
      if (name.isReading || !name.intervals.takeIfDue(nowMs)) continue;
      if (own == null) own = grantsByName();
      var request = entry.getValue();
      var throughout =
          own.getOrDefault(entry.getKey(), List.of()).stream()
              .filter(grant -> grant.grantedMs <= request.sinceMs)
              // Waiting behind this session's own permits is normal, so do not report them as the
              // cause.
              .filter(_ -> request.acquire.getMode() != ClaimMode.CLAIM_MODE_PERMITS)
              .toList();
      Runnable report = () -> report(entry.getKey(), name, request, throughout);
      name.isReading = true;
      session.threads.inspector.execute(report);
    }
  }

  private Map<String, List<Grant>> grantsByName() {
    Map<String, List<Grant>> byName = new HashMap<>();
    for (var grant : session.grants.all()) {
      if (grant.request.getMode() == ClaimMode.CLAIM_MODE_MEMBER) continue;
      for (var name : grant.request.getNamesList())
        byName.computeIfAbsent(name, _ -> new ArrayList<>()).add(grant);
    }
    return byName;
  }

  /** {@code own} has the grants of this name that the session has held for the whole wait. */
  private void report(String text, Name name, Requests.Request request, List<Grant> own) {
    try {
      if (request.reply.isDone()) return;
      if (request.acquire.hasSchedule()) log(text, request, NO_REPLY + request.lastRefusal, false);
      else if (!own.isEmpty() || Reports.isInforming()) inspect(text, name, request, own);
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
    } finally {
      name.isReading = false;
    }
  }

  private void inspect(String text, Name name, Requests.Request request, List<Grant> own)
      throws InterruptedException {
    var state = NameState.getDefaultInstance();
    var cause =
        request.lastRefusal == null ? "the node gives no reason" : NO_REPLY + request.lastRefusal;
    try {
      if (!name.isDenied) state = read(session, text);
    } catch (RuntimeException error) {
      name.isDenied =
          error instanceof LockkeeperException refusal
              && refusal.code() == ErrorCode.PERMISSION_DENIED;
      cause = NO_REPLY + error.getMessage() + session.route.describeFailures();
    }
    if (name.isDenied) cause = "this client may not read the name";
    boolean isLed =
        state.getHoldersCount() > 0 && state.getHolders(0).getSessionId() != session.id();
    var reason = state.getWaitReason();
    if (!own.isEmpty() && !state.hasWaitReason()) log(text, request, describe(own), true);
    // Report nothing for an election candidate while another session leads, or the name is
    // unreadable.
    else if (request.isCampaign && (isLed || name.isDenied)) return;
    else if (!state.hasWaitReason()) log(text, request, cause, false);
    // Report only the name that blocks the claim.
    else if (reason.getName().equals(text))
      log(text, request, reason.getText(), !own.isEmpty() && reason.getWaitsForOwnHold());
  }

  /** Returns the state of the name, including why this session must wait for it. */
  static NameState read(Session session, String name) throws InterruptedException {
    long limitMs = Math.min(session.settings.connectTimeoutMs(), session.settings.ttlMs());
    try (var call =
        new Call<>(
            Waits.result(session.connection(), limitMs),
            "GetName",
            GetNameRequest.newBuilder().setName(name).setSessionId(session.id()).build(),
            session.settings.authorization().get(),
            GetNameResponse.parser())) {
      return call.next(limitMs).getName();
    }
  }

  private static String describe(List<Grant> own) {
    long grantedMs = own.stream().mapToLong(grant -> grant.grantedMs).min().orElseThrow();
    return "held by this same program for " + Reports.duration(BootClock.nowMs() - grantedMs);
  }

  private static void log(String name, Requests.Request request, String cause, boolean isOwn) {
    if (request.reply.isDone()) return;
    var message =
        "still waiting for %s after %s: %s"
            .formatted(
                Json.quote(name), Reports.duration(BootClock.nowMs() - request.sinceMs), cause);
    if (isOwn) Reports.warn(message);
    else Reports.inform(message);
  }
}
