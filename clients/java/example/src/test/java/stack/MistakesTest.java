package stack;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static stack.Application.bean;
import static stack.Application.transactions;
import static stack.Requests.inRequest;

import jakarta.persistence.EntityManager;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import lockkeeper.Claim;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import lockkeeper.spring.KeeperLockProvider;
import lockkeeper.spring.KeeperLockRegistry;
import lockkeeper.spring.TransactionFence;
import net.javacrumbs.shedlock.core.LockConfiguration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.ClassUtils;
import stack.Requests.Step;

/**
 * Tries work that reads something older than its lock or commits after it, and work that does not.
 */
@Timeout(240)
class MistakesTest {
  private static final String OLD_ENTITIES = "entities from before the lock";
  private static final String EARLY_RELEASE = "released inside a transaction";
  private static final Duration HOUR = Duration.ofHours(1);

  private final long id = Application.newAccount();
  private final String name = "accounts/" + id;
  private final Claim reentrant = Claim.exclusive(name).withOwner(name).reentrant();
  private final TransactionFence fence = bean(TransactionFence.class);
  private Keeper keeper = bean(Keeper.class);

  /** The step deposits once. A lenient keeper warns once, and a strict one refuses each time. */
  private void assertNoticed(String text, Step step) throws Exception {
    int before = Application.balance(id);
    try (var lenient = Application.newLenientKeeper();
        var warnings = new Warnings()) {
      keeper = lenient;
      step.run();
      step.run();
      assertEquals(1, warnings.count(text));
    }
    keeper = bean(Keeper.class);
    // The closed keeper may have left the turn of a job in cooldown.
    keeper.lock(name + "#turn").release();
    for (int k = 0; k < 2; k++) {
      var error = assertThrows(LockkeeperException.class, step::run);
      assertEquals(ErrorCode.INVALID, error.code());
      assertTrue(error.getMessage().contains(text), error.getMessage());
      keeper.tryLock(name, Duration.ofMinutes(1)).orElseThrow().release();
    }
    assertEquals(before + 2, Application.balance(id));
  }

  private void assertAccepted(int deposits, Step step) throws Exception {
    int before = Application.balance(id);
    try (var warnings = new Warnings()) {
      step.run();
      assertEquals(0, warnings.count("transaction"));
    }
    assertEquals(before + deposits, Application.balance(id));
  }

  private static void in(TransactionTemplate transactions, Step step) {
    transactions.executeWithoutResult(tx -> unchecked(step));
  }

  private static void unchecked(Step step) {
    try {
      step.run();
    } catch (Exception error) {
      throw error instanceof RuntimeException own ? own : new IllegalStateException(error);
    }
  }

  private static Step transaction(Step... steps) {
    return () -> in(transactions(), all(steps));
  }

  private static Step request(Step... steps) {
    return () -> inRequest(all(steps));
  }

  private static Step all(Step... steps) {
    return () -> {
      for (var step : steps) step.run();
    };
  }

  private Step locked(Keeper.Action<Exception> work) {
    return () -> keeper.runWithLock(reentrant, work);
  }

  private Step kept(String key) {
    return () -> {
      var lock = new KeeperLockRegistry(keeper).holdingUntilTransactionEnds().obtain(key);
      lock.lock();
      try {
        deposit();
      } finally {
        lock.unlock();
      }
    };
  }

  private Application.Account load() {
    return bean(Application.Accounts.class).findById(id).orElseThrow();
  }

  private void deposit() {
    in(transactions(), () -> load().balance++);
  }

  private void joinAndDeposit(Held lock) throws Exception {
    transaction(() -> fence.join(lock), this::deposit).run();
  }

  @Test
  void noticesEntitiesThatTheRequestHasLoadedBeforeTheLock() throws Exception {
    assertNoticed(OLD_ENTITIES, request(this::load, locked(this::joinAndDeposit)));
    assertNoticed(OLD_ENTITIES, request(locked(lock -> load()), locked(this::joinAndDeposit)));
    Step fromFuture =
        () -> {
          try (var lock = keeper.acquireAsync(reentrant).join()) {
            joinAndDeposit(lock);
          }
        };
    assertNoticed(OLD_ENTITIES, request(this::load, fromFuture));
  }

