package lockkeeper.spring;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import lockkeeper.Claim;
import lockkeeper.Held;
import lockkeeper.Internals;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import net.javacrumbs.shedlock.core.LockConfiguration;

/**
 * Keeps other hosts from repeating a run that has just begun here. A minimum hold would also skip
 * the runs of a frequent job, so this host holds a second name, and may run the job again.
 */
final class Turns {
  /** A request may take this long during a failover. */
  private static final Duration LATENESS = Duration.ofSeconds(5);

  /** All providers of a keeper are one host. The monitor of this map guards the turns too. */
  private static final Map<Key, Turn> HELD = new HashMap<>();

  private record Key(Keeper keeper, String name) {}

  private final Keeper keeper;
  private final String prefix;

  Turns(Keeper keeper, String prefix) {
    this.keeper = keeper;
    this.prefix = prefix;
  }

  /**
   * Returns null if it is the turn of another host. Call this before asking for the job's lock,
   * which a host that may not run it would otherwise keep from the one that may.
   */
  Attempt take(LockConfiguration job, Duration minHold) throws InterruptedException {
    var time = Collections.min(List.of(LATENESS, job.getLockAtMostFor()));
    if (minHold.compareTo(time) >= 0) return new Attempt(null, time);
    var key = new Key(keeper, prefix + job.getName() + "#turn");
    synchronized (HELD) {
      var turn = HELD.get(key);
      if (turn != null && turn.lock.isHeld()) return new Attempt(turn.use(), time);
    }
    var lock = keeper.tryAcquire(Internals.unobserved(Claim.exclusive(key.name()))).orElse(null);
    if (lock == null) return null;
    var turn = new Turn(key, lock);
    synchronized (HELD) {
      HELD.put(key, turn);
      return new Attempt(turn.use(), time);
    }
  }

  /** It is released when no attempt and no recent run uses it. */
  private static final class Turn {
    private final Key key;
    private final Held lock;
    private int users;
    private Long beganAt;

    Turn(Key key, Held lock) {
      this.key = key;
      this.lock = lock;
    }

    Turn use() {
      users++;
      return this;
    }

    void leave() {
      synchronized (HELD) {
        if (--users > 0) return;
        HELD.remove(key, this);
        var _ = lock.releaseAsync();
      }
    }

    /** If this host stops, the others take over a frequent job in time for its next runs. */
    void keepFor(Duration time) {
      synchronized (HELD) {
        use();
        CompletableFuture.delayedExecutor(time.toNanos(), NANOSECONDS).execute(this::leave);
        long now = System.nanoTime();
        var cooldown = beganAt == null ? time : Duration.ofNanos((now - beganAt) / 2);
        beganAt = now;
        try {
          lock.coolDownAtClose(cooldown);
        } catch (LockkeeperException lost) {
          // The job's own lock is lost too, and its lock delay keeps the others out.
        }
      }
    }
  }

  /** One call for a job's lock. It has no turn if the minimum hold is long enough. */
  static final class Attempt implements AutoCloseable {
    private final Turn turn;
    private final Duration time;

    private Attempt(Turn turn, Duration time) {
      this.turn = turn;
      this.time = time;
    }

    void begin() {
      if (turn != null) turn.keepFor(time);
    }

    @Override
    public void close() {
      if (turn != null) turn.leave();
    }
  }
}
