package lockkeeper;

import java.util.List;
import java.util.function.Consumer;
import lockkeeper.internal.HoldObserver.Transaction;

/** The result of {@link Once} while the transactions that have the rows of its work are open. */
final class PendingResult {
  final String fingerprint;
  final String text;
  private final Consumer<Boolean> onDecided;
  private int open;

  /** The listener learns once whether all the rows were committed. */
  PendingResult(String fingerprint, String text, Consumer<Boolean> onDecided) {
    this.fingerprint = fingerprint;
    this.text = text;
    this.onDecided = onDecided;
  }

  void await(List<Transaction> transactions) {
    open = transactions.size();
    for (var each : transactions) each.onOutcome(this::onOutcome);
  }

  /** A transaction of JTA may end in another thread. */
  private synchronized void onOutcome(boolean isCommitted) {
    if (open == 0) return;
    open = isCommitted ? open - 1 : 0;
    if (open == 0) onDecided.accept(isCommitted);
  }
}
