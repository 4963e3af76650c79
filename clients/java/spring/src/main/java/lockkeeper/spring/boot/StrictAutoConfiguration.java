package lockkeeper.spring.boot;

import lockkeeper.Keeper;
import lockkeeper.spring.internal.StrictTransactions;
import lockkeeper.spring.internal.TransactionObserver;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.core.type.AnnotatedTypeMetadata;

/** Applies {@code lockkeeper.strict}, also in an application that declares its own beans. */
@AutoConfiguration
@Conditional(StrictAutoConfiguration.IsStrict.class)
final class StrictAutoConfiguration {
  /** A value that is not a boolean fails the start, instead of counting as false. */
  static final class IsStrict implements Condition {
    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      return Binder.get(context.getEnvironment())
          .bind("lockkeeper.strict", Boolean.class)
          .orElse(false);
    }
  }

  StrictAutoConfiguration() {}

  @Bean
  static BeanPostProcessor lockkeeperStrictKeepers() {
    return new BeanPostProcessor() {
      @Override
      public Object postProcessAfterInitialization(Object bean, String name) {
        if (bean instanceof Keeper keeper) TransactionObserver.makeStrict(keeper);
        return bean;
      }
    };
  }

  @Bean
  @ConditionalOnClass(name = "org.springframework.transaction.TransactionExecutionListener")
  static BeanPostProcessor lockkeeperStrictTransactions() {
    return new StrictTransactions();
  }
}
