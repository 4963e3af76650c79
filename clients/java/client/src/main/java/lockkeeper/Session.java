package lockkeeper;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.locks.LockSupport;
import lockkeeper.v1.AttachResponse;
import lockkeeper.v1.ClientHello;
import lockkeeper.v1.KeepAliveRequest;
import lockkeeper.v1.KeepAliveResponse;
import lockkeeper.v1.NumberedReply;
import lockkeeper.v1.NumberedRequest;
import lockkeeper.v1.ReleaseRequest;
import lockkeeper.v1.ReleaseResponse;
import lockkeeper.v1.SessionCredentials;
import lockkeeper.v1.Topology;

/**
 * Keeps one session alive and attached. Its monitor guards all its parts. Application threads never
 * wait or do I/O in the monitor, and application code never runs in it.
 */
final class Session {
  static {
    // Load these classes early, because a class first used on a full heap stays unusable.
    var _ =
        List.of(
            LockkeeperException.closed(),
            NumberedRequest.getDefaultInstance(),
            NumberedReply.getDefaultInstance(),
            KeepAliveRequest.getDefaultInstance(),
            KeepAliveResponse.getDefaultInstance(),
            ReleaseRequest.getDefaultInstance(),
            ReleaseResponse.getDefaultInstance());
  }

  final Settings.Chosen settings;
  final Threads threads;
  final Route route;
  final Acquirer acquirer;
  final Requests requests = new Requests(this::send);
  final Wakeups wakeups = new Wakeups(this);
  final Grants grants = new Grants(this);
  final MaxHolds maxHolds = new MaxHolds(this);
  final Closing closing = new Closing(this);
  final CompletableFuture<LockkeeperException> ended = new CompletableFuture<>();

  /** Listeners that run in the monitor when the session ends, possibly more than once. */
  final Set<Runnable> endListeners = ConcurrentHashMap.newKeySet();

  private final LongWaits longWaits;
  private final Set<NodeConnection> connections = new HashSet<>();
  private final ClientHello.Builder hello;
  private final long openByMs;
  private CompletableFuture<NodeConnection> nextConnection = new CompletableFuture<>();

  /** The attachment and the lease are null until the first welcome. */
  private Attachment current;

  private volatile Lease lease;
  private int leaderId;
  private int leaderToTry;
  private volatile Thread renewer;
  private volatile Throwable failure;
  private boolean isCleanedUp;

  Session(Settings.Chosen settings, Route route, Threads threads, Acquirer acquirer) {
    this.settings = settings;
    this.route = route;
    this.threads = threads;
    this.acquirer = acquirer;
    longWaits = new LongWaits(this, settings.ttlMs());
    var credentials = SessionCredentials.newBuilder().setKey(SessionKeys.draw());
    hello =
        ClientHello.newBuilder()
            .setSession(credentials)
            .setTtlMs(settings.ttlMs())
            .setLabel(settings.label());
    openByMs = BootClock.nowMs() + settings.connectTimeoutMs();
  }

  void start() {
    renewer = threads.start("renewer", this::renew);
    try {
      threads.startVital("attacher", new Attacher(this, settings, route, threads), this::fail);
    } catch (Error error) {
      throw fail(error);
    }
  }

  /**
   * Marks the session as failed after an error that may have corrupted its state, such as
   * OutOfMemoryError. Allocates nothing, and leaves the cleanup to the renewer.
   */
  <T extends Throwable> T fail(T error) {
    if (failure == null) failure = error;
    LockSupport.unpark(renewer);
    return error;
  }

  /** The renewer's loop. It survives any error, and runs until the session is cleaned up. */
  private void renew() {
    // A tick is well below the lease's safety margin, so a holder learns of a loss in time.
    long tickMs = Math.max(5, Math.min(100, settings.ttlMs() / 100));
    for (long pauseMs = tickMs; ; ) {
      try {
        Threads.pause(pauseMs);
        if (lease != null) lease.onTick(BootClock.nowMs());
        if (!tick()) return;
        pauseMs = tickMs;
      } catch (OutOfMemoryError full) {
        // A tick can safely be retried, so a briefly full heap loses no lock.
        pauseMs = Math.min(tickMs, Threads.RETRY_MS);
      } catch (RuntimeException | Error error) {
        if (failure == null) failure = error;
        pauseMs = Math.min(tickMs, Threads.RETRY_MS);
      }
    }
  }

  /**
   * Returns true if the session has ended. Reads the clock, so it is correct even right after a
   * freeze.
   */
  boolean isOver() {
    return (ended.isDone() || failure != null || lease == null || lease.isOver(BootClock.nowMs()))
        && endIfDue();
  }

