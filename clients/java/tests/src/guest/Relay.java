package guest;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;

/** Stands between a keeper and the node of the tests, which advertises no usable address. */
final class Relay implements AutoCloseable {
  private final ServerSocket listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
  private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
  private volatile CountDownLatch resumed = new CountDownLatch(0);

  Relay() throws IOException {
    var node = URI.create("tcp://" + System.getenv("LOCKKEEPER_ADDRESSES"));
    start(
        () -> {
          while (true) {
            var client = listener.accept();
            var server = new Socket(node.getHost(), node.getPort());
            sockets.addAll(List.of(client, server));
            // A listener that is being closed may still accept a connection.
            if (listener.isClosed()) dropConnections();
            start(() -> forward(client, server));
            start(() -> forward(server, client));
          }
        });
  }

  String address() {
    return "localhost:" + listener.getLocalPort();
  }

  /** Holds back all data until {@link #resume}. */
  void pause() {
    resumed = new CountDownLatch(1);
  }

  void resume() {
    resumed.countDown();
  }

  void dropConnections() throws IOException {
    for (var socket : List.copyOf(sockets)) socket.close();
  }

  /** From now on, the keeper is cut off. */
  @Override
  public void close() throws IOException {
    listener.close();
    dropConnections();
    resume();
  }

  private Void forward(Socket from, Socket to) throws IOException, InterruptedException {
    byte[] data = new byte[8_192];
    for (int count; (count = from.getInputStream().read(data)) > 0; ) {
      resumed.await();
      to.getOutputStream().write(data, 0, count);
    }
    return null;
  }

  private static void start(Callable<?> task) {
    new Thread(new FutureTask<>(task)).start();
  }
}
