import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.UUID;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisSentinelClient;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.params.SetParams;

/** Worker NAME COUNTER ADDRESSES: counts under a key. Jedis moves to another node when it gets +switch-master. */
public class Worker {
  static final String FENCE = "return redis.call('fence', KEYS[1], ARGV[1])";
  static final String RELEASE = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1])";

  public static void main(String[] args) throws Exception {
    var nodes = new LinkedHashSet<>(Arrays.stream(args[2].split(",")).map(HostAndPort::from).toList());
    var client = RedisSentinelClient.builder().masterName("lockkeeper").sentinels(nodes).build();
    while (true) {
      try {
        turn(client, args[0], Path.of(args[1]));
      } catch (JedisException error) {
        System.err.println(error);
      }
      Thread.sleep(100);
    }
  }

  static void turn(UnifiedJedis client, String name, Path counter) throws Exception {
    var value = UUID.randomUUID().toString();
    if (client.set(name, value, SetParams.setParams().nx().px(8_000)) == null) return;
    var token = client.eval(FENCE, 1, name, value);
    if (token == null) return;
    var count = Files.readAllLines(counter).size();
    Thread.sleep(10);
    Files.writeString(counter, count + " " + token + " library\n", StandardOpenOption.APPEND);
    if (client.eval(RELEASE, 1, name, value) != null) System.out.println("released");
  }
}
