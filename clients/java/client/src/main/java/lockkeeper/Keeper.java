package lockkeeper;

import java.time.Duration;
import java.util.Optional;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.ClaimMode;
import lockkeeper.v1.RefusalCode;

/**
 * The connection of a program to a cluster. All threads can share one. It renews its session in
 * threads of its own, moves to another node when one fails, and opens a new session after an
 * outage.
 *
 * <p>An {@link InterruptedException} always means that nothing is held and no work has begun. Other
 * failures are a {@link LockkeeperException}.
 */
public final class Keeper implements AutoCloseable {
  final Settings.Chosen settings;
  final Threads threads = new Threads();
  private final Object monitor = new Object();
  private final Route route;
  private Session session;
  private boolean isClosed;

  private Keeper(Settings.Chosen settings) {
    this.settings = settings;
    route = new Route(settings, threads);
  }

  /** Connects to the nodes that {@code LOCKKEEPER_ADDRESSES} names. */
  public static Keeper connect() throws InterruptedException {
    return settings().connect();
  }

  /** Connects to some nodes, which are host:port and separated by commas. */
  public static Keeper connect(String addresses) throws InterruptedException {
    return settings().addresses(addresses).connect();
  }

  /** Returns the default settings, to be changed before {@link Settings#connect}. */
  public static Settings settings() {
    return new Settings();
  }

  static Keeper open(Settings.Chosen settings) throws InterruptedException {
    var keeper = new Keeper(settings);
    try {
      Waits.result(keeper.session().connection(), Waits.FOREVER_MS);
      return keeper;
    } catch (InterruptedException | RuntimeException error) {
      keeper.close();
      throw error;
    }
  }

  /** Waits for an exclusive lock, in the order of arrival. */
  public Held lock(String name) throws InterruptedException {
    return acquire(Claim.exclusive(name));
  }

  /** Takes an exclusive lock if it is free now. */
  public Optional<Held> tryLock(String name) throws InterruptedException {
    return tryLock(name, Duration.ZERO);
  }

  /** Waits for an exclusive lock for at most this long. */
  public Optional<Held> tryLock(String name, Duration wait) throws InterruptedException {
    return tryAcquire(Claim.exclusive(name), wait);
  }

  /**
   * Waits until the claim is granted. Throws {@link ErrorCode#UNAVAILABLE} if the session ends
   * first.
   */
  public Held acquire(Claim claim) throws InterruptedException {
    return send(Arguments.present("the claim", claim).request).held();
  }

  /** Takes the claim if it can be granted now. */
  public Optional<Held> tryAcquire(Claim claim) throws InterruptedException {
    return tryAcquire(claim, Duration.ZERO);
  }

  /**
   * Waits for the claim for at most this long. An empty result means that others have the names; an
   * outage throws.
   */
  public Optional<Held> tryAcquire(Claim claim, Duration wait) throws InterruptedException {
    long waitMs = Arguments.millis("the wait", wait, 0, Arguments.DAY_MS);
    var request =
        Arguments.present("the claim", claim).request.toBuilder()
            .setWaitMs(waitMs)
            .setIfAvailable(waitMs == 0);
    return Optional.ofNullable(send(request.build()).held());
  }

  /** Returns the election of this name. */
  public Election election(String name) {
    return new Election(this, Arguments.name(name));
  }

  /** Returns the group of this name. */
  public Group group(String name) {
    return new Group(this, Arguments.name(name));
  }

  /**
   * Prepares work that runs at most once for this key, for as long as its result is kept: up to 31
   * days.
   */
  public Once once(String key, Duration keepFor) {
    return new Once(
        this,
        key,
        Arguments.millis("the time to keep the result", keepFor, 1, Arguments.DELAY_MS_MAX),
        "",
        settings.ttlMs());
  }

  /** Releases everything, and ends the keeper's threads. Stop the work under its locks first. */
  @Override
  public void close() {
    Session last;
    synchronized (monitor) {
      isClosed = true;
      last = session;
    }
    last.close();
    threads.awaitEnd("", settings.connectTimeoutMs());
  }

  Grants.Reply send(AcquireRequest request) throws InterruptedException {
    // The cluster ends a limited wait. The client gives up by itself only if that reply is missing.
    boolean isLimited = request.getIfAvailable() || request.getWaitMs() > 0;
    long limitMs = isLimited ? request.getWaitMs() + settings.connectTimeoutMs() : Waits.FOREVER_MS;
    while (true) {
      if (Thread.interrupted()) throw new InterruptedException();
      try {
        return session().grants.acquire(request, limitMs);
      } catch (LockkeeperException error) {
        // The stored result that was the reply has expired.
        if (request.getMode() != ClaimMode.CLAIM_MODE_ONCE
            || !error.is(RefusalCode.REFUSAL_CODE_STALE_REQUEST)) throw error;
      }
    }
  }

  Session session() {
    synchronized (monitor) {
      if (isClosed) throw LockkeeperException.closed();
      if (session == null || session.isOver()) {
        session = new Session(settings, route, threads);
        session.start();
      }
      return session;
    }
  }
}
