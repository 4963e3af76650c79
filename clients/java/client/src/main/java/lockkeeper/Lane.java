package lockkeeper;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Executor;

/** Runs tasks in order, in a thread that exists only while tasks are pending. */
final class Lane implements Executor {
  private final Threads threads;
  private final String job;
  private final Queue<Runnable> tasks = new ArrayDeque<>();
  private Thread thread;

  Lane(Threads threads, String job) {
    this.threads = threads;
    this.job = job;
  }

  @Override
  public synchronized void execute(Runnable task) {
    tasks.add(task);
    resume();
  }

  /**
   * Starts the thread if tasks are pending. Returns false if the JVM cannot; the renewer then
   * retries.
   */
  synchronized boolean resume() {
    if (tasks.isEmpty() || (thread != null && thread.isAlive())) return true;
    try {
      thread = threads.start(job, this::drain);
      return true;
    } catch (OutOfMemoryError full) {
      return false;
    }
  }

  private void drain() {
    for (var task = next(); task != null; task = next()) {
      try {
        task.run();
      } catch (RuntimeException | Error ignored) {
        // Only logging can fail here, and there is nowhere to report that.
      }
    }
  }

  private synchronized Runnable next() {
    if (tasks.isEmpty()) thread = null;
    return tasks.poll();
  }
}
