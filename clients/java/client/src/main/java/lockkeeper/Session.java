package lockkeeper;

import java.security.SecureRandom;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import lockkeeper.v1.AttachResponse;
import lockkeeper.v1.ClientHello;
import lockkeeper.v1.CloseSessionRequest;
import lockkeeper.v1.NumberedReply;
import lockkeeper.v1.NumberedRequest;
import lockkeeper.v1.SessionCredentials;
import lockkeeper.v1.Topology;

/**
 * Keeps one session alive and attached. Its monitor guards all its parts. No thread of the
 * application waits or does I/O in that monitor, and no code of the application runs in it.
 */
final class Session {
  final Settings.Chosen settings;
  final Threads threads;
  final Route route;
  final Requests requests = new Requests(this::send);
  final Wakeups wakeups = new Wakeups(this);
  final Grants grants = new Grants(this);
  final CompletableFuture<LockkeeperException> ended = new CompletableFuture<>();
  private final Set<NodeConnection> connections = new HashSet<>();
  private final ClientHello.Builder hello;
  private final long openByMs;
  private CompletableFuture<NodeConnection> nextConnection = new CompletableFuture<>();

  /** These two are null until the first welcome. */
  private Attachment current;

  private volatile Lease lease;
  private int leaderId;
  private int leaderToTry;

  Session(Settings.Chosen settings, Route route, Threads threads) {
    this.settings = settings;
    this.route = route;
    this.threads = threads;
    var credentials =
        SessionCredentials.newBuilder().setKey(new SecureRandom().nextLong(1, 1L << 53));
    hello =
        ClientHello.newBuilder()
            .setSession(credentials)
            .setTtlMs(settings.ttlMs())
            .setLabel(settings.label());
    openByMs = BootClock.nowMs() + settings.connectTimeoutMs();
  }

  void start() {
    threads.start("attacher", new Attacher(this, settings, route, threads));
    threads.start(
        "renewer",
        () -> {
          // A tick is well below the margin of the lease, so a holder is notified in time.
          long tickMs = Math.max(5, Math.min(100, settings.ttlMs() / 100));
          while (!Waits.isDoneDespiteInterrupts(ended, tickMs)) tick();
        });
  }

  /** Reads the clock, so it is right even just after a freeze. */
  boolean isOver() {
    return (ended.isDone() || lease == null || lease.isOver(BootClock.nowMs())) && endIfDue();
  }

  private synchronized boolean endIfDue() {
    if (ended.isDone()) return true;
    long nowMs = BootClock.nowMs();
    if (isOpen() ? !lease.isOver(nowMs) : nowMs < openByMs) return false;
    var problem =
        isOpen()
            ? "the session was not renewed in time"
            : "no node could be used within " + settings.connectTimeoutMs() + " ms";
    end(LockkeeperException.unavailable(problem + route.describeFailures()));
    return true;
  }

  synchronized boolean isOpen() {
    return lease != null;
  }

  synchronized boolean isUnsure() {
    return lease.isUnsure(BootClock.nowMs());
  }

  /** Returns the connection for a read, as soon as there is one. */
  synchronized CompletableFuture<NodeConnection> connection() {
    if (isOver() || !isOpen() || current.hasEnded()) return nextConnection;
    current.expectReply();
    return CompletableFuture.completedFuture(current.connection);
  }

  /**
   * Releases may carry a result or a cooldown, so the session is closed only after their replies.
   * Otherwise it expires.
   */
  void close() {
    var released = grants.releaseAll();
    threads.awaitEnd("term", settings.connectTimeoutMs());
    if (isOpen() && Waits.isDoneDespiteInterrupts(released, settings.connectTimeoutMs())) {
      var closing =
          NumberedRequest.newBuilder().setCloseSession(CloseSessionRequest.getDefaultInstance());
      Waits.isDoneDespiteInterrupts(submit(closing), settings.connectTimeoutMs());
    }
    end(LockkeeperException.closed());
  }

  synchronized CompletableFuture<NumberedReply> submit(NumberedRequest.Builder request) {
    return isOver() ? CompletableFuture.failedFuture(ended.join()) : requests.submit(request).reply;
  }

