package lockkeeper;

import java.util.List;
import java.util.function.Consumer;
import lockkeeper.internal.HoldObserver.Transaction;

/** A result of {@link Once} that waits for the work's transactions to commit. */
final class PendingResult {
  final String fingerprint;
  final String text;
  private final Consumer<Boolean> onDecided;
  private int open;

  /** {@code onDecided} is called once, with true if all the transactions committed. */
  PendingResult(String fingerprint, String text, Consumer<Boolean> onDecided) {
    this.fingerprint = fingerprint;
    this.text = text;
    this.onDecided = onDecided;
  }

  void await(List<Transaction> transactions) {
    open = transactions.size();
    for (var each : transactions) each.onOutcome(this::onOutcome);
  }

  /** Synchronized, because a JTA transaction may end in another thread. */
  private synchronized void onOutcome(boolean isCommitted) {
    if (open == 0) return;
    open = isCommitted ? open - 1 : 0;
    if (open == 0) onDecided.accept(isCommitted);
  }
}
