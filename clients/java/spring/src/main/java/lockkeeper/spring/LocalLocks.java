package lockkeeper.spring;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import lockkeeper.Held;

/**
 * Keeps a local lock for each name in use, so that a process's threads exclude each other even
 * after the cluster's lock is lost.
 */
final class LocalLocks {
  static final class Local {
    final ReentrantLock lock = new ReentrantLock();

    /** Only the thread that holds the local lock uses this field. */
    Held held;

    private int users;
  }

  private final Map<String, Local> byName = new HashMap<>();

  synchronized Local join(String name) {
    var local = byName.computeIfAbsent(name, _ -> new Local());
    local.users++;
    return local;
  }

  synchronized void leave(String name) {
    if (--byName.get(name).users == 0) byName.remove(name);
  }

  synchronized Local owned(String name) {
    var local = byName.get(name);
    if (local == null || !local.lock.isHeldByCurrentThread())
      throw new IllegalMonitorStateException("this thread has not locked " + name);
    return local;
  }
}