  @Test
  void refusesOldEntitiesWithoutAJoinAndAfterASwallowedRefusal() {
    Step swallowing =
        locked(
            lock -> {
              Step join = () -> assertThrows(LockkeeperException.class, () -> fence.join(lock));
              transaction(join, this::deposit).run();
            });
    for (var step : List.of(locked(lock -> deposit()), swallowing)) {
      var error = assertThrows(LockkeeperException.class, request(this::load, step)::run);
      assertTrue(error.getMessage().contains(OLD_ENTITIES), error.getMessage());
    }
    assertEquals(1000, Application.balance(id));
  }

  @Test
  void acceptsEntitiesThatWereLoadedUnderTheLockOrCleared() throws Exception {
    var fenced = locked(this::joinAndDeposit);
    assertAccepted(3, request(locked(lock -> all(fenced, fenced, this::deposit).run())));
    Step clear = bean(EntityManager.class)::clear;
    assertAccepted(1, request(this::load, locked(lock -> transaction(clear, fenced).run())));
    assertAccepted(1, request(this::load, locked(lock -> all(clear, this::deposit).run())));
  }

  @Test
  void noticesEachKindOfReleaseBeforeTheCommit() throws Exception {
    assertNoticed(EARLY_RELEASE, transaction(locked(lock -> deposit())));
    List<Consumer<Held>> releases =
        List.of(lock -> lock.releaseAsync().join(), lock -> lock.release(Duration.ofMillis(1)));
    for (var release : releases) {
      Step early = () -> release.accept(keeper.acquireAsync(reentrant).join());
      assertNoticed(EARLY_RELEASE, transaction(this::deposit, early));
    }
  }

  @Test
  void noticesAReleaseByAnotherThreadOrDuringASuspension() throws Exception {
    var suspending = transactions();
    suspending.setPropagationBehavior(TransactionDefinition.PROPAGATION_NOT_SUPPORTED);
    List<Consumer<Held>> releases =
        List.of(
            lock -> CompletableFuture.runAsync(lock::release).join(),
            lock -> in(suspending, lock::release));
    for (var release : releases) {
      Step early = () -> release.accept(keeper.lock(name));
      assertNoticed(EARLY_RELEASE, transaction(early, this::deposit));
    }
  }

  @Test
  void noticesAReleaseInACallbackBeforeTheCommit() throws Exception {
    var callback =
        new TransactionSynchronization() {
          @Override
          public void beforeCommit(boolean readOnly) {
            unchecked(locked(lock -> deposit()));
          }
        };
    assertNoticed(
        EARLY_RELEASE,
        transaction(() -> TransactionSynchronizationManager.registerSynchronization(callback)));
  }

  @Test
  void commitsAfterTheJoinAndTheReleaseOfAnInnerHandle() throws Exception {
    var inner = locked(this::joinAndDeposit);
    assertAccepted(2, locked(outer -> transaction(inner, inner).run()));
  }

  @Test
  void acceptsReleasesThatProtectNoWrite() throws Exception {
    var readOnly = transactions();
    readOnly.setReadOnly(true);
    assertAccepted(0, () -> in(readOnly, locked(lock -> load())));
    Step once = () -> keeper.once(name + "/once", HOUR).run(key -> "sent");
    Step member = () -> keeper.group(name + "/group").join("").release();
    assertAccepted(1, transaction(this::deposit, once, member));
  }

  @Test
  void noticesAKeptLockThatIsNewerThanASnapshotOrAnEntity() throws Exception {
    Step snapshot =
        () -> Application.jdbc().execute("set transaction isolation level repeatable read");
    assertNoticed("snapshot may be older", transaction(snapshot, kept(name)));
    assertNoticed(OLD_ENTITIES, transaction(this::load, kept(name)));
    assertAccepted(1, locked(lock -> transaction(snapshot, this::deposit).run()));
  }

