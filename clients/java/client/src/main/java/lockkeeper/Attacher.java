package lockkeeper;

import java.util.concurrent.CompletableFuture;
import lockkeeper.v1.GetStatusRequest;
import lockkeeper.v1.GetStatusResponse;
import lockkeeper.v1.NodeRole;
import lockkeeper.v1.RefusalCode;
import lockkeeper.v1.Welcome;

/** The thread that opens a session, and moves it to the leader or away from a failing node. */
final class Attacher implements Runnable {
  private final Session session;
  private final Settings.Chosen settings;
  private final Route route;
  private final Threads threads;
  private int failures;

  /**
   * An attachment whose hello timed out while no node was attached, or null. It stays open, because
   * a cluster with slow disks answers it before any retry.
   */
  private Attachment overdue;

  Attacher(Session session, Settings.Chosen settings, Route route, Threads threads) {
    this.session = session;
    this.settings = settings;
    this.route = route;
    this.threads = threads;
  }

  @Override
  public void run() {
    try {
      while (session.awaitNeedToMove()) {
        int leaderId = session.takeLeaderToTry();
        failures = attach(route.next(leaderId), leaderId != 0) ? 0 : failures + 1;
        // The pause ends early on the overdue hello's reply, or when the session ends.
        var news = overdue == null ? session.ended : overdue.welcome;
        Waits.isDone(news, Math.min(Waits.pauseMs(failures), settings.ttlMs() / 20));
      }
    } catch (InterruptedException interrupt) {
      session.end(LockkeeperException.unavailable("a thread of the keeper was interrupted"));
    } finally {
      route.token.cancel();
    }
  }

  private boolean attach(Address address, boolean isToLeader) throws InterruptedException {
    var connection = session.newConnection(address);
    boolean isAdopted = false;
    try {
      var attachment = new Attachment(session, connection, settings.ttlMs());
      if (!isOverdueWelcomed()) greet(attachment);
      if (!attachment.isWelcomed() && isOverdueWelcomed()) {
        session.discard(connection);
        attachment = overdue;
        overdue = null;
        connection = attachment.connection;
      }
      if (!attachment.welcome.isDone()) {
        if (!session.isAttached() && overdue == null && attachment.isSent()) overdue = attachment;
        throw LockkeeperException.unavailable("no reply within " + limitMs() + " ms");
      }
      var welcome = welcomeOf(attachment);
      if (!session.isOpen() && welcome.getTopology().getMembersCount() == 1)
        refuseRival(connection.address, welcome, attachment.authorization());
      isAdopted = session.adopt(attachment, isToLeader);
      return true;
    } catch (RuntimeException error) {
      var cause = error instanceof LockkeeperException ? error.getMessage() : error.toString();
      route.onFailed(connection.address, cause + route.token.describeFailure());
      if (error instanceof LockkeeperException own) endIfFinal(own);
      return false;
    } finally {
      if (isAdopted) discardOverdue();
      else if (overdue == null || overdue.connection != connection) session.discard(connection);
    }
  }

  /**
   * Ends the session if the error is final. An open session survives errors such as a bad token.
   */
  private void endIfFinal(LockkeeperException error) {
    if (error.endsSession()) session.end(LockkeeperException.unavailable(error.getMessage()));
    else if (!session.isOpen() && error.code() != ErrorCode.UNAVAILABLE) session.end(error);
  }

  /**
   * Returns the welcome, or throws the refusal. One that may come from another cluster is made
   * transient.
   */
  private Welcome welcomeOf(Attachment attachment) throws InterruptedException {
    try {
      return Waits.resultNow(attachment.welcome);
    } catch (LockkeeperException refusal) {
      if (attachment.expected.isAny() || refusal.isDenial()) throw refusal;
      if (refusal.is(RefusalCode.REFUSAL_CODE_WRONG_CLUSTER))
        throw attachment.expected.wrongCluster(refusal);
      if (refusal.code() == ErrorCode.UNAVAILABLE) throw refusal;
      throw verified(refusal, attachment);
    }
  }

