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
import java.util.concurrent.FutureTask;

/** Stands between a keeper and the node of the tests, which advertises no usable address. */
final class Relay implements AutoCloseable {
  private final ServerSocket listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
  private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();

  Relay() throws IOException {
    var node = URI.create("tcp://" + System.getenv("LOCKKEEPER_ADDRESSES"));
    start(
        () -> {
          while (true) {
            var client = listener.accept();
            var server = new Socket(node.getHost(), node.getPort());
            sockets.addAll(List.of(client, server));
            start(() -> client.getInputStream().transferTo(server.getOutputStream()));
            start(() -> server.getInputStream().transferTo(client.getOutputStream()));
          }
        });
  }

  String address() {
    return "localhost:" + listener.getLocalPort();
  }

  void dropConnections() throws IOException {
    for (var socket : List.copyOf(sockets)) socket.close();
  }

  /** From now on, the keeper is cut off. */
  @Override
  public void close() throws IOException {
    listener.close();
    dropConnections();
  }

  private static void start(Callable<?> task) {
    new Thread(new FutureTask<>(task)).start();
  }
}
