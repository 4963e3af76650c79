import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RScript;
import org.redisson.api.RedissonClient;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

/** RedissonWorker URL: performs each line "ACTION NAME" of its input in one thread, and prints the result. */
public class RedissonWorker {
  public static void main(String[] args) throws Exception {
    var config = new Config().setLockWatchdogTimeout(Long.getLong("watchdogMs")).setNettyThreads(2);
    config.useSingleServer().setAddress(args[0]).setConnectionMinimumIdleSize(2).setTimeout(5_000);
    var redisson = Redisson.create(config);
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      var words = line.split(" ");
      try {
        System.out.println(perform(redisson, words[0], words[1]));
      } catch (RuntimeException error) {
        System.out.println((error + " " + error.getCause()).replace('\n', ' '));
      }
    }
    System.exit(0);
  }

  static Object perform(RedissonClient redisson, String action, String name) throws Exception {
    RLock lock = redisson.getLock(name);
    switch (action) {
      case "lock": lock.lock(); return "locked";
      case "unlock": lock.unlock(); return "unlocked";
      case "try": return lock.tryLock();
      case "wait": return lock.tryLock(300, TimeUnit.MILLISECONDS);
      case "lease": return lock.tryLock(0, 10, TimeUnit.MINUTES);
      case "force": return lock.forceUnlock();
      case "state": return lock.isLocked() + " " + lock.isHeldByCurrentThread() + " " + lock.getHoldCount();
      case "fence": return fence(redisson, lock);
      case "fair": return redisson.getFairLock(name).tryLock();
      case "fenced": return redisson.getFencedLock(name).tryLock();
      case "read": return redisson.getReadWriteLock(name).readLock().tryLock();
      case "write": return redisson.getReadWriteLock(name).writeLock().tryLock();
      case "semaphore": return redisson.getSemaphore(name).trySetPermits(2);
      case "latch": return redisson.getCountDownLatch(name).trySetCount(2);
      default: throw new IllegalArgumentException(action);
    }
  }

  static Long fence(RedissonClient redisson, RLock lock) {
    String owner = redisson.getId() + ":" + Thread.currentThread().getId();
    return redisson.getScript(StringCodec.INSTANCE).eval(RScript.Mode.READ_WRITE,
        "return redis.call('fence', KEYS[1], ARGV[1])", RScript.ReturnType.VALUE, List.of(lock.getName()), owner);
  }
}
