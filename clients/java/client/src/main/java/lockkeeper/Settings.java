package lockkeeper;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import lockkeeper.internal.Variables;

/**
 * The options for connecting. Unset options come from the {@code LOCKKEEPER_*} variables or have
 * defaults.
 */
public final class Settings {
  private List<Address> addresses;
  private long ttlMs = 10_000;
  private long connectTimeoutMs = 5_000;
  private String label =
      "java "
          + variable("HOSTNAME").map(host -> host + " ").orElse("")
          + ProcessHandle.current().pid();
  private Supplier<SSLContext> tls;
  private Supplier<String> token;
  private boolean isTokenLocal;
  private boolean isLazy;

  /**
   * The final settings. The suppliers are called for each connection; {@code tls} is null without
   * TLS.
   */
  record Chosen(
      List<Address> addresses,
      long ttlMs,
      long connectTimeoutMs,
      String label,
      Supplier<SSLContext> tls,
      Supplier<String> authorization) {}

  Settings() {
    variable("LOCKKEEPER_TLS").map(Variables::path).ifPresent(this::tls);
    variable("LOCKKEEPER_AUTH_TOKEN").ifPresent(text -> token(() -> text));
    variable("LOCKKEEPER_AUTH_TOKEN_FILE").map(Variables::path).ifPresent(this::tokenFile);
    isTokenLocal = token != null;
  }

  /** Sets a comma-separated list of host:port addresses. The client discovers the other nodes. */
  public Settings addresses(String addresses) {
    this.addresses = Address.parseAll(Arguments.present("the list of addresses", addresses));
    return this;
  }

  /** Sets how long locks survive without a renewal. The default is 10 s. */
  public Settings ttl(Duration ttl) {
    ttlMs = Arguments.millis("the TTL", ttl, 100, Arguments.DAY_MS);
    return this;
  }

  /**
   * Sets the limit for opening a session, for reads, and for calls that do not wait. The default is
   * 5 s.
   */
  public Settings connectTimeout(Duration timeout) {
    connectTimeoutMs = Arguments.millis("the connect timeout", timeout, 1, Arguments.DAY_MS);
    return this;
  }

  /** Sets the label that identifies this client to operators. */
  public Settings label(String label) {
    this.label = Arguments.line("the label", label, Arguments.LABEL_BYTES_MAX);
    return this;
  }

  /**
   * Uses TLS with ca.crt, tls.crt and tls.key of this directory. They are read for each connection.
   */
  public Settings tls(Path directory) {
    Arguments.present("the directory", directory);
    tls = () -> Credentials.tlsOf(directory);
    return this;
  }

  /** Uses TLS with the keys and authorities of this context. */
  public Settings tls(SSLContext context) {
    Arguments.present("the context", context);
    tls = () -> context;
    return this;
  }

  /**
   * Sends a bearer token. The supplier is called for each connection and each read. If it blocks or
   * throws, a session reconnects with its last token.
   */
  public Settings token(Supplier<String> token) {
    this.token = Arguments.present("the supplier of tokens", token);
    isTokenLocal = false;
    return this;
  }

  /** Uses neither TLS nor a token, whatever the variables say. */
  public Settings withoutCredentials() {
    tls = null;
    token = null;
    isTokenLocal = false;
    return this;
  }

  /**
   * Reads a bearer token from this file for each connection and each read, so it can be replaced.
   */
  public Settings tokenFile(Path file) {
    Arguments.present("the file", file);
    token(() -> Credentials.readText(file));
    isTokenLocal = true;
    return this;
  }

  /**
   * Lets {@link #connect} return at once, so that a program can start while the cluster is down.
   * The first use of the keeper then opens the session, or fails.
   */
  public Settings lazy(boolean isLazy) {
    this.isLazy = isLazy;
    return this;
  }

  /**
   * Returns a keeper, whose session is open unless {@link #lazy} is set. Later changes of these
   * settings do not affect it.
   */
  public Keeper connect() throws InterruptedException {
    var nodes =
        addresses != null
            ? addresses
            : Address.parseAll(variable("LOCKKEEPER_ADDRESSES").orElse(""));
    var supplier = token;
    Supplier<String> authorization =
        () -> supplier == null ? "" : Credentials.authorization(supplier.get());
    var chosen = new Chosen(nodes, ttlMs, connectTimeoutMs, label, tls, authorization);
    if (!isLazy) return Keeper.open(chosen);
    // Fail now on bad files. Skip the application's token supplier, whose service may be down.
    if (tls != null) Arguments.present("the context", tls.get());
    if (isTokenLocal) Arguments.present("the token", authorization.get());
    return new Keeper(chosen);
  }

  private static Optional<String> variable(String name) {
    return Variables.valueOf(System.getenv(name));
  }
}
