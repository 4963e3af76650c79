package lockkeeper;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import lockkeeper.internal.Reports;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.AcquireResponse;
import lockkeeper.v1.ClaimNotice;
import lockkeeper.v1.NoticeKind;
import lockkeeper.v1.NumberedRequest;
import lockkeeper.v1.RefusalCode;

/** Acquires a session's claims, and keeps their grants. Guarded by the session's monitor. */
final class Grants {
  private static final int EARLY_NOTICES_MAX = 4_096;

  /** Acquires may use half of a session's slots. The rest are reserved for releases. */
  private static final int ACQUIRES_MAX = 32_768;

  /**
   * The outcome of an acquire: a handle, or instead a response with a stored result or a report.
   * Both are null on a timeout, or if the caller must ask again.
   */
  record Reply(Held held, AcquireResponse instead) {}

  private final Session session;

  /** The newest grant of each token, which links to the older ones. */
  private final Map<Long, Grant> byToken = new HashMap<>();

  /**
   * Recent notices by token, kept because a notice may arrive before the resent reply that grants
   * its claim.
   */
  private final Map<Long, ClaimNotice> earlyNotices = new LinkedHashMap<>();

  private long dropCheckMs;

  Grants(Session session) {
    this.session = session;
  }

  /**
   * Waits for the grant. After each {@code limitMs} without a reply, throws the error that
   * {@code atLimit} returns; null means to keep waiting. Nothing is held unless a handle is
   * returned.
   */
  Reply acquire(
      AcquireRequest wanted,
      LocalOptions options,
      long limitMs,
      Supplier<LockkeeperException> atLimit)
      throws InterruptedException {
    try {
      return await(submit(wanted, options), limitMs, atLimit);
    } catch (Error error) {
      // End the session, or the claim would never be released.
      throw session.fail(error);
    }
  }

  Reply acquire(AcquireRequest wanted, LocalOptions options, long limitMs)
      throws InterruptedException {
    return acquire(wanted, options, limitMs, () -> noReply(limitMs));
  }

  Requests.Request submit(AcquireRequest wanted, LocalOptions options) {
    synchronized (session) {
      if (session.closing.hasBegun()) throw LockkeeperException.closed();
      if (session.isOver()) throw session.ended.join().forCaller();
      if (session.requests.size() >= ACQUIRES_MAX) {
        throw new LockkeeperException(
            ErrorCode.LIMIT, ACQUIRES_MAX + " requests are in progress; use another keeper");
      }
      var request =
          session.requests.submit(
              NumberedRequest.newBuilder().setAcquire(wanted), session.maxHolds.gateFor(wanted));
      request.acquire = wanted;
      request.isCampaign = options.isCampaign();
      request.sinceMs = BootClock.nowMs();
      request.granted =
          request.reply.thenApply(answer -> onAcquired(wanted, options, answer.getAcquire()));
      return request;
    }
  }

  private Reply await(Requests.Request request, long limitMs, Supplier<LockkeeperException> atLimit)
      throws InterruptedException {
    try {
      var wakeup = session.wakeups.of(request.granted);
      while (!session.await(wakeup, limitMs)) {
        var error = atLimit.get();
        if (error == null) continue;
        cancel(request, error);
        break;
      }
    } catch (InterruptedException interrupt) {
      cancel(request, LockkeeperException.unavailable("the caller was interrupted"));
      var reply = request.granted;
      if (!reply.isCompletedExceptionally() && reply.join().held() != null)
        reply.join().held().abandon();
      throw interrupt;
    }
    return resultOf(request);
  }

  static Reply resultOf(Requests.Request request) {
    try {
      var result = Waits.resultNow(request.granted);
      var held = result.held();
      if (held == null || held.isHeld()) return result;
      // The program never gets this handle, so release it here, or a close would keep it.
      var _ = held.grant.release(0);
      throw held.error(Outcome.NOT_DONE);
    } catch (LockkeeperException error) {
      if (error.is(RefusalCode.REFUSAL_CODE_TIMEOUT)) return new Reply(null, null);
      throw error;
    }
  }

