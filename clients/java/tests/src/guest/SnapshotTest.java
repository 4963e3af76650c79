package guest;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.security.Provider;
import java.security.SecureRandom;
import java.security.SecureRandomSpi;
import java.security.Security;
import java.time.Duration;
import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class SnapshotTest {
  @Test
  @SuppressWarnings("try") // The lock is only held.
  void keepersWithTheSameStateOfTheGeneratorShareNoSession() throws Exception {
    var name = KeeperTest.newName();
    var provider = new RestoredProvider(new SecureRandom());
    Security.insertProviderAt(provider, 1);
    try (var one = KeeperTest.settings().connect();
        var other = KeeperTest.settings().connect();
        var lock = one.lock(name)) {
      assertTrue(other.tryLock(name, Duration.ZERO).isEmpty());
    } finally {
      Security.removeProvider(provider.getName());
    }
  }

  /** As in the copies of a process, its generators all return the same bytes, but fresh seeds. */
  @SuppressWarnings("serial")
  private static final class RestoredProvider extends Provider {
    RestoredProvider(SecureRandom system) {
      super("Restored", "1", "");
      var generator =
          new SecureRandomSpi() {
            @Override
            protected void engineSetSeed(byte[] seed) {}

            @Override
            protected void engineNextBytes(byte[] bytes) {
              Arrays.fill(bytes, (byte) 1);
            }

            @Override
            protected byte[] engineGenerateSeed(int count) {
              return system.generateSeed(count);
            }
          };
      putService(
          new Service(this, "SecureRandom", "Restored", "Restored", null, null) {
            @Override
            public Object newInstance(Object parameter) {
              return generator;
            }
          });
    }
  }
}
