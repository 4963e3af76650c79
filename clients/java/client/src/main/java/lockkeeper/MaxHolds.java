package lockkeeper;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import lockkeeper.internal.Reports;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.NumberedReply;
import lockkeeper.v1.NumberedRequest;
import lockkeeper.v1.ReleaseRequest;

/**
 * Ends a session's claims that reach their maximum hold. Guarded by the session's monitor.
 *
 * <p>Nodes start no lock delay on a release, so the client sends the delay as a cooldown. Only a
 * claim's last release starts a cooldown, so it waits for the other requests on the claim.
 */
final class MaxHolds {
  /** A claim whose handles are lost, and which the cluster may still have. */
  private record Expiry(AcquireRequest request, CompletableFuture<Void> released) {}

  private final Session session;
  private final Set<Grant> limited = new HashSet<>();
  private final Set<Expiry> expiries = new LinkedHashSet<>();

  MaxHolds(Session session) {
    this.session = session;
  }

  /** Updates the deadline after a claim has gained or lost a grant. */
  void onChanged(Grant grant, boolean isPresent) {
    if (grant.maxHoldMs > 0) {
      if (isPresent) limited.add(grant);
      else limited.remove(grant);
    }
    if (grant.maxHoldMs > 0 || !limited.isEmpty()) setDeadline(grant.token());
  }

  void onProgress(Grant grant) {
    long nowMs = BootClock.nowMs();
    for (var each : session.grants.withToken(grant.token())) each.progressMs = nowMs;
    setDeadline(grant.token());
  }

  /** Restarts the timer when a kept lock is taken again. {@code maxHoldMs} is 0 for no limit. */
  void restart(Grant grant, long maxHoldMs) {
    if (maxHoldMs > 0) {
      listOf(grant).add(maxHoldMs);
      applyShortest(grant);
    }
    onProgress(grant);
  }

  /** Removes the maximum hold of a handle that was released while its claim stays held. */
  void end(Grant grant, long maxHoldMs) {
    if (maxHoldMs > 0 && listOf(grant).remove(Long.valueOf(maxHoldMs))) applyShortest(grant);
  }

  private static List<Long> listOf(Grant grant) {
    if (grant.maxHoldsMs == null)
      grant.maxHoldsMs = new ArrayList<>(grant.maxHoldMs > 0 ? List.of(grant.maxHoldMs) : List.of());
    return grant.maxHoldsMs;
  }

  private void applyShortest(Grant grant) {
    grant.maxHoldMs = grant.maxHoldsMs.stream().min(Long::compare).orElse(0L);
    if (grant.maxHoldMs > 0) limited.add(grant);
    else limited.remove(grant);
    setDeadline(grant.token());
  }

  void expireDue(long nowMs) {
    if (limited.isEmpty()) return;
    limited.stream().filter(grant -> nowMs >= grant.deadlineMs).toList().forEach(this::expireIfDue);
  }

  void expireIfDue(Grant grant) {
    synchronized (session) {
      try {
        long nowMs = BootClock.nowMs();
        for (var each : session.grants.withToken(grant.token())) {
          if (nowMs < deadlineOf(each)) continue;
          var reason =
              "it was held for longer than its maximum hold of " + Reports.duration(each.maxHoldMs);
          expire(each, reason);
          session.threads.reporter.execute(
              () -> Reports.inform(each.quotedNames() + " was lost: " + reason));
          return;
        }
      } catch (Error error) {
        throw session.fail(error);
      }
    }
  }

  /**
   * Returns the releases that must finish first, so that an acquire reenters no expired claim, or
   * null.
   */
  CompletableFuture<Void> gateFor(AcquireRequest wanted) {
    if (!wanted.getReentrant() || expiries.isEmpty()) return null;
    return allOf(
        expiries.stream()
            .filter(expiry -> mayReenter(wanted, expiry.request()))
            .map(Expiry::released)
            .toList());
  }

  CompletableFuture<Void> allReleased() {
    return allOf(expiries.stream().map(Expiry::released).toList());
  }

  private void expire(Grant grant, String reason) {
    var grants = session.grants.withToken(grant.token());
    if (grants.isEmpty()) return;
    var claim = grants.get(grants.size() - 1).request;
    long cooldownMs = 0;
    for (var each : grants) {
      long delayMs = Lease.marginMs(session.settings.ttlMs()) + each.lockDelayMs;
      cooldownMs = Math.max(cooldownMs, Math.max(delayMs, each.cooldownMs));
      each.hasExceededMaxHold = true;
      each.lose(reason);
    }
    var release =
        ReleaseRequest.newBuilder()
            .setToken(grant.token())
            .setCooldownMs(Math.min(cooldownMs, Arguments.DELAY_MS_MAX))
            .build();
    var gate = settleOthers(claim, grant);
    for (var each : grants) each.released = release(release, gate);
    var expiry = new Expiry(claim, allOf(grants.stream().map(each -> each.released).toList()));
    expiries.add(expiry);
    var _ = expiry.released().whenComplete((nothing, failure) -> expiries.remove(expiry));
  }

  /**
   * Cancels pending reentrant acquires. The result completes when no request on the claim is in
   * flight.
   */
  private CompletableFuture<Void> settleOthers(AcquireRequest claim, Grant grant) {
    // A claim without an owner cannot be reentered, so skip the costly scan.
    if (claim.getOwner().isEmpty()) return CompletableFuture.completedFuture(null);
    for (var request : List.copyOf(session.requests.all())) {
      if (request.isWaiting() && mayReenter(request.acquire, claim))
        session.requests.cancel(request, grant.error(Outcome.NOT_DONE));
    }
    List<CompletableFuture<?>> replies = new ArrayList<>();
    for (var request : session.requests.all()) {
      if (request.releases(grant.token())
          || (request.acquire != null && mayReenter(request.acquire, claim)))
        replies.add(request.reply);
    }
    return allOf(replies);
  }

  /**
   * Sends the release. If its cooldown is refused, holds the claim for that long, and then releases
   * it.
   */
  private CompletableFuture<NumberedReply> release(
      ReleaseRequest release, CompletableFuture<?> gate) {
    return session
        .requests
        .submit(NumberedRequest.newBuilder().setRelease(release), gate)
        .reply
        .exceptionallyCompose(
            failure -> {
              if (session.isOver()
                  || (failure instanceof LockkeeperException own
                      && own.code() == ErrorCode.LOCK_LOST))
                return CompletableFuture.completedFuture(null);
              var plain =
                  NumberedRequest.newBuilder().setRelease(release.toBuilder().clearCooldownMs());
              return session.requests.submitAt(plain, BootClock.nowMs() + release.getCooldownMs())
                  .reply;
            });
  }

  private void setDeadline(long token) {
    var grants = session.grants.withToken(token);
    long deadlineMs = Waits.FOREVER_MS;
    for (var grant : grants) deadlineMs = Math.min(deadlineMs, deadlineOf(grant));
    for (var grant : grants) grant.deadlineMs = deadlineMs;
  }

  private static long deadlineOf(Grant grant) {
    return grant.maxHoldMs == 0 ? Waits.FOREVER_MS : grant.progressMs + grant.maxHoldMs;
  }

  private static boolean mayReenter(AcquireRequest wanted, AcquireRequest claim) {
    return wanted.getReentrant()
        && wanted.getOwner().equals(claim.getOwner())
        && claim.getNamesList().containsAll(wanted.getNamesList());
  }

  private static CompletableFuture<Void> allOf(List<? extends CompletableFuture<?>> futures) {
    return CompletableFuture.allOf(futures.toArray(CompletableFuture<?>[]::new));
  }
}
