package lockkeeper.jdbc;

import java.util.Optional;
import javax.sql.DataSource;

/** Notices the transactions of Spring, on which this jar does not depend. */
final class SpringTransactions {
  private static final String PACKAGE = "org.springframework.transaction.";
  private static final Optional<Class<?>> MANAGER = find();

  private SpringTransactions() {}

  /** Returns true if this thread has an open transaction that may write to the data source. */
  static boolean mayWriteTo(DataSource source) {
    try {
      return MANAGER.isPresent()
          && ask("isActualTransactionActive")
          && ask("isSynchronizationActive")
          && !ask("isCurrentTransactionReadOnly")
          && (Boolean) MANAGER.get().getMethod("hasResource", Object.class).invoke(null, source)
          && !isInAfterCommit();
    } catch (ReflectiveOperationException inaccessible) {
      return false;
    }
  }

  /** Returns true if Spring may give all code of this thread the same connection. */
  static boolean sharesConnections() {
    try {
      return MANAGER.isEmpty() || ask("isSynchronizationActive");
    } catch (ReflectiveOperationException inaccessible) {
      return true;
    }
  }

  private static boolean ask(String method) throws ReflectiveOperationException {
    return (Boolean) MANAGER.get().getMethod(method).invoke(null);
  }

  /** During these callbacks, all of Spring's state still describes the committed transaction. */
  private static boolean isInAfterCommit() {
    return StackWalker.getInstance()
        .walk(frames -> frames.filter(each -> each.getClassName().startsWith(PACKAGE)).findFirst())
        .filter(nearest -> nearest.getMethodName().equals("invokeAfterCommit"))
        .isPresent();
  }

  private static Optional<Class<?>> find() {
    try {
      return Optional.of(Class.forName(PACKAGE + "support.TransactionSynchronizationManager"));
    } catch (ClassNotFoundException | LinkageError noSpring) {
      return Optional.empty();
    }
  }
}
