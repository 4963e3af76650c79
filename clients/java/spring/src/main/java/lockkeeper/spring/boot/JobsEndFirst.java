package lockkeeper.spring.boot;

import java.util.List;
import java.util.stream.Stream;
import lockkeeper.spring.KeeperLockProvider;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.event.ContextClosedEvent;

/**
 * Waits for running jobs before Spring destroys any bean, such as their connection pool. The
 * timeout starts with the shutdown, so Spring's own wait for a scheduler counts towards it.
 */
final class JobsEndFirst implements SmartLifecycle, ApplicationListener<ContextClosedEvent> {
  /** The phase that stops right after Spring's executors and schedulers. */
  private static final int PHASE = Integer.MAX_VALUE / 2 - 1;

  private final ConfigurableApplicationContext context;
  private volatile boolean isRunning;

  /**
   * The providers to close. Empty until the context closes, because a mere stop may be followed by
   * a restart.
   */
  private volatile List<KeeperLockProvider> closing = List.of();

  JobsEndFirst(ConfigurableApplicationContext context) {
    this.context = context;
  }

  @Override
  public void onApplicationEvent(ContextClosedEvent event) {
    if (!event.getApplicationContext().equals(context)) return;
    var beans = context.getBeanFactory();
    closing =
        Stream.of(beans.getSingletonNames())
            .map(beans::getSingleton)
            .filter(KeeperLockProvider.class::isInstance)
            .map(KeeperLockProvider.class::cast)
            .toList();
    closing.forEach(KeeperLockProvider::startShutdownTimeout);
  }

  @Override
  public void start() {
    isRunning = true;
  }

  @Override
  public void stop() {
    closing.forEach(KeeperLockProvider::close);
    isRunning = false;
  }

  @Override
  public boolean isRunning() {
    return isRunning;
  }

  @Override
  public int getPhase() {
    return PHASE;
  }
}
