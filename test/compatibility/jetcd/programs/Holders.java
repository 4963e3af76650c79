import io.etcd.jetcd.Client;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import net.javacrumbs.shedlock.core.LockConfiguration;
import org.springframework.integration.redis.util.RedisLockRegistry;
import org.springframework.integration.redis.util.RedisLockRegistry.RedisLockType;

/** Holders REDIS_PORT ETCD_PORT: performs the lines "LIBRARY take SECONDS" and "LIBRARY release", in one thread for each library. */
public class Holders {
  record Hold(long token, Runnable release) {}

  static final Map<String, Hold> holds = new ConcurrentHashMap<>();
  static final Map<RedisLockType, RedisLockRegistry> registries = new ConcurrentHashMap<>();
  static Locks locks;
  static Client etcd;

  public static void main(String[] args) {
    locks = new Locks("127.0.0.1", Integer.parseInt(args[0]));
    etcd = Client.builder().endpoints("http://127.0.0.1:" + args[1]).build();
    var threads = new HashMap<String, Executor>();
    for (var input = new Scanner(System.in); input.hasNextLine(); ) {
      var words = input.nextLine().split(" ");
      threads.computeIfAbsent(words[0], library -> Executors.newSingleThreadExecutor())
          .execute(() -> System.out.println(words[0] + " " + perform(words)));
    }
    System.exit(0);
  }

  static String perform(String[] words) {
    try {
      if (words[1].equals("release")) {
        holds.remove(words[0]).release().run();
        return "released";
      }
      holds.put(words[0], take(words[0], Long.parseLong(words[2])));
      return "holds " + holds.get(words[0]).token();
    } catch (Exception error) {
      return (error + " " + error.getCause()).replace('\n', ' ');
    }
  }

  /** Waits until it has the lock. A registry asks again after the given time, even without a message. */
  static Hold take(String library, long seconds) throws InterruptedException {
    switch (library) {
      case "jetcd-lock", "jetcd-election" -> {
        var lease = new EtcdLease(etcd);
        return new Hold(library.endsWith("lock") ? lease.lock(library) : lease.campaign(library, "me"), lease::close);
      }
      case "shedlock" -> {
        for (; ; Thread.sleep(100)) {
          var terms = new LockConfiguration(Instant.now(), library, Duration.ofMinutes(5), Duration.ZERO);
          var lock = locks.shedLock().lock(terms);
          if (lock.isPresent()) return new Hold(0, lock.get()::unlock);
        }
      }
      case "leader" -> {
        var election = locks.election();
        election.start();
        while (!election.getContext().isLeader()) Thread.sleep(50);
        return new Hold(0, election::stop);
      }
      default -> {
        var lock = registries.computeIfAbsent(RedisLockType.valueOf(library), locks::registry).obtain(library);
        while (!lock.tryLock(seconds, TimeUnit.SECONDS)) continue;
        return new Hold(0, lock::unlock);
      }
    }
  }
}
