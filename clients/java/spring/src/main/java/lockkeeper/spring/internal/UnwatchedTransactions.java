package lockkeeper.spring.internal;

import java.lang.invoke.VarHandle;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import lockkeeper.internal.HoldObserver;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.ResourceHolderSupport;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Represents outer transactions whose manager {@link WatchedManagers} does not know. No callback
 * can be added to them during an inner transaction, so a thread polls their resources until they
 * end.
 */
final class UnwatchedTransactions implements HoldObserver.Transaction {
  private static final long POLL_NS = 10_000_000;
  private static final ThreadLocal<List<UnwatchedTransactions>> OF_THREAD = new ThreadLocal<>();
  private static final Set<ResourceHolderSupport> ENDED =
      Collections.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));

  private final List<ResourceHolderSupport> resources;
  private final Queue<Runnable> releases = new ArrayDeque<>();

  private UnwatchedTransactions(List<ResourceHolderSupport> resources) {
    this.resources = resources;
  }

  /**
   * Returns the unwatched outer transactions, which show as bound resources beyond the current
   * transaction's. First releases the locks of those that have ended.
   */
  static List<UnwatchedTransactions> among(List<ResourceHolderSupport> bound) {
    var known = OF_THREAD.get();
    if (known != null) known.removeIf(UnwatchedTransactions::releaseIfEnded);
    if (known == null || known.isEmpty()) OF_THREAD.remove();
    int ofCurrent = TransactionSynchronizationManager.isActualTransactionActive() ? 1 : 0;
    if (bound.size() <= ofCurrent) return List.of();
    var ofDatabases = ofDatabases(bound);
    if (ofDatabases.size() <= ofCurrent) return List.of();
    if (OF_THREAD.get() == null) OF_THREAD.set(new ArrayList<>());
    for (var each : OF_THREAD.get()) {
      if (each.resources.containsAll(ofDatabases)) return List.of(each);
    }
    OF_THREAD.get().add(new UnwatchedTransactions(ofDatabases));
    return List.of(OF_THREAD.get().getLast());
  }

  /**
   * Remembers an ended transaction's connection, which still looks active to callbacks that take
   * locks. Does nothing if several resources are bound, because the right one is unknown.
   */
  static void onEnded(List<ResourceHolderSupport> bound) {
    var own = ofDatabases(bound);
    if (own.size() == 1 && own.getFirst() instanceof ConnectionHolder) ENDED.add(own.getFirst());
  }

  private static List<ResourceHolderSupport> ofDatabases(List<ResourceHolderSupport> bound) {
    return bound.stream().filter(each -> isOfManager(each) && !ENDED.contains(each)).toList();
  }

  /** True if the resource belongs to a manager's transaction, and was not just bound by a query. */
  private static boolean isOfManager(ResourceHolderSupport resource) {
    if (TransactionObserver.HAS_JDBC && resource instanceof ConnectionHolder holder)
      return ManagedConnections.all().contains(holder);
    return TransactionObserver.HAS_HIBERNATE
        && resource instanceof EntityManagerHolder context
        && Entities.hasOwnTransaction(context);
  }

  /** Ignores {@code check}, because nothing calls this class before the commit. */
  @Override
  public synchronized void keep(Runnable check, Runnable release) {
    if (releases.isEmpty()) Thread.ofVirtual().name("lockkeeper-transaction").start(this::watch);
    releases.add(release);
  }

  @Override
  public boolean tellsOutcome() {
    return false;
  }

  @Override
  public void onOutcome(Consumer<Boolean> listener) {
    keep(() -> {}, () -> listener.accept(false));
  }

  private void watch() {
    while (!releaseIfEnded()) LockSupport.parkNanos(POLL_NS);
  }

  private synchronized boolean releaseIfEnded() {
    // The transaction's thread clears the flags that are read below, and they are not volatile.
    VarHandle.acquireFence();
    if (resources.stream().anyMatch(ResourceHolderSupport::isSynchronizedWithTransaction))
      return false;
    while (!releases.isEmpty()) releases.remove().run();
    return true;
  }
}
