package lockkeeper.spring.boot;

import java.time.Duration;
import java.util.Map;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;

/**
 * A keeper's health. An outage is UNKNOWN, not DOWN, because many probes restart an application
 * that is DOWN, which would not help.
 */
record KeeperHealth(String status, Map<String, String> details) {
  /** Stays below the one-second default timeout of a Kubernetes probe. */
  private static final Duration WAIT = Duration.ofMillis(500);

  static KeeperHealth of(Keeper keeper) {
    try {
      keeper.awaitConnected(WAIT);
      return new KeeperHealth("UP", Map.of());
    } catch (InterruptedException | LockkeeperException error) {
      if (error instanceof InterruptedException) Thread.currentThread().interrupt();
      return new KeeperHealth("UNKNOWN", Map.of("error", error.toString()));
    }
  }
}
