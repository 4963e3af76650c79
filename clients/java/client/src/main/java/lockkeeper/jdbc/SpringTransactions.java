package lockkeeper.jdbc;

import java.lang.reflect.Method;
import java.util.Optional;

/** Notices the transactions of Spring, on which this jar does not depend. */
final class SpringTransactions {
  private static final Optional<Method> IS_ACTIVE = find();

  private SpringTransactions() {}

  static boolean isOpenInThisThread() {
    try {
      return IS_ACTIVE.isPresent() && (Boolean) IS_ACTIVE.get().invoke(null);
    } catch (ReflectiveOperationException inaccessible) {
      return false;
    }
  }

  private static Optional<Method> find() {
    try {
      return Optional.of(
          Class.forName("org.springframework.transaction.support.TransactionSynchronizationManager")
              .getMethod("isActualTransactionActive"));
    } catch (ReflectiveOperationException | LinkageError noSpring) {
      return Optional.empty();
    }
  }
}
