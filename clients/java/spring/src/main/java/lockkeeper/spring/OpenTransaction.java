package lockkeeper.spring;

import java.util.ArrayList;
import java.util.List;
import lockkeeper.Held;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** A Spring transaction in which locks of a registry are used. It can keep them to its end. */
final class OpenTransaction implements TransactionSynchronization {
  private record Kept(Held held, Runnable unlock) {}

  final boolean isReadOnly = TransactionSynchronizationManager.isCurrentTransactionReadOnly();
  private final List<Kept> kept = new ArrayList<>();
  private boolean hasCommitted;

  /** Returns the transaction of this thread, or null if it has none or that has committed. */
  static OpenTransaction watch() {
    if (!TransactionSynchronizationManager.isActualTransactionActive()
        || !TransactionSynchronizationManager.isSynchronizationActive()) return null;
    for (var each : TransactionSynchronizationManager.getSynchronizations()) {
      if (each instanceof OpenTransaction known) return known.hasCommitted ? null : known;
    }
    var transaction = new OpenTransaction();
    TransactionSynchronizationManager.registerSynchronization(transaction);
    return transaction;
  }

  void keep(Held held, Runnable unlock) {
    kept.add(new Kept(held, unlock));
  }

  /** This comes first, because an application may rightly unlock in its own afterCommit. */
  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public void beforeCommit(boolean readOnly) {
    for (var each : kept) each.held().assertHeld();
  }

  @Override
  public void afterCommit() {
    hasCommitted = true;
  }

  @Override
  public void afterCompletion(int status) {
    for (var each : kept) each.unlock().run();
  }
}
