package lockkeeper;

/**
 * Ends the loop of a {@link Schedule} between two runs. It interrupts the loop only while that
 * waits for a run, so neither a job nor a listener notices it.
 */
final class StopRequest {
  @FunctionalInterface
  interface Wait<T> {
    T get() throws InterruptedException;
  }

  private boolean isMade;
  private Thread waiter;

  @SuppressWarnings("Interruption") // The thread is our own.
  synchronized void make() {
    if (!isMade && waiter != null) waiter.interrupt();
    isMade = true;
  }

  synchronized boolean isMade() {
    return isMade;
  }

  /** Waits until the request is made. Its interrupt does not outlast this call. */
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
