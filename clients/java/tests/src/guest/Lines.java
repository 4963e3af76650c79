package guest;

import conformance.Log;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * Collects what the library logs during a test. The keeper of an earlier test may still report work
 * that outlives its lock, so look for a name of this test.
 */
final class Lines implements AutoCloseable {
  private final List<String> lines = new CopyOnWriteArrayList<>();
  private final Log log = Log.listen(lines::add);

  /** The timeout of the test ends this. */
  static void until(Callable<Boolean> condition) throws Exception {
    while (!condition.call()) Thread.sleep(10);
  }

  List<String> with(String text) {
    return lines.stream().filter(line -> line.contains(text)).toList();
  }

  String await(String text) throws Exception {
    until(() -> !with(text).isEmpty());
    return with(text).get(0);
  }

  @Override
  public void close() {
    log.close();
  }
}