  @Test
  void warnsOnceOfEntitiesFromBetweenTwoLocksAndCommits() throws Exception {
    Step second = kept(name + "/second");
    var registry = new KeeperLockRegistry(keeper).holdingUntilTransactionEnds();
    assertAccepted(1, transaction(() -> registry.executeLocked(name, () -> {}), second));
    try (var warnings = new Warnings()) {
      all(transaction(kept(name), second), transaction(kept(name), second)).run();
      assertEquals(1, warnings.count("between its first lock and"));
    }
    assertEquals(1005, Application.balance(id));
  }

  @Test
  void acceptsOneClaimOnBothAccountsAroundATransfer() throws Exception {
    long payer = Application.newAccount();
    assertAccepted(1, () -> pay(payer, id));
    assertEquals(999, Application.balance(payer));
  }

  private void pay(long from, long to) throws Exception {
    var both = Claim.exclusive("accounts/" + from, "accounts/" + to);
    keeper.runWithLock(both, lock -> transfer(lock, from, to));
  }

  private void transfer(Held lock, long from, long to) throws Exception {
    var accounts = bean(Application.Accounts.class);
    Step debit = () -> accounts.findById(from).orElseThrow().balance--;
    Step credit = () -> accounts.findById(to).orElseThrow().balance++;
    transaction(() -> fence.join(lock), debit, credit).run();
  }

  @Test
  void acceptsAKeptLockButNoJoinInAReadOnlyTransaction() throws Exception {
    var report = transactions();
    report.setReadOnly(true);
    report.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
    var registry = new KeeperLockRegistry(keeper).holdingUntilTransactionEnds();
    assertAccepted(0, () -> in(report, all(this::load, () -> registry.executeLocked(1, () -> {}))));
    Step join = locked(lock -> in(report, () -> fence.join(lock)));
    assertThrows(LockkeeperException.class, join::run);
  }

  @Test
  void acceptsALockButNoJoinInAStepOfSpringBatch() throws Exception {
    var step = new TransactionTemplate(resourcelessManager());
    Step queries = all(() -> Application.balance(id), () -> bean(EntityManager.class).clear());
    assertAccepted(1, () -> in(step, all(queries, locked(this::joinAndDeposit))));
    assertThrows(LockkeeperException.class, locked(lock -> in(step, () -> fence.join(lock)))::run);
    assertNoticed(EARLY_RELEASE, () -> in(step, transaction(locked(lock -> deposit()))));
  }

  @Test
  void warnsOnceOfTheEntitiesOfAStepOfSpringBatchAndRefusesNothing() throws Exception {
    var step = new TransactionTemplate(resourcelessManager());
    var query = "from accounts where id = " + id;
    Step list = () -> bean(EntityManager.class).createQuery(query).getResultList();
    var deposit = locked(this::joinAndDeposit);
    assertAccepted(1, locked(lock -> in(step, all(list, deposit))));
    assertAccepted(2, () -> in(step, all(deposit, deposit)));
    try (var first = Application.newLenientKeeper();
        var second = Application.newLenientKeeper()) {
      for (var each : List.of(keeper, first, second)) {
        keeper = each;
        var steps = each.equals(second) ? all(locked(lock -> list.run()), deposit) : list;
        try (var warnings = new Warnings()) {
          in(step, all(steps, deposit, deposit));
          assertEquals(1, warnings.count("a step of Spring Batch has " + OLD_ENTITIES));
        }
      }
    }
    assertEquals(1010, Application.balance(id));
  }

  private static PlatformTransactionManager resourcelessManager() throws Exception {
    var type = "org.springframework.batch.%ssupport.transaction.ResourcelessTransactionManager";
    var infix = ClassUtils.isPresent(type.formatted(""), null) ? "" : "infrastructure.";
    var manager = Class.forName(type.formatted(infix)).asSubclass(PlatformTransactionManager.class);
    return manager.getConstructor().newInstance();
  }

