package lockkeeper.spring.internal;

import java.util.ArrayList;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;

/**
 * Listens to all transaction managers. So it also sees a transaction that runs under a lock without
 * a join, and a lock that is released by a callback just before the commit.
 */
public final class StrictTransactions implements BeanPostProcessor {
  @Override
  public Object postProcessBeforeInitialization(Object bean, String name) {
    if (bean instanceof AbstractPlatformTransactionManager manager) {
      var listeners = new ArrayList<>(manager.getTransactionExecutionListeners());
      listeners.add(new Listener());
      manager.setTransactionExecutionListeners(listeners);
    }
    return bean;
  }

  private static final class Listener implements TransactionExecutionListener {
    @Override
    public void afterBegin(TransactionExecution execution, Throwable failure) {
      var transaction = failure == null ? of(execution) : null;
      if (transaction != null) transaction.onBegun();
    }

    @Override
    public void beforeCommit(TransactionExecution execution) {
      var transaction = of(execution);
      if (transaction != null) transaction.reportMistakes();
    }

    private static OpenTransaction of(TransactionExecution execution) {
      return execution.isNewTransaction() ? OpenTransaction.watch() : null;
    }
  }
}
