package conformance;

import java.util.function.Consumer;
import java.util.logging.Handler;
import java.util.logging.LogRecord;
import java.util.logging.Logger;

/** Passes on what the library logs, from the level INFO up, until it is closed. */
public final class Log extends Handler {
  private static final Logger LOGGER = Logger.getLogger("lockkeeper");

  private final Consumer<String> listener;

  private Log(Consumer<String> listener) {
    this.listener = listener;
  }

  public static Log listen(Consumer<String> listener) {
    var log = new Log(listener);
    LOGGER.addHandler(log);
    LOGGER.setUseParentHandlers(false);
    return log;
  }

  @Override
  public void publish(LogRecord line) {
    listener.accept(line.getMessage());
  }

  @Override
  public void flush() {}

  @Override
  public void close() {
    LOGGER.removeHandler(this);
  }
}
