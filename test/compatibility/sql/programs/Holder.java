import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import java.sql.SQLException;
import java.time.Duration;
import lockkeeper.Keeper;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Import;

/** See frozen-holders.test.ts, which adds Payments.java from the manual, and puts both in a package. */
@EnableAutoConfiguration
@Import(Payments.class)
public class Holder {
  public static void main(String[] arguments) throws InterruptedException {
    var payments = SpringApplication.run(Holder.class, arguments).getBean(Payments.class);
    var lock = Keeper.settings().ttl(Duration.ofSeconds(8)).connect().lock("accounts/7");
    for (; ; Thread.sleep(50)) {
      try {
        payments.pay(7, lock.token());
        System.out.println("paid");
      } catch (RuntimeException error) {
        System.out.println(isStale(error) ? "stale" : "failed: " + error);
        if (isStale(error)) System.exit(0);
      }
    }
  }

  private static boolean isStale(Throwable error) {
    if (error instanceof SQLException refusal) return "LK001".equals(refusal.getSQLState());
    return error != null && isStale(error.getCause());
  }
}

@Entity(name = "accounts")
class Account {
  @Id int id;
  int balance;
}
