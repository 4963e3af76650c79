package stack;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NESTED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NOT_SUPPORTED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRES_NEW;
import static stack.Application.bean;
import static stack.Steps.all;
import static stack.Steps.in;
import static stack.Steps.inOtherThread;
import static stack.Steps.start;
import static stack.Steps.transaction;
import static stack.Steps.with;

import jakarta.transaction.Status;
import jakarta.transaction.Synchronization;
import jakarta.transaction.TransactionSynchronizationRegistry;
import jakarta.transaction.UserTransaction;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.Future;
import javax.sql.DataSource;
import lockkeeper.Claim;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import lockkeeper.Once;
import lockkeeper.Outcome;
import lockkeeper.spring.KeeperLockRegistry;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.transaction.jta.JtaTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import stack.Requests.Step;

/** Keeps locks and keys until the writes under them are really committed. */
@Timeout(240)
class CommitsTest {
  private static final Duration HOUR = Duration.ofHours(1);
  private static final Step FAILURE = () -> Application.jdbc().execute("select 1 / 0");

  private final long id = Application.newAccount();
  private final String name = "accounts/" + id;
  private final Keeper keeper = bean(Keeper.class);
  private final Claim shared = Claim.shared(name);
  private final Claim exclusive = Claim.exclusive(name);
  private final Step lock = take(exclusive);
  private final Step isKept = () -> assertFalse(isGranted(exclusive, Duration.ZERO));
  private final Step isFree = () -> assertTrue(isGranted(exclusive, Duration.ZERO));
  private final Step deposit =
      () -> Application.jdbc().update("update accounts set balance = balance + 1 where id = ?", id);

  private boolean isGranted(Claim claim, Duration wait) throws Exception {
    return inOtherThread(() -> keeper.tryAcquire(claim, wait).map(Held::release).isPresent());
  }

  private Step take(Claim claim) {
    return () -> keeper.acquire(claim).close();
  }

  private Once once(String key) {
    return keeper.once(name + "/" + key, HOUR);
  }

  private Step pay(String key) {
    Once.Work work =
        held -> {
          deposit.run();
          return "paid";
        };
    return () -> assertEquals("paid", once(key).run(work));
  }

  private void assertUnknown(String key) {
    var error = assertThrows(LockkeeperException.class, pay(key)::run);
    assertEquals(
        List.of(ErrorCode.NO_RESULT, Outcome.UNKNOWN), List.of(error.code(), error.outcome()));
  }

  private static Step fails(Step step) {
    return () -> assertThrows(RuntimeException.class, step::run);
  }

  /** This manager has a data source of its own, and is no bean. */
  private static TransactionTemplate ofSecondManager() {
    var source = new DelegatingDataSource(bean(DataSource.class));
    return new TransactionTemplate(new DataSourceTransactionManager(source));
  }

  @Test
  void keepsALockAndAKeyForAnOuterTransactionOfAnotherManager() throws Exception {
    var inner = ofSecondManager();
    var readOnly = new TransactionTemplate(inner.getTransactionManager());
    readOnly.setReadOnly(true);
    var outside = new TransactionTemplate(inner.getTransactionManager());
    outside.setPropagationBehavior(PROPAGATION_NOT_SUPPORTED);
    for (var each : List.of(in(inner, lock), in(readOnly, lock), in(inner, in(outside, lock))))
      all(transaction(each, isKept, lock), isFree).run();
    fails(transaction(in(inner, pay("a")), FAILURE)).run();
    assertUnknown("a");
    all(transaction(in(inner, pay("b"))), pay("b")).run();
    assertEquals(1001, Application.balance(id));
  }

  @Test
  void keepsALockForAnOuterManagerThatIsNoBeanAndRefusesOnceThere() throws Exception {
    Step isFreeSoon = () -> assertTrue(isGranted(exclusive, HOUR));
    Step pause = () -> Thread.sleep(100);
    for (int k = 0; k < 2; k++)
      all(in(ofSecondManager(), transaction(lock), pause, isKept, lock), lock, isFreeSoon).run();
    var error =
        assertThrows(LockkeeperException.class, in(ofSecondManager(), transaction(pay("a")))::run);
    assertEquals(
        List.of(ErrorCode.INVALID, Outcome.NOT_DONE), List.of(error.code(), error.outcome()));
    pay("a").run();
  }