  /** Waits for the future. Returns false on a timeout, and throws if the session ends first. */
  boolean await(Future<?> future, long limitMs) throws InterruptedException {
    for (long leftMs = limitMs; ; leftMs -= Waits.POLL_MS) {
      if (Waits.isDone(future, Math.min(leftMs, Waits.POLL_MS))) return true;
      if (leftMs <= Waits.POLL_MS) return false;
      if (isOver() && !future.isDone()) throw ended.join().forCaller();
    }
  }

  private synchronized boolean endIfDue() {
    if (ended.isDone()) return true;
    if (failure != null) {
      end(LockkeeperException.broken(failure));
      return true;
    }
    long nowMs = BootClock.nowMs();
    if (isOpen() ? !lease.isOver(nowMs) : nowMs < openByMs) return false;
    var problem =
        isOpen()
            ? "the session was not renewed in time" + lease.describePause(nowMs)
            : "no node could be used within " + settings.connectTimeoutMs() + " ms";
    end(LockkeeperException.unavailable(problem + route.describeFailures()));
    return true;
  }

  synchronized boolean isOpen() {
    return lease != null;
  }

  synchronized boolean isAttached() {
    return isOpen() && !current.hasEnded();
  }

  synchronized long id() {
    return hello.getSession().getId();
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

  synchronized CompletableFuture<NumberedReply> submit(NumberedRequest.Builder request) {
    if (isOver()) return CompletableFuture.failedFuture(ended.join());
    return requests.submit(request, null).reply;
  }

  synchronized void end(LockkeeperException reason) {
    if (!ended.complete(reason)) return;
    LockSupport.unpark(renewer);
    cleanUp();
  }

  private void cleanUp() {
    var reason = ended.join();
    grants.loseAll(reason.getMessage());
    requests.failAll(reason);
    nextConnection.completeExceptionally(reason);
    connections.forEach(NodeConnection::close);
    endListeners.forEach(Runnable::run);
    notifyAll();
    isCleanedUp = true;
  }

  /** Returns false once the session is over and cleaned up. */
  private synchronized boolean tick() {
    if (isOver()) {
      if (!isCleanedUp) cleanUp();
      return !threads.resumeLanes();
    }
    threads.resumeLanes();
    if (!isOpen()) return true;
    long nowMs = BootClock.nowMs();
    current.renewIfDue(lease, nowMs);
    maxHolds.expireDue(nowMs);
    requests.repeatDue(nowMs);
    if (lease.isUnsure(nowMs)) grants.onUnsure();
    if (!current.isHealthy(nowMs)) notifyAll();
    longWaits.check(nowMs);
    grants.reportDropped(nowMs);
    closing.giveUpIfDue(nowMs);
    return true;
  }

  private void send(NumberedRequest request) {
    if (isAttached()) current.send(request);
  }

  synchronized boolean awaitNeedToMove() throws InterruptedException {
    while (!isOver() && isOpen() && leaderToTry == 0 && current.isHealthy(BootClock.nowMs()))
      wait();
    return !isOver();
  }

  /**
   * Returns the id of the leader to move to, or 0. A new leader is tried only once, because it may
   * be unreachable.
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
    var connection = new NodeConnection(address, this::fail);
    connections.add(connection);
    if (isOver()) connection.close();
    return connection;
  }

  synchronized void discard(NodeConnection connection) {
    connections.remove(connection);
    connection.close();
  }

  /**
   * Switches to a welcomed stream, and returns whether it did. A healthy stream is replaced only to
   * reach the leader.
   */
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
    var topology = welcome.getTopology();
    next.connection.history =
        topology.hasFoundingId() ? topology.getFoundingId() : hello.getSession().getKey();
    onTopology(topology);
    requests.repeatAll();
    nextConnection.complete(next.connection);
    nextConnection = new CompletableFuture<>();
    return true;
  }

  void onResponse(Attachment from, AttachResponse response) {
    wakeups.after(() -> apply(from, response));
  }

  private void apply(Attachment from, AttachResponse response) {
    if (isOver() || !isOpen()) return;
    from.onHeard();
    // Handle notices first, because one frame may have both a resent grant and the notice of its
    // loss.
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
    if (refusal != null && Requests.isPassing(refusal) && !reply.getRefusal().getOnEveryNode()) {
      route.onFailed(from.connection.address, refusal.getMessage());
      from.onRefused();
    } else {
      from.onServed();
    }
    if (reply.hasKeepAlive()) route.onRenewed();
    if (reply.getSlot() == 0) from.onRenewalReply(reply, lease);
    else requests.onReply(reply, refusal);
  }

  private void onTopology(Topology topology) {
    route.onTopology(current.connection.address, hello.getClusterId(), topology);
    if (topology.getMembersCount() > 1 && topology.hasFoundingId())
      hello.setFoundingId(topology.getFoundingId());
    else hello.clearFoundingId();
    if (topology.getLeaderId() == leaderId) return;
    leaderId = topology.getLeaderId();
    leaderToTry = leaderId == current.welcome.join().getNodeId() ? 0 : leaderId;
    notifyAll();
  }
}
