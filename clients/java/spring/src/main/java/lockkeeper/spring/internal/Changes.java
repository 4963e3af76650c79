package lockkeeper.spring.internal;

import java.util.Objects;
import org.hibernate.bytecode.enhance.spi.LazyPropertyInitializer;
import org.hibernate.collection.spi.PersistentCollection;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.type.CollectionType;
import org.hibernate.type.ComponentType;
import org.hibernate.type.Type;

/** Compares three states of an entity: as it was loaded, as it is now, and as it is stored. */
final class Changes {
  /** The database has changed since the entity was loaded. */
  boolean isOutdated;

  boolean isDeleted;

  /** The application has changed the entity since then. */
  boolean isDirty;

  /** The database does not have all of those changes. */
  boolean hasUnsavedChange;

  /** An update of the entity would overwrite a change of the database. */
  boolean mayOverwrite;

  /** No update writes the property that is being compared, such as a formula. */
  private boolean isDerived;

  private final Values values;
  private final boolean comparesRow;
  private final boolean comparesCollections;

  private Changes(SessionImplementor session, Managed entity, Managed copy) {
    values = new Values(session.getFactory());
    comparesCollections = copy != null;
    comparesRow = copy != null && !entity.isRowLocked();
    isDirty = entity.isRemoved();
    hasUnsavedChange = isDirty;
    var types = entity.persister().getPropertyTypes();
    var loaded = entity.loadedValues();
    var current = entity.values();
    // A listener may change an entity after it is loaded, and so it does with the copy.
    var stored =
        copy == null
            ? loaded
            : entity.entry().getLoadedState() == null ? copy.values() : copy.loadedValues();
    var names = entity.persister().getPropertyNames();
    for (int k = 0; k < types.length; k++) {
      isDerived =
          types[k] instanceof CollectionType collection
              ? values.persisterOf(collection).isInverse()
              : !entity.persister().getPropertyUpdateability()[k];
      if (!isSynthetic(names[k], types[k])) add(types[k], loaded[k], current[k], stored[k]);
    }
  }

  /** The copy is null if the row is gone. */
  static Changes between(SessionImplementor session, Managed entity, Managed copy) {
    var changes = new Changes(session, entity, copy);
    changes.isDeleted = copy == null;
    changes.isOutdated |= changes.isDeleted;
    changes.mayOverwrite |= changes.isDeleted || entity.isRemoved();
    return changes;
  }

  static Changes ofApplication(SessionImplementor session, Managed entity) {
    return new Changes(session, entity, null);
  }

  static boolean isUnfetched(Object value) {
    return LazyPropertyInitializer.UNFETCHED_PROPERTY.equals(value);
  }

  /** Hibernate adds such properties for an id class, and for the foreign key of a collection. */
  private static boolean isSynthetic(String name, Type type) {
    return (type instanceof ComponentType component && component.isEmbedded())
        || (name.startsWith("_") && name.endsWith("Backref"));
  }

  private void add(Type type, Object loaded, Object current, Object stored) {
    if (isUnfetched(loaded) || isUnfetched(current)) return;
    if (isUnfetched(stored)) stored = loaded;
    if (type instanceof ComponentType component) {
      var types = component.getSubtypes();
      for (int k = 0; k < types.length; k++)
        add(
            types[k],
            Values.part(component, loaded, k),
            Values.part(component, current, k),
            Values.part(component, stored, k));
    } else if (type instanceof CollectionType collection) {
      addCollection(collection, loaded, current, stored);
    } else {
      var before = values.of(type, loaded);
      note(before, values.of(type, current), comparesRow ? values.of(type, stored) : before);
    }
  }

  @SuppressWarnings("ReferenceEquality") // The equals of a lazy collection would load it.
  private void addCollection(CollectionType type, Object loaded, Object current, Object stored) {
    var old = loaded instanceof PersistentCollection<?> each ? each : null;
    if (old != null && !old.wasInitialized()) {
      note(false, current != loaded || old.hasQueuedOperations(), false);
      return;
    }
    var snapshot = old == null ? null : old.getStoredSnapshot();
    var before = values.ofCollection(type, snapshot == null ? loaded : snapshot);
    note(
        before,
        values.ofCollection(type, current),
        comparesCollections ? values.ofCollection(type, stored) : before);
  }

  private void note(Object loaded, Object current, Object stored) {
    boolean differs = !Objects.equals(loaded, stored);
    isOutdated |= differs;
    mayOverwrite |= differs && !isDerived;
    if (Objects.equals(loaded, current)) return;
    mayOverwrite |= differs;
    isDirty = true;
    hasUnsavedChange |= !Objects.equals(current, stored);
  }
}
