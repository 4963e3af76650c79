package stack;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.springframework.transaction.TransactionDefinition.ISOLATION_REPEATABLE_READ;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NOT_SUPPORTED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRES_NEW;
import static stack.Application.bean;
import static stack.Application.transactions;
import static stack.Steps.all;
import static stack.Steps.in;
import static stack.Steps.inOtherThread;
import static stack.Steps.start;
import static stack.Steps.transaction;
import static stack.Steps.with;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.stream.Stream;
import lockkeeper.Claim;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import lockkeeper.Once;
import lockkeeper.Outcome;
import lockkeeper.spring.KeeperLockProvider;
import lockkeeper.spring.KeeperLockRegistry;
import lockkeeper.spring.TransactionFence;
import net.javacrumbs.shedlock.core.LockConfiguration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import stack.Requests.Step;

/** Takes locks inside transactions. */
@Timeout(240)
class TransactionsTest {
  private static final Duration HOUR = Duration.ofHours(1);

  private final long id = Application.newAccount();
  private final String name = "accounts/" + id;
  private final Keeper keeper = bean(Keeper.class);
  private final TransactionFence fence = bean(TransactionFence.class);
  private final KeeperLockRegistry registry = new KeeperLockRegistry(keeper);
  private final Step isKept = () -> assertFalse(isFree(name));
  private final Step isFree = () -> assertTrue(isFree(name));

  private boolean isFree(String text) throws Exception {
    return inOtherThread(() -> keeper.tryLock(text).map(Held::release).isPresent());
  }

  private Step locked(String text, Step work) {
    return () -> keeper.runWithLock(text, lock -> work.run());
  }

  private Step inRegistry(String key, Step work) {
    return () -> {
      var lock = registry.obtain(key);
      lock.lock();
      try {
        work.run();
      } finally {
        lock.unlock();
      }
    };
  }

  private LockConfiguration job(Duration atLeast) {
    return new LockConfiguration(Instant.now(), name, HOUR, atLeast);
  }

  private void deposit() {
    Application.jdbc().update("update accounts set balance = balance + 1 where id = ?", id);
  }

  private static LockkeeperException refusal(Step step) {
    return assertThrows(LockkeeperException.class, step::run);
  }

  private static Step calling(TransactionSynchronization callback) {
    return () -> TransactionSynchronizationManager.registerSynchronization(callback);
  }

  @Test
  void keepsEachKindOfLockToTheCommitOrRollbackAndGivesItToItsThreadAgain() throws Exception {
    var provider = new KeeperLockProvider(keeper);
    List<Step> kinds =
        List.of(
            locked(name, () -> {}),
            inRegistry(name, () -> {}),
            () -> keeper.tryLock(name).orElseThrow().close(),
            () -> keeper.lock(name).releaseAsync().join(),
            () -> keeper.acquire(Claim.shared(name)).close(),
            () -> keeper.acquireAsync(Claim.shared(name)).join().close(),
            () -> keeper.acquireAsync(Claim.exclusive(name)).join().close(),
            () -> keeper.acquire(Claim.exclusive(name).withOwner(name).reentrant()).close(),
            () -> inOtherThread(keeper.lock(name)::release),
            () -> with(PROPAGATION_NOT_SUPPORTED, keeper.lock(name)::release).run(),
            () -> provider.lock(job(Duration.ZERO)).orElseThrow().unlock());
    Step failure = () -> Application.jdbc().execute("select 1 / 0");
    for (var kind : kinds) {
      all(transaction(kind, isKept, kind, isKept), isFree).run();
      assertThrows(RuntimeException.class, transaction(kind, failure)::run);
      isFree.run();
    }
  }

  @Test
  void keepsALockThatIsOnlyReleasedInside() throws Exception {
    var lock = keeper.lock(name);
    Step release = () -> assertEquals(Held.State.RELEASED, lock.release());
    Step join = () -> fence.join(lock);
    all(transaction(join, this::deposit, release, isKept, locked(name, isKept)), isFree).run();
    assertFalse(lock.isHeld());
    assertEquals(1001, Application.balance(id));
  }

