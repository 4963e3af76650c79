package lockkeeper.spring.internal;

import java.util.ArrayList;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;

/**
 * Registers an {@link OpenTransaction} as each transaction begins, because Spring does not allow
 * that during an inner one.
 */
public final class WatchedManagers implements BeanPostProcessor {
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
      if (failure == null && execution.isNewTransaction() && OpenTransaction.isActive()) {
        var _ = OpenTransaction.current();
      }
    }
  }
}