  @Test
  void keepsManyJobsWithoutAThreadForEachAndDoesNotLogThemAsRunning() throws Exception {
    try (var lenient = Application.newLenientKeeper();
        var warnings = new Warnings()) {
      var provider = new KeeperLockProvider(lenient);
      Step jobs =
          () -> {
            int threads = Thread.activeCount();
            for (int k = 0; k <= 50; k++) {
              var limit = k < 50 ? HOUR : Duration.ofSeconds(3);
              var job = new LockConfiguration(Instant.now(), name + "/" + k, limit, Duration.ZERO);
              provider.lock(job).orElseThrow().unlock();
            }
            assertTrue(Thread.activeCount() < threads + 25);
            while (warnings.count("has reached lockAtMostFor") == 0) Thread.sleep(20);
          };
      transaction(jobs).run();
      assertEquals(1, warnings.count("the lock of a finished job"));
    }
  }

  @Test
  void noticesAJoinInsideAWritingTransactionOnAnotherDataSource() throws Exception {
    var source = new DriverManagerDataSource(System.getenv("SPRING_DATASOURCE_URL"));
    var other = new TransactionTemplate(new DataSourceTransactionManager(source));
    var outside = locked(lock -> in(other, () -> joinAndDeposit(lock)));
    var inside =
        locked(lock -> transaction(() -> in(other, () -> fence.join(lock)), this::deposit).run());
    assertNoticed("another data source", outside);
    assertNoticed("another data source", inside);
    other.setReadOnly(true);
    assertAccepted(1, outside);
  }

  @Test
  void acceptsAJobWhoseTransactionIsInsideOrAroundItsLock() throws Exception {
    var provider = bean(KeeperLockProvider.class);
    var minHold = Duration.ZERO;
    Step job =
        () -> {
          var run = provider.lock(new LockConfiguration(Instant.now(), name, HOUR, minHold));
          joinAndDeposit(provider.held(name));
          run.orElseThrow().extend(HOUR.plus(HOUR), minHold).orElseThrow().unlock();
        };
    assertAccepted(2, all(job, transaction(job)));
    keeper.tryLock("jobs/" + name).orElseThrow().release();
  }

  @Test
  void freesAJobAtOnceInsideAReadOnlyTransaction() throws Exception {
    var report = transactions();
    report.setReadOnly(true);
    report.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
    var job = new LockConfiguration(Instant.now(), name, HOUR, Duration.ZERO);
    Step run = () -> new KeeperLockProvider(keeper).lock(job).orElseThrow().unlock();
    Step take = () -> keeper.tryLock(name).orElseThrow().release();
    assertAccepted(0, () -> in(report, all(run, take)));
  }

  @Test
  void keepsTheLockOfAJobWhoseSecondRunFallsInItsMinimumHold() throws Exception {
    var job = new LockConfiguration(Instant.now(), name, HOUR, HOUR);
    var provider = new KeeperLockProvider(keeper);
    Step run = () -> provider.lock(job).orElseThrow().unlock();
    Step skip = () -> assertTrue(provider.lock(job).isEmpty());
    assertAccepted(1, transaction(run, this::deposit, skip));
  }

  @Test
  void closesAProviderInsideTheTransactionThatKeepsItsJob() throws Exception {
    var job = new LockConfiguration(Instant.now(), name, HOUR, Duration.ZERO);
    var provider = new KeeperLockProvider(keeper);
    Step run = () -> provider.lock(job).orElseThrow().unlock();
    try (var warnings = new Warnings()) {
      assertAccepted(1, transaction(run, provider::close, this::deposit));
      assertEquals(0, warnings.count("still run"));
    }
  }

  @Test
  void runsAJobTwiceInOneTransactionAndNoticesTheReleaseBetweenThem() throws Exception {
    var job = new LockConfiguration(Instant.now(), name, HOUR, Duration.ZERO);
    Step twice =
        () -> {
          var provider = new KeeperLockProvider(keeper);
          for (int k = 0; k < 2; k++) provider.lock(job).orElseThrow().unlock();
        };
    assertNoticed(EARLY_RELEASE, transaction(twice, this::deposit));
  }
}