  LockkeeperException noReply(long limitMs) {
    return LockkeeperException.unavailable(
        "no reply within " + limitMs + " ms" + session.route.describeFailures());
  }

  /** Cancels the request unless it already has its reply. */
  void cancel(Requests.Request request, LockkeeperException reason) {
    synchronized (session) {
      session.requests.cancel(request, reason);
    }
  }

  private Reply onAcquired(AcquireRequest wanted, LocalOptions options, AcquireResponse response) {
    try {
      if (response.hasStoredResult() || response.hasReport()) return new Reply(null, response);
      if (response.getAskAgain()) return new Reply(null, null);
      var grant = new Grant(session, wanted, response, options.maxHoldMs());
      grant.older = byToken.put(grant.token(), grant);
      if (grant.older != null) {
        grant.lockDelayMs = Math.max(grant.lockDelayMs, grant.older.lockDelayMs);
        grant.cooldownMs = grant.older.cooldownMs;
      }
      session.maxHolds.onChanged(grant, true);
      var notice = earlyNotices.get(grant.token());
      if (notice != null) tell(grant, notice);
      return new Reply(grant.newHandle(options), null);
    } catch (Error error) {
      throw session.fail(error);
    }
  }

  void onNotice(ClaimNotice notice) {
    boolean isLoss = notice.getKind() == NoticeKind.NOTICE_KIND_LOST;
    earlyNotices.merge(notice.getToken(), notice, (earlier, later) -> isLoss ? later : earlier);
    if (earlyNotices.size() > EARLY_NOTICES_MAX)
      earlyNotices.remove(earlyNotices.keySet().iterator().next());
    for (var grant : withToken(notice.getToken())) tell(grant, notice);
  }

  private static void tell(Grant grant, ClaimNotice notice) {
    if (notice.getKind() == NoticeKind.NOTICE_KIND_LOST) {
      grant.lose(
          "it was taken by force" + (notice.getNote().isEmpty() ? "" : ": " + notice.getNote()));
    } else if (notice.getKind() == NoticeKind.NOTICE_KIND_RELEASE_REQUESTED) {
      if (grant.releaseNote == null) grant.releaseNote = notice.getNote();
      grant.releaseRequested.fire();
    }
  }

  void onUnsure() {
    for (var grant : all()) grant.unsure.fire();
  }

  List<Grant> withToken(long token) {
    List<Grant> grants = new ArrayList<>();
    for (var grant = byToken.get(token); grant != null; grant = grant.older) grants.add(grant);
    return grants;
  }

  List<Grant> all() {
    List<Grant> grants = new ArrayList<>(byToken.size());
    for (var newest : byToken.values()) {
      for (var grant = newest; grant != null; grant = grant.older) grants.add(grant);
    }
    return grants;
  }

  void forget(Grant grant) {
    Long token = grant.token();
    if (!(grant.older == null && byToken.remove(token, grant))) {
      byToken.replace(token, grant, grant.older);
      for (var other = byToken.get(token); other != null; other = other.older) {
        if (grant.equals(other.older)) other.older = grant.older;
        other.cooldownMs = Math.max(other.cooldownMs, grant.cooldownMs);
      }
    }
    session.maxHolds.onChanged(grant, false);
    if (grant.stopped != null) grant.stopped.complete(null);
  }

  void reportDropped(long nowMs) {
    if (nowMs < dropCheckMs) return;
    dropCheckMs = nowMs + Math.min(1_000, session.settings.ttlMs());
    for (var grant : all()) {
      if (!grant.checkDropped()) continue;
      session.threads.reporter.execute(
          () ->
              Reports.inform(
                  "the handle of "
                      + grant.quotedNames()
                      + " was dropped while it was held; it stays held until five minutes after"
                      + " the keeper is closed"));
    }
  }

  void loseAll(String reason) {
    for (var grant : all()) grant.lose(reason);
  }

  boolean isEmpty() {
    return byToken.isEmpty();
  }
}
