package guest;

import static guest.KeeperTest.newName;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import lockkeeper.Claim;
import lockkeeper.Internals;
import lockkeeper.LockkeeperException;
import lockkeeper.internal.Reports;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class ReportsTest {
  private final String name = newName();

  /** Closes its keeper in a shutdown hook, as Spring Boot does, and has not released a lock. */
  static final class ClosesAtExit {
    private ClosesAtExit() {}

    public static void main(String[] arguments) throws Exception {
      var keeper = KeeperTest.connect();
      Reports.warn("holding " + keeper.lock(arguments[0]).names());
      Runtime.getRuntime().addShutdownHook(new Thread(keeper::close));
      System.exit(0);
    }
  }

  @Test
  void printsTheReportOfACloseAfterTheLoggingHasShutDown() throws Exception {
    var java = Path.of(System.getProperty("java.home"), "bin/java").toString();
    var path = System.getProperty("java.class.path");
    var process =
        new ProcessBuilder(
                java, "-XX:TieredStopAtLevel=1", "-cp", path, ClosesAtExit.class.getName(), name)
            .redirectErrorStream(true)
            .start();
    try {
      var output = new String(process.getInputStream().readAllBytes(), UTF_8);
      assertTrue(output.contains("was closed before the release of \"" + name), output);
    } finally {
      process.destroyForcibly();
    }
  }

  @Test
  void reportsADroppedHandleAndKeepsItsLock() throws Exception {
    try (var lines = new Lines();
        var keeper = KeeperTest.connect();
        var kept = keeper.lock(newName())) {
      keeper.lock(name);
      Lines.until(
          () -> {
            System.gc();
            Thread.sleep(300);
            return !lines.with(name + "\" was dropped while it was held").isEmpty();
          });
      assertFalse(keeper.tryLock(name).isPresent());
      assertEquals(List.of(), lines.with(kept.names().get(0)));
      kept.release();
      Internals.tearDown(keeper);
    }
  }

  @Test
  void reportsARunThatIsSkippedForALongCooldownButNotForAnotherHostsTurn() throws Exception {
    var other = newName();
    var healthy = Claim.exclusive(other).withMinHold(Duration.ofHours(1)).withSkipReports();
    try (var lines = new Lines();
        var keeper = KeeperTest.connect()) {
      keeper.acquire(healthy).close();
      assertFalse(keeper.tryAcquire(healthy).isPresent());
      keeper.lock(name).release(Duration.ofHours(12));
      assertFalse(keeper.tryAcquire(Claim.exclusive(name).withSkipReports()).isPresent());
      assertTrue(lines.await(name).contains("was skipped: in cooldown for another 12h"));
      assertEquals(1, lines.with(name).size());
      assertEquals(List.of(), lines.with(other));
    }
  }

  @Test
  void warnsOfWorkThatOutlivesItsLock() throws Exception {
    var claim = Claim.exclusive(name).withMaxHold(Duration.ofMillis(500));
    try (var lines = new Lines();
        var keeper = KeeperTest.settings().ttl(Duration.ofSeconds(4)).connect()) {
      var warning = name + "\" still runs";
      assertThrows(
          LockkeeperException.class, () -> keeper.withLock(claim, lock -> lines.await(warning)));
      assertTrue(lines.await(warning).endsWith("its maximum hold of 500 ms"));
    }
  }
}
