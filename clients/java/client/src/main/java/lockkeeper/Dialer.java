package lockkeeper;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.EOFException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.security.cert.CertificateExpiredException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocket;

/**
 * Opens one socket to a node and exchanges the preface. Any thread can abort with {@link #close}.
 */
final class Dialer {
  private static final byte[] PREFACE = "LOCKKEEPER/1\r\n\r\n".getBytes(US_ASCII);
  private static final String OTHER_PROTOCOL =
      "it does not speak the native protocol; it may be an HTTP/2 proxy, or"
          + " a node that needs TLS with a certificate or a token (see LOCKKEEPER_TLS)";
  private static final String NODE_EXPIRED =
      "the certificate of the node, or its authority, has expired; renew it, or check the clock";
  private static final String MAY_BE_FULL = "a node also closes new connections when it is full";

  private Socket plain;
  private boolean isClosed;

  /** {@code limitMs} applies to each network wait, so that slow class loading causes no timeout. */
  Socket dial(Address address, List<InetAddress> hosts, Supplier<SSLContext> tls, int limitMs)
      throws IOException {
    var context = tls == null ? null : tls.get();
    var socket = connect(new ArrayList<>(hosts), address.port(), limitMs);
    socket.setTcpNoDelay(true);
    socket.setSoTimeout(limitMs);
    if (context != null) socket = secure(socket, address, context);
    var own = socket instanceof SSLSocket ssl ? ssl.getSession().getLocalCertificates() : null;
    try {
      socket.getOutputStream().write(PREFACE);
      var input = socket.getInputStream();
      for (byte expected : PREFACE) {
        if (input.read() != expected) throw new EOFException("no preface");
      }
    } catch (SocketTimeoutException silence) {
      throw new IOException("no reply within " + limitMs + " ms", silence);
    } catch (IOException error) {
      // A node does not say why it refuses a certificate, so check for expiry here.
      if (own != null) requireUnexpired((X509Certificate) own[0], error);
      throw new IOException(error.getMessage() + ": " + OTHER_PROTOCOL + "; " + MAY_BE_FULL, error);
    }
    socket.setSoTimeout(0);
    return socket;
  }

  /** Closes the plain socket, because closing a TLS socket may block. */
  synchronized void close() {
    isClosed = true;
    try {
      if (plain != null) plain.close();
    } catch (IOException ignored) {
      // The socket is unusable either way.
    }
  }

  private Socket connect(List<InetAddress> hosts, int port, int limitMs) throws IOException {
    // Shuffle, so that one frozen node behind a DNS name does not get every attempt.
    Collections.shuffle(hosts);
    for (int k = 0; ; k++) {
      var socket = newSocket();
      try {
        socket.connect(new InetSocketAddress(hosts.get(k), port), limitMs);
        return socket;
      } catch (IOException error) {
        socket.close();
        if (k == hosts.size() - 1) throw error;
      }
    }
  }

  private synchronized Socket newSocket() throws IOException {
    if (isClosed) throw new IOException("the connection was closed");
    plain = new Socket(Proxy.NO_PROXY);
    return plain;
  }

  private static Socket secure(Socket plain, Address address, SSLContext context)
      throws IOException {
    var socket =
        (SSLSocket)
            context.getSocketFactory().createSocket(plain, address.host(), address.port(), true);
    var parameters = socket.getSSLParameters();
    parameters.setEndpointIdentificationAlgorithm("HTTPS");
    parameters.setApplicationProtocols(new String[] {"lockkeeper/1", "h2"});
    socket.setSSLParameters(parameters);
    try {
      socket.startHandshake();
    } catch (SSLException | SocketException error) {
      if (hasExpired(error)) throw new IOException(NODE_EXPIRED, error);
      var problem = "TLS has failed (" + error.getMessage() + "); check that the node uses TLS";
      if (isClosedByPeer(error)) throw new IOException(problem + "; " + MAY_BE_FULL, error);
      if (address.host().contains("_")) {
        throw new IOException(
            problem + "; Java refuses a host name with an underscore, so use an alias without one",
            error);
      }
      throw new IOException(
          problem
              + ", that its authority is trusted here, and that its certificate names "
              + address.host(),
          error);
    }
    return socket;
  }

  private static void requireUnexpired(X509Certificate own, IOException cause) throws IOException {
    var end = own.getNotAfter().toInstant();
    if (end.isBefore(Instant.now()))
      throw new IOException(
          "the certificate of this client expired at " + end + "; renew it", cause);
  }

  private static boolean hasExpired(Throwable error) {
    return error != null
        && (error instanceof CertificateExpiredException || hasExpired(error.getCause()));
  }

  private static boolean isClosedByPeer(IOException error) {
    var cause = error.getCause() == null ? error : error.getCause();
    return cause instanceof SocketException || cause instanceof EOFException;
  }
}