  private LockkeeperException verified(LockkeeperException refusal, Attachment attachment)
      throws InterruptedException {
    try {
      var status = statusOn(attachment.connection, attachment.authorization());
      return attachment
          .expected
          .mismatch(status.getClusterId(), status.getTopology())
          .orElse(refusal);
    } catch (LockkeeperException error) {
      // A denied status request does not identify the cluster, so trust the refusal only if the
      // session survives it.
      if (error.isDenial() && !refusal.endsSession()) return refusal;
      return LockkeeperException.unavailable(
          "a node of an unknown cluster refuses at this learned address ("
              + refusal.getMessage()
              + "), and gives no status: "
              + error.getMessage());
    }
  }

  /** Sends the hello, and waits for its reply, the timeout, or the overdue welcome. */
  private void greet(Attachment attachment) throws InterruptedException {
    var overtaken = new CompletableFuture<Welcome>();
    if (overdue != null) {
      var _ = overdue.welcome.thenAccept(overtaken::complete);
    }
    var authorization = route.token.get(limitMs(), session.isOpen());
    var closing = overtaken.thenRun(attachment.connection::close);
    try {
      open(attachment.connection);
    } catch (LockkeeperException error) {
      if (!overtaken.isDone()) throw error;
    } finally {
      closing.cancel(false);
    }
    if (overtaken.isDone()) return;
    attachment.greet(session.hello(), authorization);
    Waits.isDone(CompletableFuture.anyOf(attachment.welcome, overtaken), limitMs());
  }

  /**
   * Returns whether the overdue hello was welcomed. Discards it after a failure or half the TTL.
   */
  private boolean isOverdueWelcomed() {
    if (overdue == null) return false;
    boolean hasFailed = overdue.hasEnded() || overdue.welcome.isCompletedExceptionally();
    if (hasFailed || BootClock.nowMs() >= overdue.helloSentMs() + settings.ttlMs() / 2)
      discardOverdue();
    return overdue != null && overdue.welcome.isDone();
  }

  private void discardOverdue() {
    if (overdue != null) session.discard(overdue.connection);
    overdue = null;
  }

  /**
   * Throws if another known address is in a different cluster with the same name. A node that lost
   * its disk may have founded one, which would grant the same locks.
   */
  private void refuseRival(Address address, Welcome welcome, String authorization)
      throws InterruptedException {
    var advertised = welcome.getTopology().getMembers(0).getClientAddress();
    for (var other : route.all()) {
      // Skip the address that this node advertised. It may lead elsewhere, but each use checks the
      // cluster.
      boolean isOwn = other.toString().equals(advertised) && !route.expectedAt(other).isAny();
      if (isOwn || other.equals(address)) continue;
      if (!isRival(welcome, statusOf(other, authorization))) continue;
      throw LockkeeperException.unavailable(
          other + " is in another cluster with the same name; correct the addresses");
    }
  }

  private static boolean isRival(Welcome welcome, GetStatusResponse status) {
    var own = welcome.getTopology();
    var other = status.getTopology();
    boolean isFoundedApart =
        own.hasFoundingId()
            && other.hasFoundingId()
            && own.getFoundingId() != other.getFoundingId();
    boolean leadsApart =
        status.getNodeId() != welcome.getNodeId() && status.getRole() == NodeRole.NODE_ROLE_LEADER;
    return status.getClusterId().equals(welcome.getClusterId()) && (isFoundedApart || leadsApart);
  }

  private GetStatusResponse statusOf(Address address, String authorization)
      throws InterruptedException {
    var connection = session.newConnection(address);
    try {
      open(connection);
      return statusOn(connection, authorization);
    } catch (LockkeeperException unknown) {
      return GetStatusResponse.getDefaultInstance();
    } finally {
      session.discard(connection);
    }
  }

  private GetStatusResponse statusOn(NodeConnection connection, String authorization)
      throws InterruptedException {
    var request = GetStatusRequest.getDefaultInstance();
    return new Call<>(connection, "GetStatus", request, authorization, GetStatusResponse.parser())
        .next(limitMs());
  }

  private void open(NodeConnection connection) throws InterruptedException {
    connection.open(
        route.hostsOf(connection.address).get(limitMs(), session.isOpen()),
        settings.tls(),
        limitMs(),
        threads);
  }

  private int limitMs() {
    return (int) Math.max(200, Math.min(2_000, settings.ttlMs() / 5)) << Math.min(2, failures / 3);
  }
}
