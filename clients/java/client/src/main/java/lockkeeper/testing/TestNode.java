package lockkeeper.testing;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.regex.Pattern;
import lockkeeper.Internals;
import lockkeeper.Keeper;

/**
 * Gives a test a real node: an empty {@code lockkeeper dev} on free ports. That command must be on
 * the PATH.
 */
public final class TestNode implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final Pattern READY = Pattern.compile("is ready: clients at (\\S+),");

  private final Queue<Keeper> keepers = new ConcurrentLinkedQueue<>();
  private final Path log;
  private final Process process;
  private final Thread exitHook = new Thread(this::stop);
  private String address;

  private TestNode(String... flags) throws IOException {
    var arguments = new ArrayList<>(List.of("dev", "--port", "0", "--temporary"));
    arguments.addAll(List.of(flags));
    log = Files.createTempFile("lockkeeper-", ".log");
    try {
      process = command(arguments).redirectOutput(log.toFile()).start();
    } catch (IOException error) {
      Files.delete(log);
      throw new IOException(
          "the command lockkeeper has not started; install the server's package, and put it on the"
              + " PATH",
          error);
    }
    Runtime.getRuntime().addShutdownHook(exitHook);
  }

  /** Starts a node, and waits until it is ready. */
  public static TestNode start() throws IOException, InterruptedException {
    return new TestNode().ready();
  }

  /** Starts a node whose tokens exceed those that earlier tests have left in a database. */
  public static TestNode startWithTokensFromClock() throws IOException, InterruptedException {
    return new TestNode("--tokens-from-clock").ready();
  }

  /** Returns host:port, as for the property {@code lockkeeper.addresses}. */
  public String address() {
    return address;
  }

  /** Returns a new keeper, which is closed with the node. */
  public Keeper connect() throws InterruptedException {
    var keeper =
        Keeper.settings().withoutCredentials().addresses(address).connectTimeout(TIMEOUT).connect();
    keepers.add(keeper);
    return keeper;
  }

  /** Takes a name from its holders by force. They are notified a moment later. */
  public void lose(String name) throws IOException, InterruptedException {
    var release = command(List.of("force-release", "--connect", address, "--", name)).start();
    try {
      if (!release.waitFor(TIMEOUT.toSeconds(), SECONDS))
        throw new IOException("lockkeeper force-release has not ended in time");
      var output = new String(release.getInputStream().readAllBytes(), UTF_8);
      if (release.exitValue() != 0)
        throw new IOException(name + " was not taken from its holders: " + output);
    } finally {
      release.destroyForcibly();
    }
  }

  /** Closes the keepers of {@link #connect}, frees all that they hold, and stops the node. */
  @Override
  public void close() {
    try {
      keepers.forEach(Internals::tearDown);
    } finally {
      stop();
      try {
        Runtime.getRuntime().removeShutdownHook(exitHook);
      } catch (IllegalStateException exiting) {
        // The JVM is already shutting down.
      }
    }
  }

  private TestNode ready() throws IOException, InterruptedException {
    long beganNs = System.nanoTime();
    try {
      while (true) {
        var output = new String(Files.readAllBytes(log), UTF_8);
        var ready = READY.matcher(output);
        if (ready.find()) {
          address = ready.group(1);
          return this;
        }
        if (!process.isAlive() || System.nanoTime() - beganNs > TIMEOUT.toNanos())
          throw new IOException("lockkeeper dev has not started: " + output);
        Thread.sleep(20);
      }
    } finally {
      if (address == null) close();
    }
  }

  private void stop() {
    process.destroy();
    try {
      process.waitFor(TIMEOUT.toSeconds(), SECONDS);
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
    }
    process.destroyForcibly();
    log.toFile().delete();
  }

  /**
   * Builds a command without the LOCKKEEPER_* variables, which may be meant for another cluster.
   */
  private static ProcessBuilder command(List<String> arguments) {
    var builder = new ProcessBuilder("lockkeeper").redirectErrorStream(true);
    builder.command().addAll(arguments);
    builder.environment().keySet().removeIf(name -> name.startsWith("LOCKKEEPER_"));
    return builder;
  }
}
