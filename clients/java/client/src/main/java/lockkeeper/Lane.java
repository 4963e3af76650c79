package lockkeeper;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Executor;

/** Runs tasks one after the other, in a thread that exists only while there are some. */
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

  /** Returns false if tasks wait, and the JVM has no room for a thread. The renewer asks again. */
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
        // Only a report can fail, as with a broken logger, and there is nobody else to tell.
      }
    }
  }

  private synchronized Runnable next() {
    if (tasks.isEmpty()) thread = null;
    return tasks.poll();
  }
}
