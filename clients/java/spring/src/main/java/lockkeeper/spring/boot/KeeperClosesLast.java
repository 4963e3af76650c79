package lockkeeper.spring.boot;

import java.util.List;
import java.util.concurrent.Executor;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.util.StringUtils;

/**
 * Makes executors and schedulers depend on the keeper, so that Spring ends their tasks before
 * closing it.
 */
final class KeeperClosesLast implements BeanFactoryPostProcessor {
  @Override
  public void postProcessBeanFactory(ConfigurableListableBeanFactory beans) {
    // Skip a keeper that the application defines, which may itself depend on an executor.
    if (!beans.containsBeanDefinition(LockkeeperAutoConfiguration.KEEPER)) return;
    var last =
        beans.containsBeanDefinition(LockkeeperAutoConfiguration.PROVIDER)
            ? LockkeeperAutoConfiguration.PROVIDER
            : LockkeeperAutoConfiguration.KEEPER;
    for (var type : List.of(Executor.class, TaskScheduler.class)) {
      for (var name : beans.getBeanNamesForType(type, false, false)) {
        if (!beans.containsBeanDefinition(name)) continue;
        var definition = beans.getBeanDefinition(name);
        definition.setDependsOn(StringUtils.addStringToArray(definition.getDependsOn(), last));
      }
    }
  }
}
