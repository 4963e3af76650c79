package stack;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;
import lockkeeper.ErrorCode;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import lockkeeper.spring.KeeperLockProvider;
import lockkeeper.spring.boot.LockkeeperAutoConfiguration;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.support.LockException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.context.LifecycleProcessor;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.support.DefaultLifecycleProcessor;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.integration.support.locks.LockRegistry;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

@Timeout(240)
class AutoConfigurationTest {
  private static final Duration HOUR = Duration.ofHours(1);

  /** The variables replace those of this process. */
  private static AnnotationConfigApplicationContext start(
      Map<String, Object> more, Consumer<AnnotationConfigApplicationContext> ownBeans) {
    Map<String, Object> variables = new HashMap<>(more);
    variables.putIfAbsent("LOCKKEEPER_ENABLED", "true");
    variables.putIfAbsent("LOCKKEEPER_ADDRESSES", System.getenv("LOCKKEEPER_ADDRESSES"));
    variables.putIfAbsent("LOCKKEEPER_CONNECT_TIMEOUT", "1m");
    variables.putIfAbsent("LOCKKEEPER_TTL", "1m");
    var context = new AnnotationConfigApplicationContext();
    context
        .getEnvironment()
        .getPropertySources()
        .replace(
            "systemEnvironment",
            new SystemEnvironmentPropertySource("systemEnvironment", variables));
    ConfigurationPropertySources.attach(context.getEnvironment());
    ownBeans.accept(context);
    context.register(LockkeeperAutoConfiguration.class);
    context.refresh();
    return context;
  }

  private static AnnotationConfigApplicationContext start(Map<String, Object> variables) {
    return start(variables, context -> {});
  }

  /** Spring Boot 3 and 4 have different types for this. */
  private static String health(AnnotationConfigApplicationContext context) throws Exception {
    var indicator = context.getBean("lockkeeperHealthIndicator");
    return indicator.getClass().getInterfaces()[0].getMethod("health").invoke(indicator).toString();
  }

  private static LockConfiguration job(String name) {
    return new LockConfiguration(Instant.now(), name, HOUR, Duration.ZERO);
  }

  /** The result is the time in nanoseconds. Spring destroys the newest bean first. */
  private static CompletableFuture<Long> destructionOfFirstBean(
      AnnotationConfigApplicationContext context) {
    var destroyed = new CompletableFuture<Long>();
    context
        .getDefaultListableBeanFactory()
        .registerDisposableBean("pool", () -> destroyed.complete(System.nanoTime()));
    return destroyed;
  }

  @Test
  void doesNothingUnlessItIsEnabledAndYieldsToTheApplication() throws Exception {
    try (var context = start(Map.of("LOCKKEEPER_ENABLED", ""))) {
      assertEquals(Map.of(), context.getBeansOfType(Keeper.class));
    }
    var own = Keeper.settings().lazy(true).connect();
    try (var context = start(Map.of(), beans -> beans.registerBean(Keeper.class, () -> own))) {
      assertSame(own, context.getBean(Keeper.class));
    }
  }

  @Test
  void readsTheVariablesAsTheClientDoes() throws Exception {
    var addresses = "[\"" + System.getenv("LOCKKEEPER_ADDRESSES") + "\"]";
    Map<String, Object> ofAJob =
        Map.of("LOCKKEEPER_TOKEN", "17", "LOCKKEEPER_TLS", "", "LOCKKEEPER_ADDRESSES", addresses);
    try (var context = start(ofAJob)) {
      var lock = context.getBean(LockRegistry.class).obtain("of a job");
      assertTrue(lock.tryLock());
      lock.unlock();
      assertTrue(health(context).startsWith("UP"));
    }
    try (var context = start(Map.of("LOCKKEEPER_AUTH_TOKEN", "wrong"))) {
      var keeper = context.getBean(Keeper.class);
      assertEquals(
          ErrorCode.UNAUTHENTICATED,
          assertThrows(LockkeeperException.class, () -> keeper.lock("a")).code());
    }
  }

  @Test
  void startsWithoutAClusterAndIsNotDown() throws Exception {
    try (var silent = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        var context = start(Map.of("LOCKKEEPER_ADDRESSES", "localhost:" + silent.getLocalPort()))) {
      assertTrue(health(context).startsWith("UNKNOWN"));
    }
  }

