package shop;

import lockkeeper.jdbc.PostgresGuard;
import lockkeeper.spring.KeeperLockProvider;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

@Component
public class Billing {
  private final KeeperLockProvider locks;
  private final PostgresGuard guard;

  Billing(KeeperLockProvider locks, PostgresGuard guard) {
    this.locks = locks;
    this.guard = guard;
  }

  @Scheduled(cron = "${billing.cron:0 * * * * *}")
  @SchedulerLock(name = "billing", lockAtLeastFor = "${billing.at-least:30s}", lockAtMostFor = "5m")
  public void bill() {
    var lock = locks.held("billing");
    System.out.println("billing with token " + lock.token());
    guard.transaction(
        lock, tx -> tx.update("insert into invoices (token) values (?)", lock.token()));
    System.out.println("billed with token " + lock.token());
  }
}
