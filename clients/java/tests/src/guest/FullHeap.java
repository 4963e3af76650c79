package guest;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;

/** Leads, fills its heap for longer than the TTL, and exits with 0 if it has failed closed. */
final class FullHeap {
  @SuppressWarnings("UnusedVariable") // It only keeps the heap full.
  private static volatile Object ballast;

  private FullHeap() {}

  public static void main(String[] arguments) throws Exception {
    var name = KeeperTest.newName();
    var keeper = KeeperTest.settings().ttl(Duration.ofSeconds(3)).connect();
    var leads = new CountDownLatch(1);
    var stopped = new CountDownLatch(2);
    var leading =
        new Thread(
            new FutureTask<>(
                () -> {
                  keeper
                      .election(name)
                      .lead(
                          "",
                          leadership -> {
                            leadership.onLost(error -> stopped.countDown());
                            leads.countDown();
                            try {
                              Thread.sleep(Long.MAX_VALUE);
                            } finally {
                              stopped.countDown();
                            }
                          });
                  return null;
                }));
    leading.setDaemon(true);
    leading.start();
    leads.await();
    fillUntil(System.nanoTime() + 4_000_000_000L);
    ballast = null;
    if (!stopped.await(1, TimeUnit.MINUTES))
      throw new AssertionError("the term or the listener has not learnt of the loss");
    keeper.lock(KeeperTest.newName()).close();
    keeper.close();
  }

  private static void fillUntil(long endNs) {
    for (int size = 1 << 16; size > 1 || System.nanoTime() < endNs; ) {
      try {
        var next = new Object[size];
        next[0] = ballast;
        ballast = next;
      } catch (OutOfMemoryError full) {
        size = Math.max(1, size / 16);
      }
    }
  }
}
