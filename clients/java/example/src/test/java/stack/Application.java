package stack;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import lockkeeper.Keeper;
import lockkeeper.spring.TransactionFence;
import lockkeeper.testing.TestNode;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.config.EnableJpaRepositories;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** All tests share this application. It starts on an empty database, with the shop's migration. */
@Configuration(proxyBeanMethods = false)
@EnableAutoConfiguration
@EnableJpaRepositories(considerNestedRepositories = true)
@Import({Requests.class, ConcertsTest.Web.class, ConcertsTest.Office.class})
class Application {
  @Entity(name = "accounts")
  static class Account {
    @Id long id;
    int balance;
  }

  interface Accounts extends JpaRepository<Account, Long> {}

  /** Its tokens are greater, so both it and the application's keeper believe to hold a name. */
  record Successor(Keeper keeper) {}

  private static final AtomicLong LAST_ID = new AtomicLong();
  private static ApplicationContext context;

  @Bean
  TestNode node() throws IOException, InterruptedException {
    return TestNode.startWithTokensFromClock();
  }

  /** The parameter makes Spring create the guard as early as a service would. */
  @Bean
  Successor successor(TestNode node, TransactionFence fence) throws InterruptedException {
    return new Successor(node.connect());
  }

  static synchronized <T> T bean(Class<T> type) {
    if (context == null) {
      context =
          SpringApplication.run(
              Application.class,
              "--server.address=127.0.0.1",
              "--server.port=0",
              "--spring.jpa.open-in-view=true",
              "--lockkeeper.ttl=1m",
              "--lockkeeper.connect-timeout=1m",
              "--lockkeeper.guard.idle-timeout=1m",
              "--spring.jpa.hibernate.ddl-auto=none");
      jdbc().execute("create table accounts (id bigint primary key, balance int not null)");
    }
    return context.getBean(type);
  }

  static Keeper newKeeper() throws InterruptedException {
    var minute = Duration.ofMinutes(1);
    return Keeper.settings().ttl(minute).connectTimeout(minute).connect();
  }

  static JdbcTemplate jdbc() {
    return bean(JdbcTemplate.class);
  }

  static TransactionTemplate transactions() {
    return new TransactionTemplate(bean(PlatformTransactionManager.class));
  }

  static long newAccount() {
    long id = LAST_ID.incrementAndGet();
    jdbc().update("insert into accounts values (?, 1000)", id);
    return id;
  }

  static int balance(long id) {
    return jdbc().queryForObject("select balance from accounts where id = ?", Integer.class, id);
  }
}
