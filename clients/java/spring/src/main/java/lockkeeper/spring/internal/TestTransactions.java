package lockkeeper.spring.internal;

import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestExecutionListener;
import org.springframework.test.context.transaction.TestTransaction;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Marks the transaction that Spring wraps around a test as one that keeps no locks. This listener
 * is unordered, so it runs after the one that begins that transaction.
 */
public final class TestTransactions implements TestExecutionListener {
  @Override
  public void beforeTestMethod(TestContext test) {
    if (TransactionObserver.HAS_TRANSACTIONS && TestTransaction.isActive())
      OpenTransaction.OF_TEST.set(TransactionSynchronizationManager.getCurrentTransactionName());
  }

  @Override
  public void afterTestMethod(TestContext test) {
    if (TransactionObserver.HAS_TRANSACTIONS) OpenTransaction.OF_TEST.remove();
  }
}
