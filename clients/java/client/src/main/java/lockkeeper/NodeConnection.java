package lockkeeper;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import lockkeeper.v1.AttachRequest;
import lockkeeper.v1.CallStart;
import lockkeeper.v1.NumberedRequest;
import lockkeeper.v1.Refusal;

/**
 * Carries the frames of calls to one node. Application threads never use the socket, so their
 * interrupts cannot close it.
 */
final class NodeConnection implements AutoCloseable {
  private static final int OPEN = 1;
  private static final int MESSAGE = 2;
  private static final int END = 3;
  private static final int RESUME = 4;
  private static final int PAYLOAD_BYTES_MAX = 16 << 20;
  private static final int MERGED_BYTES = 32 << 10;
  private static final byte[] EMPTY = {};

  /** Receives a call's messages and its end. The methods must not block. */
  interface Listener {
    void onMessage(byte[] message) throws InvalidProtocolBufferException;

    void onEnd(LockkeeperException reason);
  }

  @SuppressWarnings("ArrayRecordComponent") // Frames are never compared or changed.
  private record Frame(int type, int call, byte[] payload) {}

  final Address address;

  /**
   * Changes when the cluster may have been replaced. Revisions are comparable only between
   * connections with the same value.
   */
  volatile long history;

  private final Consumer<Throwable> onFailure;
  private final Dialer dialer = new Dialer();
  private final Map<Integer, Listener> calls = new ConcurrentHashMap<>();
  private final BlockingQueue<Frame> outgoing = new LinkedBlockingQueue<>();
  private final AtomicInteger lastCall = new AtomicInteger();
  private volatile LockkeeperException failure;
  private volatile Thread writer;
  private volatile boolean isClosed;

  NodeConnection(Address address, Consumer<Throwable> onFailure) {
    this.onFailure = onFailure;
    this.address = address;
  }

  void open(List<InetAddress> hosts, Supplier<SSLContext> tls, int limitMs, Threads threads) {
    try {
      var socket = dialer.dial(address, hosts, tls, limitMs);
      var input =
          new DataInputStream(new BufferedInputStream(socket.getInputStream(), MERGED_BYTES));
      var output =
          new DataOutputStream(new BufferedOutputStream(socket.getOutputStream(), MERGED_BYTES));
      writer = threads.startVital("writer", () -> writeFrames(output), onFailure);
      threads.startVital("reader", () -> readFrames(input), onFailure);
    } catch (IOException error) {
      throw LockkeeperException.unavailable(error.getMessage());
    }
  }

  int start(String method, MessageLite request, String authorization, Listener listener) {
    int call = lastCall.incrementAndGet();
    calls.put(call, listener);
    var start =
        CallStart.newBuilder()
            .setMethod(method)
            .setRequest(request.toByteString())
            .setAuthorization(authorization);
    outgoing.add(new Frame(OPEN, call, start.build().toByteArray()));
    if (failure != null) end(call, failure);
    return call;
  }

  void send(int call, NumberedRequest request) {
    outgoing.add(
        new Frame(
            MESSAGE, call, AttachRequest.newBuilder().addRequests(request).build().toByteArray()));
  }

  void resume(int call) {
    outgoing.add(new Frame(RESUME, call, EMPTY));
  }

  void cancel(int call) {
    if (calls.remove(call) != null) outgoing.add(new Frame(END, call, EMPTY));
  }

  /** Returns at once. The reader thread then ends the calls. */
  @Override
  @SuppressWarnings("Interruption") // The connection owns the writer thread.
  public void close() {
    isClosed = true;
    dialer.close();
    if (writer != null) writer.interrupt();
  }

  boolean isClosed() {
    return isClosed;
  }

  @SuppressWarnings("ThreadPriorityCheck") // The yield affects only performance.
  private void writeFrames(DataOutputStream output) {
    var payload = new ByteArrayOutputStream();
    try {
      while (true) {
        var frame = outgoing.take();
        // Let callers that were woken together add their requests to this batch.
        if (frame.type() == MESSAGE) Thread.yield();
        payload.reset();
        payload.writeBytes(frame.payload());
        // Protobuf parses concatenated messages as one, so requests can share a frame.
        while (payload.size() < MERGED_BYTES && continues(frame, outgoing.peek())) {
          payload.writeBytes(outgoing.remove().payload());
        }
        output.writeInt(payload.size());
        output.writeByte(frame.type());
        output.writeInt(frame.call());
        payload.writeTo(output);
        if (outgoing.isEmpty()) output.flush();
      }
    } catch (IOException | InterruptedException ended) {
      close();
    }
  }

  private static boolean continues(Frame frame, Frame next) {
    return next != null
        && frame.type() == MESSAGE
        && next.type() == MESSAGE
        && next.call() == frame.call();
  }

  private void readFrames(DataInputStream input) {
    var reason = "the connection has ended";
    try {
      while (true) readFrame(input);
    } catch (IOException error) {
      if (error.getMessage() != null) reason += ": " + error.getMessage();
    } catch (RuntimeException | Error error) {
      onFailure.accept(error);
    } finally {
      close();
      failure = LockkeeperException.unavailable(reason);
      for (int call : calls.keySet()) end(call, failure);
    }
  }

  private void readFrame(DataInputStream input) throws IOException {
    int length = input.readInt();
    int type = input.readUnsignedByte();
    int call = input.readInt();
    if (length < 0 || length > PAYLOAD_BYTES_MAX)
      throw new IOException("the node has sent a frame of " + length + " bytes");
    byte[] payload = new byte[length];
    input.readFully(payload);
    var listener = calls.get(call);
    if (type == MESSAGE && listener != null) listener.onMessage(payload);
    if (type != END) return;
    var refusal = Refusal.parseFrom(payload);
    if (call == 0) throw new IOException(refusal.getMessage());
    end(
        call,
        length == 0
            ? LockkeeperException.unavailable("the node has ended the call")
            : LockkeeperException.of(refusal));
  }

  private void end(int call, LockkeeperException reason) {
    var listener = calls.remove(call);
    if (listener != null) listener.onEnd(reason);
  }
}
