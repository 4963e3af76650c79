package lockkeeper;

import java.util.ArrayDeque;
import java.util.Queue;

/** The listeners of one event of a handle. Guarded by the session's monitor. */
final class Listeners {
  private final Threads threads;

  private Queue<Runnable> waiting;

  private boolean hasHappened;

  Listeners(Threads threads) {
    this.threads = threads;
  }

  void add(Runnable listener) {
    if (waiting == null) waiting = new ArrayDeque<>(2);
    waiting.add(listener);
    if (hasHappened) fire();
  }

  /** Starts the listeners. If memory runs out, the next call starts the remaining ones. */
  void fire() {
    hasHappened = true;
    while (waiting != null && !waiting.isEmpty()) {
      threads.startListener(waiting.peek());
      waiting.remove();
    }
  }
}
