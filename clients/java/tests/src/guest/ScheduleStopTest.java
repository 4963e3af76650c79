package guest;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import lockkeeper.ErrorCode;
import lockkeeper.LockkeeperException;
import lockkeeper.Schedule;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class ScheduleStopTest {
  private final List<String> events = new CopyOnWriteArrayList<>();
  private final CountDownLatch begun = new CountDownLatch(1);

  @Test
  void aStopWaitsForTheRunWithoutInterruptingItAndKeepsTheCallersInterrupt() throws Exception {
    try (var keeper = KeeperTest.connect()) {
      var started =
          keeper
              .schedule(KeeperTest.newName())
              .every(Duration.ofMillis(10))
              .onError(error -> events.add(error.toString()))
              .start(
                  _ -> {
                    begun.countDown();
                    Thread.sleep(1_000);
                    events.add("ended");
                    return null;
                  });
      begun.await();
      Thread.currentThread().interrupt();
      started.stop();
      assertTrue(Thread.interrupted());
      assertEquals(List.of("ended"), events);
    }
  }

  @Test
  void aJobCanStopItsOwnSchedule() throws Exception {
    try (var keeper = KeeperTest.connect()) {
      var own = new CompletableFuture<Schedule.Started>();
      own.complete(
          keeper
              .schedule(KeeperTest.newName())
              .every(Duration.ofMillis(10))
              .start(
                  _ -> {
                    own.get().stop();
                    events.add("ran");
                    begun.countDown();
                    return null;
                  }));
      begun.await();
      own.get().stop();
      assertEquals(List.of("ran"), events);
    }
  }

  @Test
  void invalidOptionsAreThrownOrReachTheListener() throws Exception {
    try (var keeper = KeeperTest.connect()) {
      var schedule = keeper.schedule(KeeperTest.newName());
      assertThrows(LockkeeperException.class, () -> schedule.start(_ -> null));
      var error = new CompletableFuture<LockkeeperException>();
      var started = schedule.cron("61 * * * *").onError(error::complete).start(_ -> null);
      assertEquals(ErrorCode.INVALID, error.get().code());
      started.stop();
    }
  }
}
