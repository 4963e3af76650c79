package lockkeeper.spring.boot;

import java.time.Duration;
import java.util.Map;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;

/**
 * The health of a keeper. In an outage it is UNKNOWN and not DOWN, because a restart of the
 * application would not help, and many probes ask for its whole health.
 */
record KeeperHealth(String status, Map<String, String> details) {
  /** A probe of Kubernetes waits for one second by default. */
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
