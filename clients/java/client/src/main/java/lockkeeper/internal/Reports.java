package lockkeeper.internal;

import java.lang.System.Logger.Level;
import java.util.Locale;
import java.util.logging.ConsoleHandler;
import java.util.logging.Logger;
import java.util.stream.Stream;

/**
 * Writes the library's log messages. A logger is application code, so never log in the session's
 * monitor or from a thread that renews.
 */
public final class Reports {
  private static final String NAME = "lockkeeper";
  private static final System.Logger LOG = System.getLogger(NAME);

  private Reports() {}

  /** Logs a warning, which Java prints even if the program has configured no logging. */
  public static void warn(String message) {
    warn(message, null);
  }

  /** Logs a warning with the stack of its cause, which may be null. */
  public static void warn(String message, Throwable cause) {
    if (isLoggingOver())
      System.err.println(NAME + ": " + message + (cause == null ? "" : ": " + cause));
    else LOG.log(Level.WARNING, message, cause);
  }

  /** Logs a message that is shown only if the program has configured logging. */
  public static void inform(String message) {
    LOG.log(level(), message);
  }

  /**
   * Returns false if {@link #inform} would log nothing, so that the caller can skip preparing a
   * message.
   */
  public static boolean isInforming() {
    return LOG.isLoggable(level());
  }

  /** Formats a duration for a message, such as "1.5 s". */
  public static String duration(long ms) {
    if (ms < 1_000) return ms + " ms";
    if (ms < 120_000) return String.format(Locale.ROOT, "%.1f", ms / 1e3).replace(".0", "") + " s";
    return ms < 7_200_000 ? ms / 60_000 + " min" : ms / 3_600_000 + " h";
  }

  private static Level level() {
    return isConfigured() ? Level.INFO : Level.DEBUG;
  }

  /**
   * True once the shutdown hook of {@code java.util.logging} has removed all handlers, including
   * Spring Boot's. Other hooks may still be closing their keepers then.
   */
  private static boolean isLoggingOver() {
    if (!isBackendBuiltIn() || Logger.getLogger("").getHandlers().length > 0) return false;
    try {
      var _ = Runtime.getRuntime().removeShutdownHook(Thread.currentThread());
      return false;
    } catch (IllegalStateException isShuttingDown) {
      return true;
    }
  }

  private static boolean isBackendBuiltIn() {
    var backend = System.LoggerFinder.getLoggerFinder().getClass().getModule();
    return backend.equals(Logger.class.getModule());
  }

  /**
   * True if the program has configured logging. Unconfigured, Java would print INFO to the console.
   */
  private static boolean isConfigured() {
    var own = Logger.getLogger(NAME);
    var handlers = Logger.getLogger("").getHandlers();
    return !isBackendBuiltIn()
        || Stream.of("config.file", "config.class", "manager")
            .anyMatch(key -> System.getProperty("java.util.logging." + key) != null)
        || own.getLevel() != null
        || own.getHandlers().length > 0
        || handlers.length != 1
        || handlers[0].getClass() != ConsoleHandler.class;
  }
}
