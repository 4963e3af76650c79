package lockkeeper;

/**
 * Ends the loop of a {@link Schedule} between two runs. It interrupts the loop only while the loop
 * waits for a run, so no job or listener sees the interrupt.
 */
final class StopRequest {
  @FunctionalInterface
  interface Wait<T> {
    T get() throws InterruptedException;
  }

  private boolean isMade;
  private Thread waiter;

  @SuppressWarnings("Interruption") // The library owns the thread.
  synchronized void make() {
    if (!isMade && waiter != null) waiter.interrupt();
    isMade = true;
  }

  synchronized boolean isMade() {
    return isMade;
  }

  /** Runs a wait that a stop request interrupts. That interrupt is cleared before returning. */
  <T> T interrupting(Wait<T> wait) throws InterruptedException {
    synchronized (this) {
      if (isMade) throw new InterruptedException();
      waiter = Thread.currentThread();
    }
    try {
      return wait.get();
    } finally {
      synchronized (this) {
        waiter = null;
        if (isMade) {
          var _ = Thread.interrupted();
        }
      }
    }
  }
}
