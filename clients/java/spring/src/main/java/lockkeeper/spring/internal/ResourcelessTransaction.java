package lockkeeper.spring.internal;

import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.ResourceHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Detects the transaction that Spring Batch puts around a step. It commits nothing, but keeps one
 * persistence context open.
 */
final class ResourcelessTransaction {
  private ResourcelessTransaction() {}

  /** Returns true if this thread has a resourceless transaction and no real one. */
  static boolean isCurrent() {
    var resources = TransactionSynchronizationManager.getResourceMap();
    return resources.keySet().stream().anyMatch(key -> isManager(key.getClass()))
        && resources.values().stream().noneMatch(ResourcelessTransaction::mayCommit);
  }

  /** Matches by the simple name, because the manager's package depends on the Batch version. */
  private static boolean isManager(Class<?> type) {
    return type != null
        && (type.getName().endsWith(".ResourcelessTransactionManager")
            || isManager(type.getSuperclass()));
  }

  /** True if the resource belongs to a real transaction, and was not just bound by a query. */
  private static boolean mayCommit(Object resource) {
    if (TransactionObserver.HAS_JDBC && resource instanceof ConnectionHolder)
      return !ManagedConnections.all().isEmpty();
    if (TransactionObserver.HAS_HIBERNATE && resource instanceof EntityManagerHolder context)
      return Entities.isInTransaction(context);
    return resource instanceof ResourceHolder;
  }
}
