package lockkeeper.jdbc;

import java.util.Map;
import java.util.Optional;
import javax.sql.DataSource;

/** Detects Spring transactions by reflection, because this jar does not depend on Spring. */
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
          && isBound(source)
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

  /**
   * Also compares the underlying pools, because Spring and the guard may have different wrappers.
   */
  private static boolean isBound(DataSource source) throws ReflectiveOperationException {
    var manager = MANAGER.get();
    if ((Boolean) manager.getMethod("hasResource", Object.class).invoke(null, source)) return true;
    var resources = (Map<?, ?>) manager.getMethod("getResourceMap").invoke(null);
    var pool = targetOf(source);
    return resources.keySet().stream()
        .anyMatch(key -> key instanceof DataSource && targetOf(key).equals(pool));
  }

  /** Returns what is behind Spring's wrappers, which all extend {@code DelegatingDataSource}. */
  private static Object targetOf(Object source) {
    try {
      var delegating = Class.forName("org.springframework.jdbc.datasource.DelegatingDataSource");
      if (!delegating.isInstance(source)) return source;
      var target = delegating.getMethod("getTargetDataSource").invoke(source);
      return target == null ? source : targetOf(target);
    } catch (ReflectiveOperationException noSpringJdbc) {
      return source;
    }
  }

  private static boolean ask(String method) throws ReflectiveOperationException {
    return (Boolean) MANAGER.get().getMethod(method).invoke(null);
  }

  /**
   * Inspects the stack, because during afterCommit Spring still reports the transaction as active.
   */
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
