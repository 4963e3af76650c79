package lockkeeper;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Supplier;

/** A call to a node. One thread waits for its responses. */
final class Call<T> implements AutoCloseable {
  private final BlockingQueue<Supplier<T>> responses = new LinkedBlockingQueue<>();
  private final NodeConnection connection;
  private final int number;

  Call(
      NodeConnection connection,
      String method,
      MessageLite request,
      String authorization,
      Parser<T> parser) {
    this.connection = connection;
    number =
        connection.start(
            method,
            request,
            authorization,
            new NodeConnection.Listener() {
              @Override
              public void onMessage(byte[] message) throws InvalidProtocolBufferException {
                T response = parser.parseFrom(message);
                responses.add(() -> response);
              }

              @Override
              public void onEnd(LockkeeperException reason) {
                fail(reason);
              }
            });
  }

  T next(long limitMs) throws InterruptedException {
    for (long leftMs = limitMs; ; leftMs -= Waits.POLL_MS) {
      boolean wasClosed = connection.isClosed();
      var response = responses.poll(Math.min(leftMs, Waits.POLL_MS), MILLISECONDS);
      if (response != null) return response.get();
      if (wasClosed || leftMs <= Waits.POLL_MS)
        throw LockkeeperException.unavailable(connection.address + " has not replied in time");
    }
  }

  void fail(LockkeeperException reason) {
    responses.add(
        () -> {
          throw reason.forCaller();
        });
  }

  void resume() {
    connection.resume(number);
  }

  @Override
  public void close() {
    connection.cancel(number);
  }
}