  @Test
  void hasMetadataForItsProperties() throws Exception {
    var jar = LockkeeperAutoConfiguration.class.getProtectionDomain().getCodeSource().getLocation();
    var file = URI.create("jar:" + jar + "!/META-INF/spring-configuration-metadata.json");
    try (var json = file.toURL().openStream()) {
      var text = new String(json.readAllBytes(), UTF_8);
      assertTrue(text.contains("lockkeeper.guard.idle-timeout") && text.contains("may be idle"));
    }
  }

  @Test
  void waitsAtShutdownForAJobOfAnyThreadAndLeavesItsLockFree() throws Exception {
    var context = start(Map.of());
    var provider = context.getBean(KeeperLockProvider.class);
    context.stop();
    context.start();
    var run = provider.lock(job("export")).orElseThrow();
    var poolClosed = destructionOfFirstBean(context);
    var closing = CompletableFuture.runAsync(context::close);
    assertThrows(
        LockException.class,
        () -> {
          while (true) provider.lock(job("export")).ifPresent(lock -> lock.unlock());
        });
    assertFalse(closing.isDone());
    assertFalse(poolClosed.isDone());
    assertTrue(provider.held("export").isHeld());
    run.unlock();
    closing.join();
    assertTrue(Application.bean(Keeper.class).tryLock("export").isPresent());
  }

  @Test
  void countsTheWaitForASchedulerTowardsTheTimeoutAndLetsAnInterruptedJobUnlock() throws Exception {
    var timeout = Duration.ofSeconds(3);
    var lifecycle = new DefaultLifecycleProcessor();
    lifecycle.setTimeoutPerShutdownPhase(timeout.toMillis());
    var scheduler = new ThreadPoolTaskScheduler();
    var context =
        start(
            Map.of("LOCKKEEPER_SHEDLOCK_SHUTDOWNTIMEOUT", timeout.toString()),
            beans -> {
              beans.registerBean("lifecycleProcessor", LifecycleProcessor.class, () -> lifecycle);
              beans.registerBean(ThreadPoolTaskScheduler.class, () -> scheduler);
            });
    var run = context.getBean(LockProvider.class).lock(job("endless")).orElseThrow();
    var begun = new CountDownLatch(1);
    scheduler.execute(
        () -> {
          begun.countDown();
          assertThrows(InterruptedException.class, () -> Thread.sleep(HOUR.toMillis()));
          run.unlock();
        });
    begun.await();
    var poolClosed = destructionOfFirstBean(context);
    long startNs = System.nanoTime();
    context.close();
    assertTrue(poolClosed.join() - startNs < 2 * timeout.toNanos());
    assertTrue(Application.bean(Keeper.class).tryLock("endless").isPresent());
  }

  @Test
  void closesTheKeeperAfterASchedulerThatWasDeclaredFirst() throws Exception {
    var scheduler = new ThreadPoolTaskScheduler();
    scheduler.setWaitForTasksToCompleteOnShutdown(true);
    scheduler.setAwaitTerminationSeconds(120);
    var context =
        start(
            Map.of(), beans -> beans.registerBean(ThreadPoolTaskScheduler.class, () -> scheduler));
    var keeper = context.getBean(Keeper.class);
    var begun = new CountDownLatch(1);
    var task =
        scheduler.submit(
            () ->
                keeper.withLock(
                    "import",
                    lock -> {
                      begun.countDown();
                      while (!scheduler.getScheduledExecutor().isShutdown()) Thread.sleep(5);
                      return lock.isHeld();
                    }));
    begun.await();
    context.close();
    assertTrue(task.get());
  }

  @Test
  void raisesAShortLockAtLeastForOnlyIfItHasAMinimum() {
    try (var context = start(Map.of("LOCKKEEPER_SHEDLOCK_MINLOCKATLEASTFOR", "30m"))) {
      var provider = context.getBean(LockProvider.class);
      provider.lock(job("raised")).orElseThrow().unlock();
      assertFalse(provider.lock(job("raised")).isPresent());
    }
    try (var context = start(Map.of())) {
      for (int k = 0; k < 2; k++)
        context.getBean(LockProvider.class).lock(job("short")).orElseThrow().unlock();
    }
  }
}
