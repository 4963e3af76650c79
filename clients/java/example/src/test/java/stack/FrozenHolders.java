package stack;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static stack.Application.bean;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import javax.sql.DataSource;
import lockkeeper.Held;
import lockkeeper.Keeper;
import lockkeeper.jdbc.PostgresGuard;
import lockkeeper.spring.TransactionFence;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** An old holder pays 10 and is frozen at one step, while the next one pays 100. */
@Timeout(240)
abstract class FrozenHolders {
  enum Step {
    BEGUN,
    JOINED,
    READ,
    WRITTEN,
    CHECKED,
    FLUSHED
  }

  private final long id = Application.newAccount();
  private final String name = "accounts/" + id;
  private final CompletableFuture<Void> frozen = new CompletableFuture<>();
  private final CompletableFuture<Void> thawed = new CompletableFuture<>();

  abstract int read(long account);

  abstract void write(long account, int balance);

  @ParameterizedTest
  @EnumSource
  void refusesAHolderThatThawsBetweenTheNextOnesReadAndItsCommit(Step step) throws Exception {
    var impatient = new PostgresGuard(bean(DataSource.class), Duration.ofMillis(200));
    var old = payUntil(step, new TransactionFence(impatient));
    payAsNext(
        reached -> {
          if (reached != Step.READ) return;
          thawed.complete(null);
          awaitEndOrBlock(old);
        });
    assertFalse(old.join());
    assertEquals(900, Application.balance(id));
  }

  @ParameterizedTest
  @EnumSource(names = "BEGUN", mode = EnumSource.Mode.EXCLUDE)
  void showsTheNextHolderWhatAnOldOneCommitsWhileItWaits(Step step) throws Exception {
    var old = payUntil(step, bean(TransactionFence.class));
    var next = inThread(() -> payAsNext(reached -> {}));
    awaitEndOrBlock(next);
    thawed.complete(null);
    assertTrue(old.join());
    assertTrue(next.join());
    assertEquals(890, Application.balance(id));
  }

  /** Returns when the holder is frozen. The result says whether it has committed. */
  private CompletableFuture<Boolean> payUntil(Step step, TransactionFence fence) throws Exception {
    var lock = bean(Keeper.class).lock(name);
    Consumer<Step> freeze =
        reached -> {
          if (reached != step) return;
          frozen.complete(null);
          thawed.join();
        };
    var old = inThread(() -> pay(fence, lock, 10, freeze));
    CompletableFuture.anyOf(frozen, old).join();
    return old;
  }

  private void payAsNext(Consumer<Step> onStep) {
    var next = bean(Application.Successor.class).keeper();
    try (var lock = next.lock(name)) {
      pay(bean(TransactionFence.class), lock, 100, onStep);
    } catch (InterruptedException interrupt) {
      throw new IllegalStateException(interrupt);
    }
  }

  private void pay(TransactionFence fence, Held lock, int amount, Consumer<Step> onStep) {
    Application.transactions()
        .executeWithoutResult(
            transaction -> {
              onStep.accept(Step.BEGUN);
              fence.join(lock);
              onStep.accept(Step.JOINED);
              int balance = read(id);
              onStep.accept(Step.READ);
              write(id, balance - amount);
              onStep.accept(Step.WRITTEN);
              TransactionSynchronizationManager.registerSynchronization(
                  new TransactionSynchronization() {
                    @Override
                    public void beforeCommit(boolean readOnly) {
                      onStep.accept(Step.CHECKED);
                      transaction.flush();
                      onStep.accept(Step.FLUSHED);
                    }
                  });
            });
  }

  private static void awaitEndOrBlock(CompletableFuture<?> payment) {
    var blocked = "select count(*) from pg_locks where not granted";
    while (!payment.isDone() && Application.jdbc().queryForObject(blocked, Long.class) == 0)
      LockSupport.parkNanos(5_000_000);
  }

  private static CompletableFuture<Boolean> inThread(Runnable task) {
    return CompletableFuture.runAsync(task, each -> new Thread(each).start())
        .handle((nothing, failure) -> failure == null);
  }
}
