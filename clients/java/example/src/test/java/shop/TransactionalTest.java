package shop;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import lockkeeper.Claim;
import lockkeeper.Held;
import lockkeeper.Keeper;
import lockkeeper.spring.TransactionFence;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.annotation.Import;
import org.springframework.test.context.bean.override.mockito.MockitoBean;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

@SpringBootTest({"spring.datasource.url=jdbc:h2:mem:transactional", "billing.cron=-"})
@Import(InvoicingTest.Cluster.class)
@Transactional
class TransactionalTest {
  @MockitoBean TransactionFence fence;
  @Autowired Keeper keeper;
  @Autowired PlatformTransactionManager manager;

  private boolean isFreeAfterRelease() {
    var claim = Claim.exclusive("invoices");
    keeper.acquireAsync(claim).join().close();
    return CompletableFuture.supplyAsync(
            () ->
                keeper.tryAcquireAsync(claim, Duration.ZERO).join().map(Held::release).isPresent(),
            task -> new Thread(task).start())
        .join();
  }

  @Test
  void keepsALockOnlyForATransactionOfTheApplication() {
    assertTrue(isFreeAfterRelease());
    var own = new TransactionTemplate(manager);
    own.setPropagationBehavior(TransactionTemplate.PROPAGATION_REQUIRES_NEW);
    own.executeWithoutResult(tx -> assertFalse(isFreeAfterRelease()));
  }
}
