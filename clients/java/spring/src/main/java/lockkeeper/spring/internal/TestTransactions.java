package lockkeeper.spring.internal;

import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestExecutionListener;
import org.springframework.test.context.transaction.TestTransaction;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Notes the transaction in which Spring wraps a test, which keeps no locks. A listener without an
 * order runs after the one that begins that transaction.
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
