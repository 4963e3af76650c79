package lockkeeper;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.AcquireResponse;
import lockkeeper.v1.ClaimNotice;
import lockkeeper.v1.NoticeKind;
import lockkeeper.v1.NumberedRequest;
import lockkeeper.v1.RefusalCode;
import lockkeeper.v1.StoredResult;

/** Acquires the claims of a session, and keeps their handles. The session's monitor guards it. */
final class Grants {
  private static final int EARLY_NOTICES_MAX = 4_096;

  /** The other half of a session's slots is left to releases. */
  private static final int ACQUIRES_MAX = 32_768;

  /** At most one of the two is present. Both are null if the name was not granted in time. */
  record Reply(Held held, StoredResult stored) {}

  private final Session session;
  private final Map<Long, Held> byToken = new HashMap<>();

  /** The reply to an acquire can be repeated after a notice about its token. */
  private final Map<Long, ClaimNotice> earlyNotices = new LinkedHashMap<>();

  private boolean isClosing;

  Grants(Session session) {
    this.session = session;
  }

  /** Leaves no claim unless it returns one. */
  Reply acquire(AcquireRequest wanted, long limitMs) throws InterruptedException {
    Requests.Request request;
    CompletableFuture<Reply> reply;
    synchronized (session) {
      if (isClosing) throw LockkeeperException.closed();
      if (session.isOver()) throw session.ended.join().forCaller();
      if (session.requests.size() >= ACQUIRES_MAX) {
        throw new LockkeeperException(
            ErrorCode.LIMIT, ACQUIRES_MAX + " requests are in progress; use another keeper");
      }
      request = session.requests.submit(NumberedRequest.newBuilder().setAcquire(wanted));
      reply = request.reply.thenApply(answer -> onAcquired(wanted, answer.getAcquire()));
    }
    try {
      if (!Waits.isDone(session.wakeups.of(reply), limitMs))
        cancel(request, "no reply within " + limitMs + " ms" + session.route.describeFailures());
      var result = Waits.result(reply, 0);
      if (result.held() != null) result.held().assertHeld();
      return result;
    } catch (InterruptedException interrupt) {
      cancel(request, "the caller was interrupted");
      if (!reply.isCompletedExceptionally() && reply.join().held() != null)
        reply.join().held().release();
      throw interrupt;
    } catch (LockkeeperException error) {
      if (error.is(RefusalCode.REFUSAL_CODE_TIMEOUT)) return new Reply(null, null);
      throw error;
    }
  }

  /** Afterwards the request has its reply or has failed, whichever came first. */
  private void cancel(Requests.Request request, String reason) {
    synchronized (session) {
      session.requests.cancel(request, LockkeeperException.unavailable(reason));
    }
  }

  private Reply onAcquired(AcquireRequest wanted, AcquireResponse response) {
    if (response.hasStoredResult()) return new Reply(null, response.getStoredResult());
    var held = new Held(session, wanted, response);
    byToken.put(held.token(), held);
    var notice = earlyNotices.remove(held.token());
    if (notice != null) onNotice(notice);
    return new Reply(held, null);
  }

  void onNotice(ClaimNotice notice) {
    var held = byToken.get(notice.getToken());
    boolean isLoss = notice.getKind() == NoticeKind.NOTICE_KIND_LOST;
    if (held == null) {
      earlyNotices.merge(notice.getToken(), notice, (earlier, later) -> isLoss ? later : earlier);
      if (earlyNotices.size() > EARLY_NOTICES_MAX)
        earlyNotices.remove(earlyNotices.keySet().iterator().next());
    } else if (isLoss) {
      held.lose(
          "it was taken by force" + (notice.getNote().isEmpty() ? "" : ": " + notice.getNote()));
    } else if (notice.getKind() == NoticeKind.NOTICE_KIND_RELEASE_REQUESTED) {
      held.releaseRequested.complete(notice.getNote());
    }
  }

  void onUnsure() {
    for (var held : byToken.values()) held.unsure.complete(null);
  }

  void forget(Held held) {
    byToken.remove(held.token());
  }

  void loseAll(String reason) {
    for (var held : List.copyOf(byToken.values())) held.lose(reason);
  }

  /**
   * Ends all handles and waits. The result completes when nothing but the end of the session is
   * left to send.
   */
  CompletableFuture<Void> releaseAll() {
    synchronized (session) {
      isClosing = true;
      if (!session.isOver()) session.requests.cancelAcquires(LockkeeperException.closed());
      for (var held : List.copyOf(byToken.values())) held.onClosing();
      return session.requests.allAnswered();
    }
  }
}
