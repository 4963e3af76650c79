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
 * Keeps other hosts from repeating a run that has just begun here. In addition to the job's lock,
 * the host briefly holds a lock called the job's turn. Keeping the job's lock for longer would also
 * work, but would block this host's own next runs.
 */
final class Turns {
  /**
   * How long a turn is kept: another host's request for the same run may be this late, as during a
   * failover.
   */
  private static final Duration LATENESS = Duration.ofSeconds(5);

  /**
   * The held turns, shared by all providers of a keeper. This map's monitor also guards each turn.
   */
  private static final Map<Key, Turn> HELD = new HashMap<>();

  private record Key(Keeper keeper, String name) {}

  private final Keeper keeper;
  private final String prefix;

  Turns(Keeper keeper, String prefix) {
    this.keeper = keeper;
    this.prefix = prefix;
  }

  /**
   * Takes the job's turn, or returns null if another host has it. Call this before taking the job's
   * lock, or a host without the turn could block the host that has it.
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

  /**
   * The lock that reserves a job for this host. It is released when no attempt or recent run uses
   * it.
   */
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

    /**
     * Keeps the turn for this long. A close turns it into a cooldown of half the interval between
     * the last two runs.
     */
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
          // The job's lock is lost too, and its lock delay keeps other hosts out.
        }
      }
    }
  }

  /**
   * One attempt to take a job's lock. {@code turn} is null if the job's minimum hold keeps late
   * hosts out.
   */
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
