package lockkeeper.internal;

import java.lang.System.Logger.Level;
import java.util.Locale;
import java.util.logging.ConsoleHandler;
import java.util.logging.Logger;
import java.util.stream.Stream;

/**
 * Writes the reports of the library. A logger is code of the application, so neither the session's
 * monitor nor the threads that renew may call this.
 */
public final class Reports {
  private static final String NAME = "lockkeeper";
  private static final System.Logger LOG = System.getLogger(NAME);

  private Reports() {}

  /** Logs a warning, which Java also prints if the program has configured no logging. */
  public static void warn(String message) {
    warn(message, null);
  }

  /** Logs a warning with the stack of its cause, which may be null. */
  public static void warn(String message, Throwable cause) {
    if (isLoggingOver())
      System.err.println(NAME + ": " + message + (cause == null ? "" : ": " + cause));
    else LOG.log(Level.WARNING, message, cause);
  }

  /** Logs a message that only a program with a logger of its own gets to see. */
  public static void inform(String message) {
    LOG.log(level(), message);
  }

  /** Returns false if {@link #inform} would log nothing, so that a read can be saved. */
  public static boolean isInforming() {
    return LOG.isLoggable(level());
  }

  /** Returns a duration as people say it. */
  public static String duration(long ms) {
    if (ms < 1_000) return ms + " ms";
    if (ms < 120_000) return String.format(Locale.ROOT, "%.1f", ms / 1e3).replace(".0", "") + " s";
    return ms < 7_200_000 ? ms / 60_000 + " min" : ms / 3_600_000 + " h";
  }

  private static Level level() {
    return isConfigured() ? Level.INFO : Level.DEBUG;
  }

  /**
   * The shutdown hook of {@code java.util.logging} removes all handlers, also the one that leads to
   * Spring Boot's log. Other hooks still run then, and close their keepers.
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

  /** Without any configuration, Java prints the level INFO on the console. */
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
