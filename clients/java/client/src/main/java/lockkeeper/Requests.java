package lockkeeper;

import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.CancelRequest;
import lockkeeper.v1.NumberedReply;
import lockkeeper.v1.NumberedRequest;

/**
 * Numbers a session's requests, and resends each until it is answered. Guarded by the session's
 * monitor.
 */
final class Requests {
  static final class Request {
    /** Completed in the session's monitor, so its callbacks must never run application code. */
    final CompletableFuture<NumberedReply> reply = new CompletableFuture<>();

    /**
     * The next four fields are set only for an acquire. Its cancellation sets only {@code acquire}.
     */
    AcquireRequest acquire;

    CompletableFuture<Grants.Reply> granted;
    boolean isCampaign;
    long sinceMs;

    /** The message of the last refusal that caused a retry, or null. */
    volatile String lastRefusal;

    private NumberedRequest message;
    private boolean isHeldBack;
    private long repeatAtMs = Waits.FOREVER_MS;
    private int refusals;

    boolean isWaiting() {
      return granted != null;
    }

    /**
     * True for a schedule's acquire that is waiting for the next run, not backing off after a
     * refusal.
     */
    boolean isWaitingOffer() {
      return acquire.hasSchedule() && (lastRefusal == null || repeatAtMs == Waits.FOREVER_MS);
    }

    boolean releases(long token) {
      return message.hasRelease() && message.getRelease().getToken() == token;
    }
  }

  private final Consumer<NumberedRequest> sender;

  /** The unanswered requests by slot, oldest first. */
  private final Map<Integer, Request> pending = new LinkedHashMap<>();

  /** The last reply of each free slot, which gives the slot's number and seq. */
  private final Deque<NumberedReply> free = new ArrayDeque<>();

  private int slots;

  Requests(Consumer<NumberedRequest> sender) {
    this.sender = sender;
  }

  /** Sends the request when the gate completes, or at once if the gate is null. */
  Request submit(NumberedRequest.Builder message, CompletableFuture<?> gate) {
    var request = add(message);
    if (gate == null) {
      send(request);
    } else {
      request.isHeldBack = true;
      var _ = gate.whenComplete((value, failure) -> sendIfPending(request));
    }
    return request;
  }

  Request submitAt(NumberedRequest.Builder message, long atMs) {
    var request = add(message);
    request.isHeldBack = true;
    request.repeatAtMs = atMs;
    return request;
  }

  private void sendIfPending(Request request) {
    if (!request.reply.isDone()) send(request);
  }

  private Request add(NumberedRequest.Builder message) {
    var last = free.poll();
    var request = new Request();
    request.message =
        message
            .setSlot(last == null ? ++slots : last.getSlot())
            .setSeq(last == null ? 1 : last.getSeq() + 1)
            .build();
    pending.put(message.getSlot(), request);
    return request;
  }

  /**
   * Gives up an unanswered acquire. If the cluster has already granted it, the cancellation
   * releases it.
   */
  void cancel(Request request, LockkeeperException reason) {
    if (!request.reply.completeExceptionally(reason)) return;
    var cancellation = new Request();
    cancellation.acquire = request.acquire;
    cancellation.message =
        request.message.toBuilder().setCancel(CancelRequest.getDefaultInstance()).build();
    pending.put(request.message.getSlot(), cancellation);
    send(cancellation);
  }

  void cancelAcquires(LockkeeperException reason) {
    for (var request : List.copyOf(pending.values())) {
      if (request.message.hasAcquire()) cancel(request, reason);
    }
  }

  Collection<Request> all() {
    return pending.values();
  }

  int size() {
    return pending.size();
  }

  CompletableFuture<Void> allAnswered() {
    return CompletableFuture.allOf(
        pending.values().stream()
            .map(request -> request.reply)
            .toArray(CompletableFuture<?>[]::new));
  }

  void onReply(NumberedReply reply, LockkeeperException refusal) {
    var request = pending.get(reply.getSlot());
    if (request == null || request.message.getSeq() != reply.getSeq()) return;
    if (refusal != null && isPassing(refusal)) {
      long pauseMs =
          Math.max(reply.getRefusal().getRetryAfterMs(), Waits.pauseMs(request.refusals++));
      request.repeatAtMs = BootClock.nowMs() + pauseMs;
      request.lastRefusal = refusal.getMessage();
      return;
    }
    // Ignore a reply to the cancelled acquire, which has the same slot and seq.
    if (request.message.hasCancel() && !reply.hasCancel()) return;
    pending.remove(reply.getSlot());
    free.push(reply);
    if (refusal == null) request.reply.complete(reply);
    else request.reply.completeExceptionally(refusal);
  }

  static boolean isPassing(LockkeeperException refusal) {
    return refusal.code() == ErrorCode.UNAVAILABLE || refusal.code() == ErrorCode.UNAUTHENTICATED;
  }

  void repeatDue(long nowMs) {
    for (var request : pending.values()) {
      if (nowMs >= request.repeatAtMs) send(request);
    }
  }

  void repeatAll() {
    for (var request : pending.values()) {
      if (!request.isHeldBack) send(request);
    }
  }

  void failAll(LockkeeperException reason) {
    for (var request : List.copyOf(pending.values())) request.reply.completeExceptionally(reason);
    pending.clear();
  }

  private void send(Request request) {
    // Mark the request as due, so that the next tick resends it if memory runs out here.
    request.repeatAtMs = 0;
    request.isHeldBack = false;
    sender.accept(request.message);
    request.repeatAtMs = Waits.FOREVER_MS;
  }
}
