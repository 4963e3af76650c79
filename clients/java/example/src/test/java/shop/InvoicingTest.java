package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.mockito.Mockito.verify;

import lockkeeper.Keeper;
import lockkeeper.spring.TransactionFence;
import lockkeeper.testing.TestNode;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.TestConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.test.context.bean.override.mockito.MockitoBean;

@SpringBootTest({"spring.datasource.url=jdbc:h2:mem:shop", "billing.cron=-"})
class InvoicingTest {
  @TestConfiguration
  static class Cluster {
    @Bean
    TestNode node() throws Exception {
      return TestNode.start();
    }

    @Bean
    Keeper keeper(TestNode node) throws Exception {
      return node.connect();
    }
  }

  @MockitoBean TransactionFence fence;
  @Autowired Keeper keeper;
  @Autowired Invoicing invoicing;
  @Autowired Invoices invoices;

  @Test
  void writesAnInvoiceUnderItsLock() throws Exception {
    try (var lock = keeper.lock("invoices")) {
      invoicing.writeNext(lock);
      verify(fence).join(lock);
    }
    assertEquals(1, invoices.count());
  }
}