  @Test
  void leavesAHandleToItsOwnerAfterTheTransaction() throws Exception {
    var lock = new Held[1];
    all(transaction(locked(name, () -> {}), () -> lock[0] = keeper.lock(name)), isKept).run();
    lock[0].close();
    isFree.run();
  }

  @Test
  void givesAKeptLockToInnerTransactionsAndToClaimsOfOtherShapes() throws Exception {
    Function<Claim, Step> fenced =
        claim ->
            () ->
                keeper.runWithLock(
                    claim,
                    lock ->
                        with(PROPAGATION_REQUIRES_NEW, () -> fence.join(lock), this::deposit)
                            .run());
    var first = fenced.apply(Claim.exclusive(name + "/a", name));
    var second = fenced.apply(Claim.exclusive(name, name + "/b"));
    var again = locked(name, () -> {});
    transaction(
            first,
            second,
            first,
            () -> keeper.acquire(Claim.shared(name, name + "/c")).close(),
            with(PROPAGATION_REQUIRES_NEW, again),
            with(PROPAGATION_NOT_SUPPORTED, again),
            isKept,
            () -> assertFalse(isFree(name + "/b")),
            () -> assertFalse(isFree(name + "/c")))
        .run();
    for (var each : List.of("", "/a", "/b", "/c")) assertTrue(isFree(name + each));
    assertEquals(1003, Application.balance(id));
  }

  @Test
  void keepsItsOwnThreadOutDuringAHandleAMinimumHoldOrACooldown() throws Exception {
    Step isRefused = () -> assertTrue(keeper.tryLock(name, Duration.ofMillis(50)).isEmpty());
    var provider = new KeeperLockProvider(keeper, "jobs/");
    transaction(
            locked(name, isRefused),
            () -> keeper.acquire(Claim.exclusive(name).withMinHold(HOUR)).close(),
            isRefused,
            () -> keeper.lock(name + "/cool").release(HOUR),
            () -> assertTrue(keeper.tryLock(name + "/cool").isEmpty()),
            () -> provider.lock(job(HOUR)).orElseThrow().unlock(),
            () -> assertTrue(provider.lock(job(HOUR)).isEmpty()))
        .run();
    isKept.run();
    assertFalse(isFree(name + "/cool"));
  }

  @Test
  void keepsALockUntilBothItsStageAndItsTransactionHaveEnded() throws Exception {
    var work = new CompletableFuture<String>();
    var result = transactions().execute(tx -> withStage(work));
    isKept.run();
    work.complete("done");
    assertEquals("done", result.join());
    isFree.run();
  }

  private CompletableFuture<String> withStage(CompletableFuture<String> work) {
    try {
      return keeper.withLock(name, lock -> work);
    } catch (InterruptedException interrupt) {
      throw new IllegalStateException(interrupt);
    }
  }

  @Test
  void freesALockBeforeTheCallbacksOfTheCommitButNotInThoseBeforeIt() throws Exception {
    var callback =
        new TransactionSynchronization() {
          @Override
          public void beforeCommit(boolean readOnly) {
            Steps.unchecked(all(locked(name, () -> {}), isKept));
          }

          @Override
          public void afterCommit() {
            Steps.unchecked(all(isFree, locked(name, () -> {}), isFree));
          }
        };
    transaction(calling(callback)).run();
  }

  @Test
  void keepsNothingThatProtectsNoWrite() throws Exception {
    var readOnly = transactions();
    readOnly.setReadOnly(true);
    var step = all(() -> Application.balance(id), locked(name, () -> {}), isFree);
    all(in(readOnly, step), Steps.ofBatch(step)).run();
    transaction(
            () -> keeper.acquire(Claim.permits(name, 1, 2)).close(),
            () -> keeper.election(name).campaign("").close(),
            isFree)
        .run();
    refusal(() -> keeper.runWithLock(name, lock -> in(readOnly, () -> fence.join(lock)).run()));
    refusal(() -> keeper.runWithLock(name, lock -> Steps.ofBatch(() -> fence.join(lock)).run()));
  }

