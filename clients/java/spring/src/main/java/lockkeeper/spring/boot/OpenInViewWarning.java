package lockkeeper.spring.boot;

import java.util.stream.Stream;
import lockkeeper.internal.Reports;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.context.ApplicationContext;
import org.springframework.util.ClassUtils;

/** Looks for the beans of open-in-view, because its property counts only in a web application. */
record OpenInViewWarning(ApplicationContext context) implements SmartInitializingSingleton {
  private static final String PREFIX =
      "org.springframework.orm.jpa.support.OpenEntityManagerInView";

  @Override
  public void afterSingletonsInstantiated() {
    if (Stream.of(PREFIX + "Interceptor", PREFIX + "Filter").noneMatch(this::hasBean)) return;
    Reports.warn(
        "open-in-view is on, so work under a lock may get entities that its request has loaded"
            + " earlier, and overwrite the updates of others; set spring.jpa.open-in-view=false");
  }

  private boolean hasBean(String className) {
    var loader = context.getClassLoader();
    if (!ClassUtils.isPresent(className, loader)) return false;
    var type = ClassUtils.resolveClassName(className, loader);
    return context.getBeanNamesForType(type, false, false).length > 0;
  }
}
