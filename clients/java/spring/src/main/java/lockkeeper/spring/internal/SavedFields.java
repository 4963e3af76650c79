package lockkeeper.spring.internal;

import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Date;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.hibernate.Hibernate;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.SelfDirtinessTracker;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.proxy.HibernateProxy;
import org.hibernate.type.BasicType;
import org.springframework.util.ReflectionUtils;

/**
 * Saves all fields of a session's entities, including transient ones, and can restore them.
 *
 * <p>It includes what an entity owns: its embeddables, its mutable column values, and the contents
 * of its arrays, collections and maps. For any other object it saves only the reference, because
 * the object may be a bean that other threads use.
 */
final class SavedFields {
  /** The entity field through which a saved value is reached. */
  private record Origin(EntityEntry entry, String field) {}

  private record Saved<T>(Origin origin, T value, Supplier<T> read, Consumer<T> write) {
    boolean isChanged() {
      return !Objects.deepEquals(value, read.get());
    }
  }

  private final List<Saved<?>> saved = new ArrayList<>();
  private final List<Class<?>> embeddables = new ArrayList<>();
  private final Set<Object> seen = Collections.newSetFromMap(new IdentityHashMap<>());
  private final Set<Object> columnValues = Collections.newSetFromMap(new IdentityHashMap<>());

  /**
   * The dirty fields of each entity that tracks them itself, saved because restoring a field marks
   * it as dirty.
   */
  private final IdentityHashMap<SelfDirtinessTracker, String[]> dirty = new IdentityHashMap<>();

  SavedFields(SessionImplementor session) {
    for (var each : session.getMetamodel().getEmbeddables()) embeddables.add(each.getJavaType());
    var all = session.getPersistenceContext().reentrantSafeEntityEntries();
    for (var each : all) seen.add(each.getKey());
    for (var each : all) {
      var entity = each.getKey();
      var entry = each.getValue();
      if (!Hibernate.isInitialized(entity)) continue;
      if (entity instanceof SelfDirtinessTracker tracker)
        dirty.put(tracker, tracker.$$_hibernate_getDirtyAttributes().clone());
      var types = entry.getPersister().getPropertyTypes();
      var values = entry.getPersister().getValues(entity);
      for (int k = 0; k < types.length; k++) {
        if (types[k] instanceof BasicType<?> && types[k].isMutable()) columnValues.add(values[k]);
      }
      for (var field : fieldsOf(entity))
        saveField(new Origin(entry, field.getName()), entity, field, false);
    }
  }

  Optional<String> findChange() {
    return saved.stream()
        .filter(Saved::isChanged)
        .map(Saved::origin)
        .map(at -> "%s of %s %s".formatted(at.field, at.entry.getEntityName(), at.entry.getId()))
        .findFirst();
  }

  void restore() {
    saved.forEach(SavedFields::restore);
    dirty.forEach(
        (tracker, fields) -> {
          tracker.$$_hibernate_clearDirtyAttributes();
          for (var field : fields) tracker.$$_hibernate_trackChange(field);
        });
  }

  private static <T> void restore(Saved<T> each) {
    try {
      each.write.accept(each.value);
    } catch (UnsupportedOperationException isView) {
      // An unmodifiable view shows the collection behind it, and needs no restoring.
    }
  }

  private void saveField(Origin origin, Object owner, Field field, boolean isInColumn) {
    Supplier<Object> read = () -> ReflectionUtils.getField(field, owner);
    boolean isFinal = Modifier.isFinal(field.getModifiers());
    if (!isFinal) save(origin, read, old -> ReflectionUtils.setField(field, owner, old));
    saveInside(origin, read.get(), isInColumn);
  }

  @SuppressWarnings({"unchecked", "JavaUtilDate"}) // A container is refilled with its own elements.
  private void saveInside(Origin origin, Object value, boolean isInColumn) {
    if (value == null
        || value instanceof Enum<?>
        || value instanceof HibernateProxy
        || !Hibernate.isInitialized(value)
        || !seen.add(value)) return;
    boolean isData = isInColumn || columnValues.contains(value);
    Object[] elements = {};
    if (value instanceof Collection<?> collection) {
      elements = saveElements(origin, collection::toArray, refill((Collection<Object>) collection));
    } else if (value instanceof Map<?, ?> map) {
      elements = saveElements(origin, () -> keysAndValues(map), refill((Map<Object, Object>) map));
    } else if (value.getClass().isArray()) {
      int length = Array.getLength(value);
      save(origin, () -> copyOf(value), old -> System.arraycopy(old, 0, value, 0, length));
      if (value instanceof Object[] array) elements = array;
    } else if (value instanceof Date date) {
      save(origin, date::getTime, old -> setTime(date, old));
    } else if (isData || embeddables.stream().anyMatch(type -> type.isInstance(value))) {
      for (var field : fieldsOf(value)) saveField(origin, value, field, isData);
    }
    for (var element : elements) saveInside(origin, element, isData);
  }

  /** Restores only on a change, because Hibernate treats any refilled collection as dirty. */
  private Object[] saveElements(Origin origin, Supplier<Object[]> read, Consumer<Object[]> write) {
    return save(
        origin,
        read,
        old -> {
          if (!Arrays.equals(old, read.get())) write.accept(old);
        });
  }

  private <T> T save(Origin origin, Supplier<T> read, Consumer<T> write) {
    var value = read.get();
    saved.add(new Saved<>(origin, value, read, write));
    return value;
  }

  private static Consumer<Object[]> refill(Collection<Object> collection) {
    return old -> {
      collection.clear();
      Collections.addAll(collection, old);
    };
  }

  private static Consumer<Object[]> refill(Map<Object, Object> map) {
    return old -> {
      map.clear();
      for (int k = 0; k < old.length; k += 2) map.put(old[k], old[k + 1]);
    };
  }

  private static Object[] keysAndValues(Map<?, ?> map) {
    List<Object> all = new ArrayList<>();
    map.forEach((key, value) -> Collections.addAll(all, key, value));
    return all.toArray();
  }

  private static Object copyOf(Object array) {
    int length = Array.getLength(array);
    var copy = Array.newInstance(array.getClass().getComponentType(), length);
    System.arraycopy(array, 0, copy, 0, length);
    return copy;
  }

  /**
   * Skips an unchanged time, because setTime would truncate the nanoseconds of a {@code Timestamp}.
   */
  @SuppressWarnings("JavaUtilDate") // Entities may use Date.
  private static void setTime(Date date, long ms) {
    if (date.getTime() != ms) date.setTime(ms);
  }

  private static List<Field> fieldsOf(Object owner) {
    List<Field> fields = new ArrayList<>();
    ReflectionUtils.doWithFields(
        owner.getClass(),
        fields::add,
        field ->
            !Modifier.isStatic(field.getModifiers())
                && !field.getName().startsWith("$$_hibernate_")
                && field.trySetAccessible());
    return fields;
  }
}