  @Test
  void keepsNothingForATransactionThatHasCompleted() throws Exception {
    var other = ofSecondManager();
    var afterwards = all(lock, isFree, pay("a"), in(other, lock, pay("b")), isFree, pay("c"));
    var listener =
        new TransactionSynchronization() {
          boolean hasPassed;

          @Override
          public void afterCompletion(int status) {
            Steps.unchecked(afterwards);
            hasPassed = true;
          }
        };
    Step listen = () -> TransactionSynchronizationManager.registerSynchronization(listener);
    for (var first : List.of(ofSecondManager(), Application.transactions())) {
      listener.hasPassed = false;
      in(first, lock, listen).run();
      assertTrue(listener.hasPassed);
    }
  }

  @Test
  void keepsNothingForATransactionThatItsOwnManagerHasSuspended() throws Exception {
    for (int propagation : List.of(PROPAGATION_REQUIRES_NEW, PROPAGATION_NOT_SUPPORTED)) {
      var charge = with(propagation, lock, pay("" + propagation));
      fails(transaction(charge, isFree, FAILURE)).run();
      pay("" + propagation).run();
    }
    assertEquals(1002, Application.balance(id));
  }

  @Test
  void keepsALockAndAKeyToTheEndOfATransactionOfJtaThatSpringHasJoined() throws Exception {
    List<Synchronization> callbacks = new ArrayList<>();
    var container =
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {UserTransaction.class, TransactionSynchronizationRegistry.class},
            (_, method, given) ->
                method.getName().startsWith("register")
                    ? (Object) callbacks.add((Synchronization) given[0])
                    : (Object) Status.STATUS_ACTIVE);
    var manager = new JtaTransactionManager((UserTransaction) container);
    manager.setTransactionSynchronizationRegistry((TransactionSynchronizationRegistry) container);
    for (int status : List.of(Status.STATUS_COMMITTED, Status.STATUS_ROLLEDBACK)) {
      var part = in(new TransactionTemplate(manager), lock, pay("" + status));
      all(part, isKept, part, isKept).run();
      assertNull(start(() -> callbacks.forEach(each -> each.afterCompletion(status))).get());
      callbacks.clear();
      isFree.run();
    }
    pay("" + Status.STATUS_COMMITTED).run();
    assertUnknown("" + Status.STATUS_ROLLEDBACK);
  }

  @Test
  void reusesAKeptSharedLockAndUpgradesIt() throws Exception {
    Step admitsReaders = () -> assertTrue(isGranted(shared, Duration.ZERO));
    Step admitsNobody = () -> assertFalse(isGranted(shared, Duration.ZERO));
    Step writerQueues =
        () -> {
          var _ = inOtherThread(() -> keeper.acquireAsync(exclusive).thenAccept(Held::close));
        };
    Step awaitWriter = () -> assertTrue(isGranted(exclusive, HOUR));
    var reader = take(shared);
    all(transaction(reader, isKept, admitsReaders, lock, admitsNobody, reader), isFree).run();
    all(transaction(reader, writerQueues, reader, lock), awaitWriter).run();
    var wider = take(Claim.exclusive(name, name + "/b"));
    var reentrant = take(exclusive.withOwner("task").reentrant());
    Step async = () -> keeper.acquireAsync(exclusive).join().close();
    for (var writer : List.of(wider, reentrant, async, with(PROPAGATION_REQUIRES_NEW, lock)))
      all(transaction(reader, writer, reader, isKept), isFree).run();
    all(transaction(take(Claim.shared(name, name + "/b")), lock, admitsNobody), isFree).run();
  }

  @Test
  void keepsItsSharedLockIfAnUpgradeIsNotGrantedInTime() throws Exception {
    var other = keeper.acquire(shared);
    Step tries = () -> assertTrue(keeper.tryLock(name, Duration.ofMillis(50)).isEmpty());
    Step otherEnds = () -> inOtherThread(other::release);
    all(transaction(take(shared), tries, otherEnds, isKept, deposit), isFree).run();
    assertEquals(1001, Application.balance(id));
  }

  @Test
  void letsTwoReadersBothBecomeWriters() throws Exception {
    var barrier = new CyclicBarrier(2);
    var program = transaction(take(shared), () -> barrier.await(100, SECONDS), lock, deposit);
    for (var each : List.of(start(program), start(program))) assertNull(each.get());
    assertEquals(1002, Application.balance(id));
    isFree.run();
  }

  /** Like a method with {@code @Transactional}, this commits after a checked exception. */
  private static Step swallowingInterrupt(Step wait) {
    return () -> {
      Thread.currentThread().interrupt();
      assertThrows(InterruptedException.class, wait::run);
    };
  }

  @Test
  void rollsBackAfterAnInterruptedWaitAndKeepsTheInterrupt() throws Exception {
    var registry = new KeeperLockRegistry(keeper).obtain(name);
    var permit = take(Claim.permits(name, 1, 1));
    List<Step> waits = new ArrayList<>();
    for (var each : List.of(lock, permit, pay("a"), registry::lockInterruptibly))
      waits.add(swallowingInterrupt(each));
    waits.add(with(PROPAGATION_NOT_SUPPORTED, swallowingInterrupt(lock)));
    for (var wait : waits) {
      var error = assertThrows(LockkeeperException.class, transaction(deposit, wait)::run);
      assertInstanceOf(InterruptedException.class, error.getCause());
      assertTrue(Thread.interrupted());
    }
    assertEquals(1000, Application.balance(id));
    Step uninterruptible =
        () -> {
          Thread.currentThread().interrupt();
          registry.lock();
          try {
            assertTrue(Thread.interrupted());
          } finally {
            registry.unlock();
          }
        };
    transaction(deposit, uninterruptible).run();
    assertEquals(1001, Application.balance(id));
  }

  @Test
  void givesAPendingResultOnlyToItsOwnThreadAndToOthersAfterTheCommit() throws Exception {
    List<Future<Exception>> waiting = new ArrayList<>();
    Step otherWaits =
        () -> {
          waiting.add(start(pay("a")));
          Thread.sleep(200);
          assertFalse(waiting.getFirst().isDone());
        };
    Step conflicts =
        () -> {
          var other = once("b").withFingerprint("other");
          var error = assertThrows(LockkeeperException.class, () -> other.run(key -> ""));
          assertEquals(ErrorCode.CONFLICT, error.code());
        };
    Step describes = () -> once("b").withFingerprint("first").run(key -> "paid");
    Step agrees = () -> assertEquals("paid", once("a").withFingerprint("any").run(key -> ""));
    var inner = with(PROPAGATION_REQUIRES_NEW, pay("a"));
    transaction(pay("a"), otherWaits, pay("a"), inner, agrees, describes, pay("b"), conflicts)
        .run();
    assertNull(waiting.getFirst().get());
    assertEquals(1001, Application.balance(id));
  }

  @Test
  void makesAKeyUnknownIfPostgresAnswersTheCommitWithARollback() throws Exception {
    transaction(pay("a"), fails(FAILURE)).run();
    assertUnknown("a");
    var jdbc = new TransactionTemplate(new DataSourceTransactionManager(bean(DataSource.class)));
    in(jdbc, pay("b"), fails(FAILURE)).run();
    assertUnknown("b");
    assertEquals(1000, Application.balance(id));
  }

  @Test
  void makesAKeyUnknownAtARollbackAlsoToASavepoint() throws Exception {
    fails(transaction(pay("a"), FAILURE)).run();
    assertUnknown("a");
    var manager = new DataSourceTransactionManager(bean(DataSource.class));
    var nested = new TransactionTemplate(manager);
    nested.setPropagationBehavior(PROPAGATION_NESTED);
    in(
            new TransactionTemplate(manager),
            fails(in(nested, pay("b"), FAILURE)),
            () -> assertUnknown("b"),
            pay("c"),
            in(nested, pay("d")),
            fails(in(nested, in(nested, pay("e")), FAILURE)))
        .run();
    all(pay("c"), pay("d")).run();
    assertUnknown("e");
    assertEquals(1002, Application.balance(id));
  }

  /** Its transaction waits until that of the other batch has begun too. */
  private record Mails(CyclicBarrier bothHaveBegun, Step write) {
    String welcome(String user) throws Exception {
      transaction(write, () -> bothHaveBegun.await(100, SECONDS)).run();
      return "welcomed " + user;
    }
  }

  /** This is the loop of the page on once. */
  private void welcomeAll(List<String> users, Mails mails) throws InterruptedException {
    for (var user : users)
      keeper.once("welcome/" + user, Duration.ofDays(7)).run(key -> mails.welcome(user));
  }

  @Test
  void runsTwoBatchesInOppositeOrderWithOneKeyForEachTransaction() throws Exception {
    var mails = new Mails(new CyclicBarrier(2), Application::newAccount);
    var users = List.of(id + "/ann", id + "/bob");
    var other = start(() -> welcomeAll(users.reversed(), mails));
    welcomeAll(users, mails);
    assertNull(other.get());
  }
}
