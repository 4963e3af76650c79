package lockkeeper;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;

final class Arguments {
  static final int NAME_BYTES_MAX = 512;
  static final int LABEL_BYTES_MAX = 256;
  static final int DATA_BYTES_MAX = 16_384;
  static final long DAY_MS = 86_400_000;
  static final long DELAY_MS_MAX = 31 * DAY_MS;

  private Arguments() {}

  static LockkeeperException invalid(String message) {
    return new LockkeeperException(ErrorCode.INVALID, message);
  }

  static <T> T present(String what, T value) {
    if (value == null) throw invalid(what + " is null");
    return value;
  }

  static String name(String name) {
    if (line("a name", name, NAME_BYTES_MAX).isEmpty()) throw invalid("a name is empty");
    return name;
  }

  static String line(String what, String text, int bytesMax) {
    text(what, text, bytesMax);
    for (int k = 0; k < text.length(); k++) {
      if (text.charAt(k) < ' ' || text.charAt(k) == 0x7f)
        throw invalid(what + " has a control character at index " + k);
    }
    return text;
  }

  static String text(String what, String text, int bytesMax) {
    byte[] bytes = present(what, text).getBytes(UTF_8);
    if (bytes.length > bytesMax)
      throw invalid(what + " has " + bytes.length + " bytes; the limit is " + bytesMax);
    // Java encodes a lone surrogate as "?", so two names could collide.
    if (!new String(bytes, UTF_8).equals(text))
      throw invalid(what + " has half of a surrogate pair");
    return text;
  }

  static int count(String what, int count, int max) {
    if (count < 1 || count > max)
      throw invalid(what + " is " + count + "; it must be from 1 to " + max);
    return count;
  }

  /** Rounds up, so that a short duration does not become 0, which often means "none". */
  static long millis(String what, Duration time, long minMs, long maxMs) {
    if (present(what, time).compareTo(Duration.ofMillis(minMs)) < 0
        || time.compareTo(Duration.ofMillis(maxMs)) > 0) {
      throw invalid(what + " is " + time + "; it must be from " + minMs + " to " + maxMs + " ms");
    }
    return time.plusNanos(999_999).toMillis();
  }
}
