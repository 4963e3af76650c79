package shop;

import lockkeeper.spring.KeeperLockProvider;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

@Component
public class Billing {
  private final KeeperLockProvider locks;
  private final Invoicing invoicing;

  Billing(KeeperLockProvider locks, Invoicing invoicing) {
    this.locks = locks;
    this.invoicing = invoicing;
  }

  @Scheduled(cron = "${billing.cron:0 * * * * *}")
  @SchedulerLock(name = "billing", lockAtLeastFor = "${billing.at-least:30s}", lockAtMostFor = "5m")
  public void bill() {
    var lock = locks.held("billing");
    System.out.println("billing with token " + lock.token());
    invoicing.writeNext(lock);
    System.out.println("billed with token " + lock.token());
  }
}