  @Test
  void rollsBackIfAKeptLockIsLost() {
    var brief = Claim.exclusive(name).withMaxHold(Duration.ofMillis(500));
    Step lose =
        () -> {
          var lock = keeper.acquire(brief);
          while (lock.isHeld()) Thread.sleep(20);
        };
    var error = refusal(transaction(this::deposit, lose));
    assertEquals(
        List.of(ErrorCode.LOCK_LOST, Outcome.UNKNOWN), List.of(error.code(), error.outcome()));
    assertEquals(1000, Application.balance(id));
  }

  @Test
  void endsAMaximumHoldWithItsBlock() throws Exception {
    var brief = Claim.exclusive(name).withMaxHold(Duration.ofMillis(700));
    Step block = () -> keeper.runWithLock(brief, lock -> deposit());
    var once = keeper.once(name + "/key", HOUR).withMaxHold(Duration.ofMillis(700));
    transaction(block, block, () -> once.run(key -> "paid"), () -> Thread.sleep(900), isKept).run();
    assertEquals(1002, Application.balance(id));
    assertEquals("paid", once.run(key -> "paid twice"));
  }

  @Test
  void keepsALockThroughTheCloseOfItsKeeper() throws Exception {
    var closing = Application.newKeeper();
    Step work =
        () -> closing.runWithLock(name, lock -> all(() -> fence.join(lock), this::deposit).run());
    all(transaction(work, closing::close, isKept), isFree).run();
    assertEquals(1001, Application.balance(id));
  }

  @Test
  void refusesALockOnlyIfItIsNewerThanTheSnapshot() throws Exception {
    var repeatable = transactions();
    repeatable.setIsolationLevel(ISOLATION_REPEATABLE_READ);
    Step read = () -> Application.balance(id);
    var deposit = locked(name, this::deposit);
    for (var late : List.of(deposit, inRegistry(name, this::deposit))) {
      var error = refusal(in(repeatable, read, late));
      assertEquals(Outcome.NOT_DONE, error.outcome());
      assertTrue(error.getMessage().contains("lock around the transaction"), error.getMessage());
      isFree.run();
    }
    var reentrant = Claim.exclusive(name).withOwner(name).reentrant();
    Step inner = () -> keeper.runWithLock(reentrant, lock -> deposit());
    keeper.runWithLock(reentrant, outer -> in(repeatable, read, inner).run());
    in(repeatable, locked(name + "/first", () -> {}), deposit, deposit).run();
    in(
            repeatable,
            read,
            () -> new KeeperLockProvider(keeper, "jobs/").lock(job(HOUR)).orElseThrow().unlock())
        .run();
    assertEquals(1003, Application.balance(id));
  }

  /** Each step runs in a transaction, and the second ones begin when both first ones have ended. */
  private static List<Exception> race(Step first, Step second, Step otherFirst, Step otherSecond)
      throws Exception {
    var barrier = new CyclicBarrier(2);
    Step meet = () -> barrier.await(100, SECONDS);
    var one = start(transaction(first, meet, second));
    var other = start(transaction(otherFirst, meet, otherSecond));
    return Stream.of(one.get(), other.get()).filter(Objects::nonNull).toList();
  }

  private static void assertOneDeadlock(List<Exception> errors, boolean isFoundByCluster) {
    assertEquals(1, errors.size(), errors.toString());
    assertEquals(ErrorCode.DEADLOCK, ((LockkeeperException) errors.get(0)).code());
    assertEquals(isFoundByCluster, !errors.get(0).getMessage().contains("not granted within"));
  }

  @Test
  void refusesOneOfTwoTransactionsThatKeepLocksInOppositeOrder() throws Exception {
    var a = locked(name, () -> {});
    var b = locked(name + "/b", () -> {});
    assertOneDeadlock(race(a, b, b, a), true);
    var c = inRegistry(name, () -> {});
    var d = inRegistry(name + "/b", () -> {});
    assertOneDeadlock(race(c, d, d, c), true);
  }

