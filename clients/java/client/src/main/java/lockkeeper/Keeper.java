package lockkeeper;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;
import lockkeeper.v1.AcquireRequest;

/**
 * A program's connection to a cluster. All threads can share one. It renews its session in
 * background threads, moves to another node when one fails, and opens a new session after an
 * outage.
 *
 * <p>An {@link InterruptedException} from a method of this class means that the call holds nothing
 * and has begun no work. Other failures throw a {@link LockkeeperException}.
 */
public final class Keeper implements AutoCloseable {
  /** Work that runs under a lock, in the caller's thread, and returns a result. */
  @FunctionalInterface
  public interface Work<T, E extends Exception> {
    /** Returns the result. The lock is released afterwards. */
    T run(Held lock) throws E;
  }

  /** Work that runs under a lock, in the caller's thread, and returns nothing. */
  @FunctionalInterface
  public interface Action<E extends Exception> {
    /** Does the work. The lock is released afterwards. */
    void run(Held lock) throws E;
  }

  final Acquirer acquirer = new Acquirer(this);
  final Settings.Chosen settings;
  final Threads threads = new Threads();
  private final Object monitor = new Object();
  private final Route route;
  private final Skips skips = new Skips();
  private final Set<Call<?>> watches = Collections.newSetFromMap(new WeakHashMap<>());
  private Session session;
  private boolean isClosed;

  Keeper(Settings.Chosen settings) {
    this.settings = settings;
    route = new Route(settings, threads);
  }

  /** Connects to the nodes that {@code LOCKKEEPER_ADDRESSES} names. */
  public static Keeper connect() throws InterruptedException {
    return settings().connect();
  }

