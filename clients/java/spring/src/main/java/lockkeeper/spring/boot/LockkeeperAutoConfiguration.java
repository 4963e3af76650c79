package lockkeeper.spring.boot;

import javax.sql.DataSource;
import lockkeeper.Keeper;
import lockkeeper.internal.Variables;
import lockkeeper.jdbc.PostgresGuard;
import lockkeeper.spring.KeeperLockProvider;
import lockkeeper.spring.KeeperLockRegistry;
import lockkeeper.spring.TransactionFence;
import lockkeeper.spring.internal.WatchedManagers;
import net.javacrumbs.shedlock.core.LockProvider;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.sql.init.dependency.DependsOnDatabaseInitialization;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;
import org.springframework.integration.support.locks.LockRegistry;

/**
 * Creates Lockkeeper's beans in Spring Boot 3 and 4 if {@code lockkeeper.enabled} is true. An
 * application's own bean takes precedence.
 */
@AutoConfiguration(
    afterName = {
      "org.springframework.boot.autoconfigure.jdbc.DataSourceAutoConfiguration",
      "org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration"
    })
@ConditionalOnProperty(name = "lockkeeper.enabled", havingValue = "true")
@EnableConfigurationProperties(LockkeeperProperties.class)
public final class LockkeeperAutoConfiguration {
  static final String KEEPER = "lockkeeperKeeper";
  static final String PROVIDER = "lockkeeperLockProvider";
  private static final String HEALTH = "lockkeeperHealthIndicator";
  private static final String HEALTH_ENABLED = "management.health.lockkeeper.enabled";
  private static final String OF_INTEGRATION_7 =
      "org.springframework.integration.support.locks.DistributedLock";

  LockkeeperAutoConfiguration() {}

  @Bean
  static KeeperClosesLast lockkeeperClosesLast() {
    return new KeeperClosesLast();
  }

  @Bean
  @ConditionalOnClass(
      name = {
        "org.springframework.transaction.TransactionExecutionListener",
        "org.springframework.jdbc.datasource.ConnectionHolder"
      })
  static BeanPostProcessor lockkeeperWatchedManagers() {
    return new WatchedManagers();
  }

  @Bean(KEEPER)
  @ConditionalOnMissingBean
  Keeper keeper(LockkeeperProperties properties) throws InterruptedException {
    var settings =
        Keeper.settings()
            .withoutCredentials()
            .ttl(properties.ttl())
            .connectTimeout(properties.connectTimeout())
            .lazy(properties.lazy());
    Variables.valueOf(String.join(",", properties.addresses())).ifPresent(settings::addresses);
    Variables.valueOf(properties.label()).ifPresent(settings::label);
    Variables.valueOf(properties.tls()).map(Variables::path).ifPresent(settings::tls);
    Variables.valueOf(properties.authToken()).ifPresent(token -> settings.token(() -> token));
    Variables.valueOf(properties.authTokenFile())
        .map(Variables::path)
        .ifPresent(settings::tokenFile);
    return settings.connect();
  }

  /** These beans are lazy, so that a database gets no table unless the application uses them. */
  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.jdbc.datasource.ConnectionHolder")
  static class Fencing {
    @Bean
    @Lazy
    @ConditionalOnMissingBean
    @ConditionalOnSingleCandidate(DataSource.class)
    @DependsOnDatabaseInitialization
    PostgresGuard lockkeeperGuard(DataSource pool, LockkeeperProperties properties) {
      var guard = new PostgresGuard(pool, properties.guard().idleTimeout());
      if (properties.guard().install()) guard.install();
      return guard;
    }

    @Bean
    @Lazy
    @ConditionalOnMissingBean
    @ConditionalOnBean(PostgresGuard.class)
    TransactionFence lockkeeperFence(PostgresGuard guard) {
      return new TransactionFence(guard);
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "net.javacrumbs.shedlock.core.LockProvider")
  static class Jobs {
    @Bean
    JobsEndFirst lockkeeperJobsEndFirst(ConfigurableApplicationContext context) {
      return new JobsEndFirst(context);
    }

    @Bean(PROVIDER)
    @ConditionalOnMissingBean(LockProvider.class)
    KeeperLockProvider provider(Keeper keeper, LockkeeperProperties properties) {
      return new KeeperLockProvider(keeper, properties.shedlock().prefix())
          .withMinLockAtLeastFor(properties.shedlock().minLockAtLeastFor())
          .withShutdownTimeout(properties.shedlock().shutdownTimeout());
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = OF_INTEGRATION_7)
  static class Registry {
    @Bean
    @ConditionalOnMissingBean(LockRegistry.class)
    KeeperLockRegistry lockkeeperLockRegistry(Keeper keeper, LockkeeperProperties properties) {
      return new KeeperLockRegistry(keeper, properties.registry().prefix());
    }
  }

  /** Uses the raw interface, because in Boot 3 LockRegistry has no type parameter. */
  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.integration.support.locks.LockRegistry")
  @ConditionalOnMissingClass(OF_INTEGRATION_7)
  static class RegistryOfBoot3 {
    @Bean
    @ConditionalOnMissingBean
    @SuppressWarnings({"rawtypes", "UnnecessaryMethodReference"})
    LockRegistry lockkeeperLockRegistry(Keeper keeper, LockkeeperProperties properties) {
      return new KeeperLockRegistry(keeper, properties.registry().prefix())::obtain;
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.boot.health.contributor.HealthIndicator")
  @ConditionalOnProperty(name = HEALTH_ENABLED, matchIfMissing = true)
  static class Indicator {
    @Bean(HEALTH)
    @ConditionalOnMissingBean(name = HEALTH)
    HealthIndicator indicator(Keeper keeper) {
      return () -> {
        var health = KeeperHealth.of(keeper);
        return Health.status(health.status()).withDetails(health.details()).build();
      };
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.boot.actuate.health.HealthIndicator")
  @ConditionalOnProperty(name = HEALTH_ENABLED, matchIfMissing = true)
  static class IndicatorOfBoot3 {
    @Bean(HEALTH)
    @ConditionalOnMissingBean(name = HEALTH)
    org.springframework.boot.actuate.health.HealthIndicator indicator(Keeper keeper) {
      return () -> {
        var health = KeeperHealth.of(keeper);
        return org.springframework.boot.actuate.health.Health.status(health.status())
            .withDetails(health.details())
            .build();
      };
    }
  }
}