  @Test
  @Tag("slow")
  void endsAWaitThatBlocksARowButNoOtherWait() throws Exception {
    var lock = locked(name, () -> {});
    assertOneDeadlock(race(lock, this::deposit, this::deposit, lock), false);
    var blocker = keeper.lock(name);
    var patient = start(transaction(this::deposit, lock));
    Thread.sleep(22_000);
    blocker.close();
    assertNull(patient.get());
  }

  @Test
  @Tag("slow")
  void endsAWaitWhoseSuspendedTransactionBlocksARowButNoOtherWait() throws Exception {
    var lock = locked(name, () -> {});
    var outside = with(PROPAGATION_NOT_SUPPORTED, lock);
    var blocker = keeper.lock(name + "/other");
    var patient =
        start(
            all(
                transaction(with(PROPAGATION_NOT_SUPPORTED)),
                with(PROPAGATION_NOT_SUPPORTED, locked(name + "/other", () -> {}))));
    assertOneDeadlock(race(lock, this::deposit, this::deposit, outside), false);
    Thread.sleep(2_000);
    blocker.close();
    assertNull(patient.get());
  }

  @Test
  @Tag("slow")
  void endsAWaitForAKeyWhoseWorkNeedsALockOrARowOfTheTransaction() throws Exception {
    var barrier = new CyclicBarrier(4);
    Step meet = () -> barrier.await(100, SECONDS);
    List<Future<Exception>> waits = new ArrayList<>();
    List<Future<Exception>> works = new ArrayList<>();
    for (var need : List.of(locked(name, () -> {}), this::deposit)) {
      var once = keeper.once(name + "/" + waits.size(), HOUR);
      Once.Work work =
          key -> {
            all(meet, need).run();
            return "first";
          };
      works.add(start(() -> assertEquals("first", once.run(work))));
      waits.add(start(transaction(need, meet, () -> once.run(key -> "second"))));
    }
    for (var wait : waits) {
      var error = (LockkeeperException) wait.get();
      assertEquals(
          List.of(ErrorCode.DEADLOCK, Outcome.NOT_DONE), List.of(error.code(), error.outcome()));
      var advice = "a key of once that this transaction has; use one key for each transaction";
      assertTrue(error.getMessage().contains(advice), error.getMessage());
    }
    for (var work : works) assertNull(work.get());
    assertEquals("first", keeper.once(name + "/0", HOUR).run(key -> "third"));
  }

  @Test
  void takesBothAccountsInOneClaimAroundATransfer() throws Exception {
    long payer = Application.newAccount();
    pay(payer, id);
    assertEquals(List.of(999, 1001), List.of(Application.balance(payer), Application.balance(id)));
  }

  @Test
  void fencesTransfersThatShareAnAccountInOneTransaction() throws Exception {
    long payer = Application.newAccount();
    long payee = Application.newAccount();
    transaction(() -> pay(payer, id), () -> pay(id, payee), () -> pay(payer, id)).run();
    assertEquals(
        List.of(998, 1001, 1001), Stream.of(payer, id, payee).map(Application::balance).toList());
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
  void keepsManyJobsWithoutAThreadForEachAndDoesNotLogThemAsRunning() throws Exception {
    try (var warnings = new Warnings()) {
      var provider = new KeeperLockProvider(keeper);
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
  void fencesAJobWhoseTransactionIsInsideOrAroundItsLock() throws Exception {
    var provider = bean(KeeperLockProvider.class);
    Step job =
        () -> {
          var run = provider.lock(job(Duration.ZERO));
          transaction(() -> fence.join(provider.held(name)), this::deposit).run();
          run.orElseThrow().extend(HOUR.plus(HOUR), Duration.ZERO).orElseThrow().unlock();
        };
    all(job, transaction(job, job)).run();
    assertEquals(1003, Application.balance(id));
    assertTrue(isFree("jobs/" + name));
  }

  @Test
  void closesAProviderInsideTheTransactionThatKeepsItsJob() throws Exception {
    var provider = new KeeperLockProvider(keeper).withShutdownTimeout(HOUR);
    Step run = () -> provider.lock(job(Duration.ZERO)).orElseThrow().unlock();
    all(transaction(run, provider::close, isKept), isFree).run();
  }
}