  /** Connects to a comma-separated list of host:port addresses. */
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
    } catch (InterruptedException | RuntimeException | Error error) {
      try {
        keeper.close();
      } catch (RuntimeException | Error second) {
        if (!second.equals(error)) error.addSuppressed(second);
      }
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
    return acquirer.acquire(Arguments.present("the claim", claim).request, claim.options);
  }

  /** Takes the claim if it can be granted now. */
  public Optional<Held> tryAcquire(Claim claim) throws InterruptedException {
    return tryAcquire(claim, Duration.ZERO);
  }

  /**
   * Waits for the claim for at most this long. An empty result means that the names were not free;
   * an outage throws.
   */
  public Optional<Held> tryAcquire(Claim claim, Duration wait) throws InterruptedException {
    var held = acquirer.acquire(limited(claim, wait), claim.options);
    if (held == null && claim.options.reportsSkips()) skips.onSkipped(session(), claim.request);
    return Optional.ofNullable(held);
  }

  /** Runs the work under an exclusive lock: see {@link #withLock(Claim, Work)}. */
  public <T, E extends Exception> T withLock(String name, Work<T, E> work)
      throws E, InterruptedException {
    return withLock(Claim.exclusive(name), work);
  }

  /**
   * Waits for the claim, runs the work, and releases. Throws {@link ErrorCode#LOCK_LOST} if the
   * lock was lost during the work. Exceptions from the work propagate, but an
   * {@link InterruptedException} or an error with {@link Outcome#NOT_DONE} is wrapped in one with
   * {@link Outcome#UNKNOWN}, because the work has begun.
   *
   * <p>If the work returns a {@link CompletionStage}, the lock is held until the stage completes.
   * This call does not wait, and returns a stage that completes after the release. A publisher or
   * any other unfinished {@code Future} would run after the release, so it is refused with
   * {@link ErrorCode#INVALID} and {@link Outcome#UNKNOWN}.
   */
  public <T, E extends Exception> T withLock(Claim claim, Work<T, E> work)
      throws E, InterruptedException {
    Arguments.present("the work", work);
    try (var scope = new Scope(acquire(claim))) {
      var held = scope.held;
      if (!held.beginWork(Thread.currentThread())) throw held.error(Outcome.NOT_DONE);
      return scope.endWith(run(work, held));
    }
  }

  /** Releases its lock on close, unless the work continues in a stage. */
  private static final class Scope implements AutoCloseable {
    final Held held;
    private CompletionStage<?> rest;

    Scope(Held held) {
      this.held = held;
    }

    @SuppressWarnings("unchecked") // The returned stage has the same class as the result.
    <T> T endWith(T result) {
      var refusal = LazyResults.refusalOf(result);
      if (refusal != null) throw refusal;
      if (result instanceof CompletionStage<?> stage)
        rest = AsyncAcquire.holdUntilComplete(held, stage);
      return rest == null ? result : (T) rest;
    }

    @Override
    public void close() {
      if (rest == null) held.close();
    }
  }

  private static <T, E extends Exception> T run(Work<T, E> work, Held held) throws E {
    try {
      return work.run(held);
    } catch (LockkeeperException error) {
      throw error.thrownByWork();
    } catch (Exception error) {
      if (!(error instanceof InterruptedException)) throw error;
      Thread.currentThread().interrupt();
      var message = "the work was interrupted, and may have had an effect";
      throw new LockkeeperException(ErrorCode.WORK_FAILED, Outcome.UNKNOWN, message, error);
    }
  }

  /** Works like {@link #withLock(String, Work)}, for work without a result. */
  public <E extends Exception> void runWithLock(String name, Action<E> work)
      throws E, InterruptedException {
    runWithLock(Claim.exclusive(name), work);
  }

  /** Works like {@link #withLock(Claim, Work)}, for work without a result. */
  public <E extends Exception> void runWithLock(Claim claim, Action<E> work)
      throws E, InterruptedException {
    Arguments.present("the work", work);
    this.<Void, E>withLock(
        claim,
        held -> {
          work.run(held);
          return null;
        });
  }

  /**
   * Works like {@link #acquire}, but returns at once. If you complete the returned future first, as
   * with {@code cancel} or {@code orTimeout}, nothing stays held. Completing a derived future has
   * no such effect.
   */
  public CompletableFuture<Held> acquireAsync(Claim claim) {
    return AsyncAcquire.start(
        this, Arguments.present("the claim", claim).request, claim.options, held -> held);
  }

  /** Works like {@link #tryAcquire(Claim, Duration)}, with a future as in {@link #acquireAsync}. */
  public CompletableFuture<Optional<Held>> tryAcquireAsync(Claim claim, Duration wait) {
    return AsyncAcquire.start(this, limited(claim, wait), claim.options, Optional::ofNullable);
  }

  /**
   * Holds the claim until the work's stage completes. Cancelling the result ends the wait for the
   * claim, but running work keeps the claim until it ends. If the work fails with
   * {@link Outcome#NOT_DONE}, its error is wrapped in one with {@link Outcome#UNKNOWN}.
   */
  public <T> CompletableFuture<T> withLockAsync(
      Claim claim, Function<Held, ? extends CompletionStage<T>> work) {
    Arguments.present("the work", work);
    return AsyncAcquire.runUnder(acquireAsync(claim), work);
  }

  /** Returns how long locks survive without a renewal. */
  public Duration ttl() {
    return Duration.ofMillis(settings.ttlMs());
  }

  /**
   * Waits until the keeper has a session that is being renewed, opening one if necessary. Throws
   * {@link ErrorCode#UNAVAILABLE} on a timeout.
   */
  public void awaitConnected(Duration wait) throws InterruptedException {
    long waitMs = Arguments.millis("the wait", wait, 0, Arguments.DAY_MS);
    var current = session();
    boolean isConnected = Waits.isDone(current.connection(), waitMs);
    if (current.isOver()) throw current.ended.join().forCaller();
    if (!isConnected || current.isUnsure())
      throw LockkeeperException.unavailable(
          "no node has replied in time" + route.describeFailures());
  }

  /** Returns the holders, waiters and members of a name. The read is linearizable. */
  public NameInfo get(String name) throws InterruptedException {
    return new Reads(this, Arguments.name(name)).get();
  }

  /** Returns the names in use that begin with the prefix, in order. They are read in pages. */
  public List<NameInfo> list(String prefix) throws InterruptedException {
    return new Reads(this, Arguments.text("the prefix", prefix, 512)).names();
  }

  /**
   * Calls the observer in this thread with the state of a name, and then with each change, until
   * the thread is interrupted. If an outage may have hidden changes, the state is sent again.
   */
  public void watch(String name, Consumer<WatchEvent> observer) throws InterruptedException {
    Arguments.present("the observer", observer);
    new Reads(this, Arguments.name(name)).watch(each -> WatchEvent.forEachIn(each, observer));
  }

  /** Returns the election of this name. */
  public Election election(String name) {
    return new Election(this, Claim.campaign(name));
  }

  /** Returns the group of this name. */
  public Group group(String name) {
    return new Group(this, Arguments.name(name));
  }

  /** Prepares work that runs at most once for this key while its result is kept, up to 31 days. */
  public Once once(String key, Duration keepFor) {
    return new Once(
        this,
        key,
        Arguments.millis("the time to keep the result", keepFor, 1, Arguments.DELAY_MS_MAX),
        "",
        settings.ttlMs(),
        LocalOptions.NONE);
  }

  /** Prepares a job that runs on one host at a time. Set its times, and then run it. */
  public Schedule schedule(String name) {
    return new Schedule(this, name);
  }

  /**
   * Notifies all holders, ends all waits and memberships, and waits up to two seconds for the
   * releases. Locks that the program has not released stay held: as long as their work runs, as in
   * {@link #withLock}, and otherwise for up to five minutes. Their renewals do not keep the process
   * alive.
   */
  @Override
  public void close() {
    close(false);
  }

  void close(boolean freesAll) {
    Session last;
    synchronized (monitor) {
      isClosed = true;
      last = session;
      for (var watch : watches) watch.fail(LockkeeperException.closed());
    }
    if (last == null || last.closing.close(freesAll)) threads.awaitEnd(settings.connectTimeoutMs());
  }

  boolean isClosed() {
    synchronized (monitor) {
      return isClosed;
    }
  }

  /** Makes the keeper's close fail this watch, whose connection may outlive the close. */
  void endAtClose(Call<?> watch) {
    synchronized (monitor) {
      if (isClosed) throw LockkeeperException.closed();
      watches.add(watch);
    }
  }

  static AcquireRequest limited(Claim claim, Duration wait) {
    long waitMs = Arguments.millis("the wait", wait, 0, Arguments.DAY_MS);
    return Arguments.present("the claim", claim).request.toBuilder()
        .setWaitMs(waitMs)
        .setIfAvailable(waitMs == 0)
        .build();
  }

  /**
   * Returns how long to wait for an acquire's reply. This is a fallback: the cluster enforces the
   * caller's timeout.
   */
  long limitMs(AcquireRequest request) {
    return Acquirer.isLimited(request)
        ? request.getWaitMs() + settings.connectTimeoutMs()
        : Waits.FOREVER_MS;
  }

  Session session() {
    synchronized (monitor) {
      if (isClosed) throw LockkeeperException.closed();
      if (session == null || session.isOver()) {
        var next = new Session(settings, route, threads, acquirer);
        next.start();
        session = next;
      }
      return session;
    }
  }
}
