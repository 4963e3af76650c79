package lockkeeper;

import com.google.protobuf.InvalidProtocolBufferException;
import java.util.concurrent.CompletableFuture;
import lockkeeper.v1.AttachRequest;
import lockkeeper.v1.AttachResponse;
import lockkeeper.v1.ClientHello;
import lockkeeper.v1.KeepAliveRequest;
import lockkeeper.v1.NumberedReply;
import lockkeeper.v1.NumberedRequest;
import lockkeeper.v1.Welcome;

/**
 * One Attach stream of a session, on a connection of its own. The session's monitor guards its
 * fields.
 */
final class Attachment implements NodeConnection.Listener {
  private static final long PROBE_MS = 500;
  private static final long NEVER = Waits.FOREVER_MS;

  final NodeConnection connection;
  final ClusterIdentity expected;

  /** Fails if the node refuses the hello or belongs to an unexpected cluster. */
  final CompletableFuture<Welcome> welcome = new CompletableFuture<>();

  private final Session session;
  private final long silenceMs;
  private String authorization;
  private int call;
  private long helloSentMs;
  private long renewalSeq;
  private long renewalSentMs = NEVER;

  /** When the oldest request since the node's last frame was sent, or NEVER. */
  private long requestSentMs = NEVER;

  private boolean isRefusing;
  private volatile boolean hasEnded;

  Attachment(Session session, NodeConnection connection, long ttlMs) {
    this.session = session;
    this.connection = connection;
    expected = session.route.expectedAt(connection.address);
    silenceMs = Math.max(50, Math.min(500, ttlMs / 10));
  }

  void greet(ClientHello hello, String authorization) {
    this.authorization = authorization;
    var request = AttachRequest.newBuilder().setHello(hello);
    if (!expected.isAny()) request.getHelloBuilder().setClusterId(expected.id());
    helloSentMs = BootClock.nowMs();
    call = connection.start("Attach", request.build(), authorization, this);
  }

  long helloSentMs() {
    return helloSentMs;
  }

  String authorization() {
    return authorization;
  }

  boolean isSent() {
    return call != 0;
  }

  boolean isWelcomed() {
    return welcome.isDone() && !welcome.isCompletedExceptionally();
  }

  boolean hasEnded() {
    return hasEnded;
  }

  boolean isHealthy(long nowMs) {
    return !hasEnded && !isRefusing && nowMs < renewalSentMs + silenceMs;
  }

  void send(NumberedRequest request) {
    expectReply();
    connection.send(call, request);
  }

  void expectReply() {
    if (requestSentMs == NEVER) requestSentMs = BootClock.nowMs();
  }

  /**
   * Renews when due, or to probe a node that has not replied. A slow acquire proves nothing, as it
   * may be queued.
   */
  void renewIfDue(Lease lease, long nowMs) {
    if (renewalSentMs != NEVER || !(lease.needsRenewal(nowMs) || nowMs >= requestSentMs + PROBE_MS))
      return;
    send(
        NumberedRequest.newBuilder()
            .setSeq(++renewalSeq)
            .setKeepAlive(KeepAliveRequest.getDefaultInstance())
            .build());
    renewalSentMs = nowMs;
  }

  void onRenewalReply(NumberedReply reply, Lease lease) {
    if (reply.getSeq() != renewalSeq || renewalSentMs == NEVER) return;
    if (reply.hasKeepAlive()) lease.onRenewed(renewalSentMs);
    isRefusing = !reply.hasKeepAlive();
    renewalSentMs = NEVER;
  }

  void onHeard() {
    requestSentMs = NEVER;
  }

  void onServed() {
    isRefusing = false;
  }

  /**
   * Marks the node as refusing, unless this stream is new, so that a busy cluster does not keep the
   * session moving.
   */
  void onRefused() {
    isRefusing |= BootClock.nowMs() >= helloSentMs + 4 * silenceMs;
  }

  @Override
  public void onMessage(byte[] message) throws InvalidProtocolBufferException {
    var response = AttachResponse.parseFrom(message);
    if (response.hasWelcome()) onWelcome(response.getWelcome());
    if (!welcome.isCompletedExceptionally()) session.onResponse(this, response);
  }

  private void onWelcome(Welcome received) {
    expected
        .mismatch(received.getClusterId(), received.getTopology())
        .ifPresentOrElse(welcome::completeExceptionally, () -> welcome.complete(received));
  }

  @Override
  public void onEnd(LockkeeperException reason) {
    hasEnded = true;
    welcome.completeExceptionally(reason);
    // The attacher handles a refused hello, because the refusal may come from another cluster.
    if (!welcome.isCompletedExceptionally()) session.onStreamEnded(reason);
  }
}
