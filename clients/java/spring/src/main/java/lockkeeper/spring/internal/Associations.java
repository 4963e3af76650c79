package lockkeeper.spring.internal;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.hibernate.Hibernate;
import org.hibernate.engine.spi.CascadingActions;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.type.CollectionType;
import org.hibernate.type.ComponentType;
import org.hibernate.type.Type;

/** Finds the entities to which one entity refers. */
final class Associations {
  private final SessionImplementor session;
  private final boolean mayLoad;
  private final List<Managed> found = new ArrayList<>();

  private Associations(SessionImplementor session, boolean mayLoad) {
    this.session = session;
    this.mayLoad = mayLoad;
  }

  static List<Managed> loadedBy(SessionImplementor session, Managed entity) {
    var associations = new Associations(session, false);
    var types = entity.persister().getPropertyTypes();
    var values = entity.values();
    for (int k = 0; k < types.length; k++) associations.add(types[k], values[k]);
    return associations.found;
  }

  /** Loads those that are lazy. */
  static List<Managed> refreshedWith(SessionImplementor session, Managed entity) {
    var associations = new Associations(session, true);
    var types = entity.persister().getPropertyTypes();
    var styles = entity.persister().getPropertyCascadeStyles();
    var values = entity.values();
    for (int k = 0; k < types.length; k++) {
      if (styles[k].doCascade(CascadingActions.REFRESH)) associations.add(types[k], values[k]);
    }
    return associations.found;
  }

  /** Returns the elements of a collection, the values of a map, or none for null. */
  static Collection<?> elementsOf(Object container) {
    if (container instanceof Map<?, ?> map) return map.values();
    if (container instanceof Object[] array) return Arrays.asList(array);
    return container instanceof Collection<?> collection ? collection : List.of();
  }

  private void add(Type type, Object value) {
    if (value == null || Changes.isUnfetched(value) || !(mayLoad || Hibernate.isInitialized(value)))
      return;
    if (type instanceof ComponentType component) {
      var types = component.getSubtypes();
      for (int k = 0; k < types.length; k++) add(types[k], component.getPropertyValue(value, k));
    } else if (type instanceof CollectionType collection) {
      var elementType = collection.getElementType(session.getFactory());
      for (var element : elementsOf(value)) add(elementType, element);
    } else if (type.isAssociationType()) {
      var entity = Managed.of(session, value);
      if (entity != null) found.add(entity);
    }
  }
}
