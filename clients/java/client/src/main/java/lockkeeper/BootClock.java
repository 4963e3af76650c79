package lockkeeper;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.FileInputStream;
import java.io.IOException;
import java.util.Optional;

/** Counts monotonic milliseconds, including the time for which the machine was suspended. */
final class BootClock {
  private static final long JUMP_MS = 30;
  private static final long ORIGIN_NS = System.nanoTime();
  private static final Optional<Long> BOOTED_MS = uptimeMs().map(uptime -> awakeMs() - uptime);

  private static volatile long skewMs = System.currentTimeMillis() - awakeMs();
  private static volatile long suspendedMs;

  private BootClock() {}

  static long nowMs() {
    // Detect a suspend: nanoTime stops during it, but the wall clock does not.
    if (Math.abs(System.currentTimeMillis() - awakeMs() - skewMs) > JUMP_MS) onJump();
    return awakeMs() + suspendedMs;
  }

  /**
   * Handles a jump of the wall clock. Without Linux's uptime, each jump forward counts as a
   * suspend.
   */
  private static synchronized void onJump() {
    long skew = System.currentTimeMillis() - awakeMs();
    long suspended =
        BOOTED_MS
            .flatMap(booted -> uptimeMs().map(uptime -> booted + uptime - awakeMs()))
            .orElse(suspendedMs + skew - skewMs);
    suspendedMs = Math.max(suspendedMs, suspended);
    skewMs = skew;
  }

  private static long awakeMs() {
    return (System.nanoTime() - ORIGIN_NS) / 1_000_000;
  }

  private static Optional<Long> uptimeMs() {
    try (var file = new FileInputStream("/proc/uptime")) {
      return Optional.of(
          (long)
              (1_000
                  * Double.parseDouble(
                      new String(file.readAllBytes(), US_ASCII).split(" ", 2)[0])));
    } catch (IOException | NumberFormatException notLinux) {
      return Optional.empty();
    }
  }
}
