package lockkeeper.spring.internal;

import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.ResourceHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Spring Batch puts a transaction that commits nothing around each step. It still keeps one
 * persistence context for all queries that have no transaction of their own.
 */
final class ResourcelessTransaction {
  private ResourcelessTransaction() {}

  /** Returns false if this thread also has a real transaction, inside or around that one. */
  static boolean isCurrent() {
    var resources = TransactionSynchronizationManager.getResourceMap();
    return resources.keySet().stream().anyMatch(key -> isManager(key.getClass()))
        && resources.values().stream().noneMatch(ResourcelessTransaction::mayCommit);
  }

  /** The manager binds itself to the thread. Its package depends on the version of Batch. */
  private static boolean isManager(Class<?> type) {
    return type != null
        && (type.getName().endsWith(".ResourcelessTransactionManager")
            || isManager(type.getSuperclass()));
  }

  /** A mere query binds a connection or a persistence context too. */
  private static boolean mayCommit(Object resource) {
    if (TransactionObserver.HAS_JDBC && resource instanceof ConnectionHolder)
      return !ManagedConnections.all().isEmpty();
    if (TransactionObserver.HAS_HIBERNATE && resource instanceof EntityManagerHolder context)
      return Entities.isInTransaction(context);
    return resource instanceof ResourceHolder;
  }
}
