package shop;

import lockkeeper.Held;
import lockkeeper.spring.TransactionFence;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;

@Service
public class Invoicing {
  private final TransactionFence fence;
  private final Invoices invoices;

  Invoicing(TransactionFence fence, Invoices invoices) {
    this.fence = fence;
    this.invoices = invoices;
  }

  @Transactional
  public void writeNext(Held lock) {
    fence.join(lock);
    invoices.save(new Invoice(invoices.count() + 1, lock.token()));
  }
}
