package shop;

import javax.sql.DataSource;
import lockkeeper.Keeper;
import lockkeeper.jdbc.PostgresGuard;
import lockkeeper.spring.KeeperLockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.EnableScheduling;

@SpringBootApplication
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "10m")
public class Shop {
  public static void main(String[] arguments) {
    SpringApplication.run(Shop.class, arguments);
  }

  @Bean
  Keeper keeper() throws InterruptedException {
    return Keeper.connect();
  }

  @Bean
  KeeperLockProvider lockProvider(Keeper keeper) {
    return new KeeperLockProvider(keeper, "jobs/");
  }

  @Bean(initMethod = "install")
  PostgresGuard guard(DataSource pool) {
    return new PostgresGuard(pool);
  }
}
