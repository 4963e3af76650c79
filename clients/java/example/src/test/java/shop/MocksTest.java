package shop;

import static org.junit.jupiter.api.Assertions.assertSame;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.verify;
import static org.mockito.Mockito.when;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import lockkeeper.Held;
import lockkeeper.Keeper;
import lockkeeper.spring.KeeperLockProvider;
import lockkeeper.spring.TransactionFence;
import net.javacrumbs.shedlock.core.LockConfiguration;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.TestConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.test.context.bean.override.mockito.MockitoBean;

/** An application can be tested with mocks instead of a node. */
@SpringBootTest({"spring.datasource.url=jdbc:h2:mem:mocks", "billing.cron=-"})
class MocksTest {
  @TestConfiguration
  static class Mocks {
    @Bean
    Keeper keeper() {
      return mock(Keeper.class);
    }
  }

  @MockitoBean TransactionFence fence;
  @Autowired Keeper keeper;
  @Autowired KeeperLockProvider locks;

  @Test
  void runsAJobWithAMockOfItsLock() throws Exception {
    var lock = mock(Held.class);
    when(keeper.tryAcquire(any())).thenReturn(Optional.of(lock));
    var hour = Duration.ofHours(1);
    var run = locks.lock(new LockConfiguration(Instant.now(), "billing", hour, hour));
    assertSame(lock, locks.held("billing"));
    run.orElseThrow().unlock();
    verify(lock).release(any());
  }
}