  synchronized void end(LockkeeperException reason) {
    if (!ended.complete(reason)) return;
    grants.loseAll(reason.getMessage());
    requests.failAll(reason);
    nextConnection.completeExceptionally(reason);
    connections.forEach(NodeConnection::close);
    notifyAll();
  }

  private synchronized void tick() {
    if (isOver() || !isOpen()) return;
    long nowMs = BootClock.nowMs();
    current.renewIfDue(lease, nowMs);
    requests.repeatDue(nowMs);
    if (lease.isUnsure(nowMs)) grants.onUnsure();
    if (!current.isHealthy(nowMs)) notifyAll();
  }

  private void send(NumberedRequest request) {
    if (isOpen() && !current.hasEnded()) current.send(request);
  }

  // The attacher calls the following methods.

  /** Returns false when the session is over. */
  synchronized boolean awaitNeedToMove() throws InterruptedException {
    while (!isOver() && isOpen() && leaderToTry == 0 && current.isHealthy(BootClock.nowMs()))
      wait();
    return !isOver();
  }

  /**
   * Each leader is tried once, because this client may be unable to reach it. Returns 0 if there is
   * none to try.
   */
  synchronized int takeLeaderToTry() {
    int id = leaderToTry;
    leaderToTry = 0;
    return id;
  }

  synchronized ClientHello hello() {
    return hello.build();
  }

  synchronized NodeConnection newConnection(Address address) {
    var connection = new NodeConnection(address);
    connections.add(connection);
    if (isOver()) connection.close();
    return connection;
  }

  synchronized void discard(NodeConnection connection) {
    connections.remove(connection);
    connection.close();
  }

  /** Continues on a stream that was welcomed, unless the old node has replied meanwhile. */
  synchronized boolean adopt(Attachment next, boolean isToLeader) {
    if (isOver()) return false;
    var welcome = next.welcome.join();
    if (isOpen()) {
      lease.onRenewed(next.helloSentMs());
      if (!isToLeader && current.isHealthy(BootClock.nowMs())) return false;
      discard(current.connection);
    } else {
      lease = new Lease(welcome.getTtlMs(), next.helloSentMs());
      hello
          .setSession(hello.getSession().toBuilder().setId(welcome.getSession().getId()))
          .setClusterId(welcome.getClusterId());
    }
    current = next;
    onTopology(welcome.getTopology());
    requests.repeatAll();
    nextConnection.complete(next.connection);
    nextConnection = new CompletableFuture<>();
    return true;
  }

  // The streams call the following methods.

  void onResponse(Attachment from, AttachResponse response) {
    wakeups.after(() -> apply(from, response));
  }

  private void apply(Attachment from, AttachResponse response) {
    if (isOver() || !isOpen()) return;
    from.onHeard();
    // A repeated grant may come in one frame with its loss.
    response.getNoticesList().forEach(grants::onNotice);
    for (var reply : response.getRepliesList()) onReply(from, reply);
    if (response.hasTopology() && from == current) onTopology(response.getTopology());
    if (response.hasSessionEnded())
      end(LockkeeperException.unavailable("the cluster has ended the session"));
  }

  synchronized void onStreamEnded(LockkeeperException reason) {
    if (reason.endsSession()) end(LockkeeperException.unavailable(reason.getMessage()));
    notifyAll();
  }

  private void onReply(Attachment from, NumberedReply reply) {
    var refusal = reply.hasRefusal() ? LockkeeperException.of(reply.getRefusal()) : null;
    if (refusal != null && refusal.endsSession())
      end(LockkeeperException.unavailable(refusal.getMessage()));
    if (refusal != null && Requests.isPassing(refusal)) {
      route.onFailed(from.connection.address, refusal.getMessage());
      from.onRefused();
    } else {
      from.onServed();
    }
    if (reply.getSlot() == 0) from.onRenewalReply(reply, lease);
    else requests.onReply(reply, refusal);
  }

  private void onTopology(Topology topology) {
    route.onTopology(current.connection.address, topology);
    if (topology.getMembersCount() > 1 && topology.hasFoundingId())
      hello.setFoundingId(topology.getFoundingId());
    else hello.clearFoundingId();
    if (topology.getLeaderId() == leaderId) return;
    leaderId = topology.getLeaderId();
    leaderToTry = leaderId == current.welcome.join().getNodeId() ? 0 : leaderId;
    notifyAll();
  }
}
