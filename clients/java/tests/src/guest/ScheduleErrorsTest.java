package guest;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import lockkeeper.ErrorCode;
import lockkeeper.LockkeeperException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class ScheduleErrorsTest {
  @SuppressWarnings({"serial", "OverrideThrowableToString"}) // The text is what is tested.
  private static final class Odd extends Exception {
    private final Supplier<String> text;

    Odd(Supplier<String> text) {
      this.text = text;
    }

    @Override
    public String toString() {
      return text.get();
    }
  }

  @Test
  void recordsARunAsFailedWhateverTheTextOfItsError() throws Exception {
    List<Supplier<String>> texts =
        List.of(
            () -> "<p>Bad gateway</p>".repeat(1_000),
            () -> null,
            () -> List.<String>of().getFirst(),
            () -> {
              throw new StackOverflowError();
            },
            () -> "the run before this one has ended");
    try (var keeper = KeeperTest.connect()) {
      var schedule =
          keeper
              .schedule(KeeperTest.newName())
              .every(Duration.ofMillis(10))
              .onError(
                  error -> {
                    throw error;
                  });
      for (var text : texts) {
        var thrown = new Odd(text);
        var error =
            assertThrows(
                LockkeeperException.class,
                () ->
                    schedule.run(
                        _ -> {
                          throw thrown;
                        }));
        assertEquals(ErrorCode.WORK_FAILED, error.code());
        assertSame(thrown, error.getCause());
      }
    }
  }
}
