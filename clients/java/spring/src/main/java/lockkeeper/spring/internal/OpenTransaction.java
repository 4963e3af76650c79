package lockkeeper.spring.internal;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Queue;
import java.util.function.Consumer;
import lockkeeper.ErrorCode;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;
import lockkeeper.internal.HoldObserver;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.transaction.support.ResourceHolderSupport;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** A Spring transaction. If it may write, it keeps locks and keys until it ends. */
public final class OpenTransaction implements TransactionSynchronization, HoldObserver.Transaction {
  /** The name of the transaction that wraps the thread's current test. */
  static final ThreadLocal<String> OF_TEST = new ThreadLocal<>();

  /**
   * The innermost suspended transaction. Spring hides a transaction during any inner one, even of
   * another manager.
   */
  private static final ThreadLocal<OpenTransaction> INNERMOST_HIDDEN = new ThreadLocal<>();

  private record Result(int number, Consumer<Boolean> listener) {}

  private final List<Runnable> checks = new ArrayList<>();
  private final Queue<Runnable> releases = new ArrayDeque<>();
  private final Deque<Result> results = new ArrayDeque<>();

  /** Maps each savepoint to the number of the first result added after it. */
  private final IdentityHashMap<Object, Integer> savepoints = new IdentityHashMap<>();

  private int resultCount;
  private boolean hasCommitted;
  private boolean hasFailed;
  private InterruptedException interrupt;

  /**
   * The thread to interrupt again when the transaction ends, because a commit error replaced its
   * InterruptedException.
   */
  private Thread interrupted;

  /** These four fields describe the transaction while it is suspended. */
  private OpenTransaction outer;

  private boolean mayWrite;
  private List<ResourceHolderSupport> resources = List.of();
  private List<ConnectionHolder> connections = List.of();

  /** Returns true if this thread has a transaction, which may be in its {@code afterCommit}. */
  public static boolean isActive() {
    return TransactionSynchronizationManager.isActualTransactionActive()
        && TransactionSynchronizationManager.isSynchronizationActive();
  }

  /** Returns the transactions that will commit what this thread writes now, innermost first. */
  static List<HoldObserver.Transaction> allWriting() {
    List<HoldObserver.Transaction> all = new ArrayList<>();
    var current = currentWriting();
    if (current != null) all.add(current);
    var bound = boundResources();
    // An outer transaction whose resources are still bound belongs to another manager, and still
    // receives writes.
    for (var each = INNERMOST_HIDDEN.get(); each != null; each = each.outer) {
      if (bound.removeAll(each.resources) && each.mayWrite) all.add(each);
    }
    all.addAll(UnwatchedTransactions.among(bound));
    return all;
  }

  /** Returns the connections of the suspended transactions, which keep their rows locked. */
  static List<ConnectionHolder> hiddenConnections() {
    List<ConnectionHolder> all = new ArrayList<>();
    for (var each = INNERMOST_HIDDEN.get(); each != null; each = each.outer)
      all.addAll(each.connections);
    return all;
  }

  /** Fails the nearest writing transaction, which Spring would otherwise commit half done. */
  static void onInterrupted(InterruptedException interrupt) {
    var nearest = currentWriting();
    for (var each = INNERMOST_HIDDEN.get(); nearest == null && each != null; each = each.outer) {
      if (each.mayWrite) nearest = each;
    }
    if (nearest != null) nearest.interrupt = interrupt;
  }

  static OpenTransaction current() {
    for (var each : TransactionSynchronizationManager.getSynchronizations()) {
      if (each instanceof OpenTransaction known) return known;
    }
    var transaction = new OpenTransaction();
    TransactionSynchronizationManager.registerSynchronization(transaction);
    return transaction;
  }

  /** Returns the thread's resources that Spring has marked as part of a transaction. */
  private static List<ResourceHolderSupport> boundResources() {
    List<ResourceHolderSupport> bound = new ArrayList<>();
    for (var each : TransactionSynchronizationManager.getResourceMap().values()) {
      if (each instanceof ResourceHolderSupport holder && holder.isSynchronizedWithTransaction())
        bound.add(holder);
    }
    return bound;
  }

  private static List<ResourceHolderSupport> ownResources() {
    var own = boundResources();
    for (var each = INNERMOST_HIDDEN.get(); each != null; each = each.outer)
      own.removeAll(each.resources);
    return own;
  }

  private static OpenTransaction currentWriting() {
    if (!isCurrentWriting()) return null;
    var current = current();
    return current.hasCommitted ? null : current;
  }

  private static boolean isCurrentWriting() {
    var test = OF_TEST.get();
    return isActive()
        && !TransactionSynchronizationManager.isCurrentTransactionReadOnly()
        && !(test != null
            && test.equals(TransactionSynchronizationManager.getCurrentTransactionName()))
        && !ResourcelessTransaction.isCurrent();
  }

  @Override
  public void keep(Runnable check, Runnable release) {
    checks.add(check);
    releases.add(release);
  }

  @Override
  public void onOutcome(Consumer<Boolean> listener) {
    results.add(new Result(resultCount++, listener));
  }

  /**
   * Returns the highest precedence, so that the locks are free in the application's own
   * afterCommit.
   */
  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public void suspend() {
    outer = INNERMOST_HIDDEN.get();
    mayWrite = !hasCommitted && isCurrentWriting();
    resources = ownResources();
    connections = mayWrite && TransactionObserver.HAS_JDBC ? ManagedConnections.all() : List.of();
    INNERMOST_HIDDEN.set(this);
  }

  @Override
  public void resume() {
    if (outer == null) INNERMOST_HIDDEN.remove();
    else INNERMOST_HIDDEN.set(outer);
  }

  /**
   * Notes which results of once a rollback to this savepoint undoes. Only Spring 6.2 and later call
   * this.
   */
  @Override
  public void savepoint(Object savepoint) {
    savepoints.put(savepoint, resultCount);
  }

  @Override
  public void savepointRollback(Object savepoint) {
    int first = savepoints.getOrDefault(savepoint, 0);
    while (!results.isEmpty() && results.getLast().number() >= first)
      results.removeLast().listener().accept(false);
  }

  @Override
  public void beforeCommit(boolean readOnly) {
    if (interrupt != null) {
      interrupted = Thread.currentThread();
      var message = "the transaction is rolled back, because its wait for a lock was interrupted";
      throw new LockkeeperException(ErrorCode.WORK_FAILED, Outcome.UNKNOWN, message, interrupt);
    }
    checks.forEach(Runnable::run);
  }

  /**
   * Checks whether a statement has failed. This runs late, to include the program's own
   * beforeCommit callbacks.
   */
  @Override
  public void beforeCompletion() {
    hasFailed = !results.isEmpty() && TransactionObserver.HAS_JDBC && Database.anyHasFailed();
  }

  /**
   * Releases before the application's own afterCommit runs. With JTA the commit may still be
   * pending, so this requires a connection that Spring manages.
   */
  @Override
  public void afterCommit() {
    if (TransactionObserver.HAS_JDBC && !ManagedConnections.all().isEmpty()) end(true);
  }

  @Override
  public void afterCompletion(int status) {
    end(status == STATUS_COMMITTED);
    if (TransactionObserver.HAS_JDBC) UnwatchedTransactions.onEnded(ownResources());
    if (Thread.currentThread().equals(interrupted)) Thread.currentThread().interrupt();
  }

  private void end(boolean isCommitted) {
    hasCommitted = isCommitted;
    try {
      while (!results.isEmpty()) results.remove().listener().accept(isCommitted && !hasFailed);
    } finally {
      while (!releases.isEmpty()) releases.remove().run();
    }
  }
}
