package lockkeeper;

import java.util.ArrayDeque;
import java.util.Queue;

/** The listeners of one event of a handle. The session's monitor guards them. */
final class Listeners {
  private final Threads threads;

  /** Most handles have no listener, so this is null until the first one. */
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

  /** If this runs out of memory, the next call starts the listeners that are left. */
  void fire() {
    hasHappened = true;
    while (waiting != null && !waiting.isEmpty()) {
      threads.startListener(waiting.peek());
      waiting.remove();
    }
  }
}
