import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * An exclusive lock with a session of its own, over JSON and HTTP. It needs Java 25 and Jackson, and follows the rules for clients in
 * docs/use/other-languages.md. It notices neither a forced release nor a suspended machine: the fencing token covers both.
 */
public final class FencedLock implements AutoCloseable {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final HttpClient HTTP = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private static final long RETRY_PAUSE_MS = 100;

  private final String[] nodes;
  private final Duration ttl;
  private final JsonNode session;
  private final Thread renewer = new Thread(this::renew, "lockkeeper-renewer");
  private volatile int lastGoodNode;
  private long deadlineNanos;
  private boolean isClosed;
  private long token;

  /**
   * Waits in the queue of the name.
   *
   * @param nodes the URLs of the nodes' admin addresses, separated by commas
   * @param ttl if this process fails, the lock is free after this time; one second or more
   * @param wait zero: only if the lock is free
   * @throws IOException if the lock was not granted in time, or no node replied; the message says which
   */
  public static FencedLock acquire(String nodes, String name, Duration ttl, Duration wait)
      throws IOException, InterruptedException {
    var lock = new FencedLock(nodes.split(","), ttl);
    try {
      lock.renewer.setDaemon(true);
      lock.renewer.start();
      var request = Map.of("session", lock.session, "slot", 1, "seq", 1, "names", List.of(name),
          "waitMs", wait.toMillis(), "ifAvailable", wait.toMillis() == 0);
      lock.token = lock.call("Acquire", request).get("token").asLong();
      if (!lock.isHeld()) throw new IOException("the session was lost before the grant arrived; try again");
      return lock;
    } catch (IOException | InterruptedException | RuntimeException error) {
      // Also leaves the queue.
      lock.close();
      throw error;
    }
  }

  private FencedLock(String[] nodes, Duration ttl) throws IOException, InterruptedException {
    this.nodes = nodes;
    this.ttl = ttl;
    // With a key, a repeated request finds the same session.
    long key = 1 + (new SecureRandom().nextLong() >>> 12);
    deadlineNanos = deadlineFrom(System.nanoTime());
    session = call("OpenSession", Map.of("ttlMs", ttl.toMillis(), "key", key)).get("session");
  }

  /** Send it along with every write. */
  public long token() {
    return token;
  }

  /** By the clock at this moment. It is false before the session can expire, and never becomes true again. */
  public synchronized boolean isHeld() {
    return !isClosed && isBeforeDeadline();
  }

  /** Releases the lock. If no node confirms that, the lock ends with the TTL. */
  @Override
  public void close() {
    synchronized (this) {
      isClosed = true;
    }
    renewer.interrupt();
    try {
      call("CloseSession", Map.of("session", session));
    } catch (IOException error) {
      // The session is over, or nothing renews it any more.
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
    }
  }

  private void renew() {
    try {
      while (isHeld()) {
        long sentNanos = System.nanoTime();
        call("KeepAlive", Map.of("session", session));
        synchronized (this) {
          if (isHeld()) deadlineNanos = deadlineFrom(sentNanos);
        }
        Thread.sleep(ttl.toMillis() / 3);
      }
    } catch (IOException | InterruptedException error) {
      synchronized (this) {
        isClosed = true;
      }
    }
  }

  /** With a margin of 5 % for clocks that differ in rate. */
  private long deadlineFrom(long sentNanos) {
    return sentNanos + ttl.toNanos() / 100 * 95;
  }

  private synchronized boolean isBeforeDeadline() {
    return System.nanoTime() - deadlineNanos < 0;
  }

  /** Sends the same request to one node after the other. It has one effect, and a claim that waits keeps its place. */
  private JsonNode call(String method, Object message) throws IOException, InterruptedException {
    var body = HttpRequest.BodyPublishers.ofByteArray(JSON.writeValueAsBytes(message));
    String problem = "the session was lost";
    for (int node = lastGoodNode; isBeforeDeadline(); node = (node + 1) % nodes.length) {
      var request = HttpRequest.newBuilder(URI.create(nodes[node] + "/lockkeeper.v1.Lockkeeper/" + method))
          .header("content-type", "application/json").timeout(ttl.dividedBy(5)).POST(body).build();
      try {
        var response = HTTP.send(request, HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() == 200) {
          lastGoodNode = node;
          return JSON.readTree(response.body());
        }
        problem = response.body();
        if (response.statusCode() < 500) break;
      } catch (IOException error) {
        problem = nodes[node] + ": " + error;
      }
      Thread.sleep(RETRY_PAUSE_MS);
    }
    throw new IOException(method + " failed: " + problem);
  }
}
