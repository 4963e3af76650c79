package lockkeeper.internal;

import java.nio.file.Path;
import java.util.Optional;

/** Parses the values of the {@code LOCKKEEPER_*} variables. */
public final class Variables {
  private Variables() {}

  /** Returns nothing for a value that is null or empty. */
  public static Optional<String> valueOf(String text) {
    return Optional.ofNullable(text).map(Variables::unquoted).filter(value -> !value.isEmpty());
  }

  /** Removes surrounding spaces and a pair of quotes. */
  public static String unquoted(String text) {
    return text.strip().replaceFirst("^([\"'])(.*)\\1$", "$2");
  }

  /** Expands a leading tilde. */
  public static Path path(String text) {
    return text.startsWith("~/")
        ? Path.of(System.getProperty("user.home"), text.substring(2))
        : Path.of(text);
  }
}
