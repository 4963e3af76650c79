package lockkeeper.spring.internal;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.hibernate.Hibernate;
import org.hibernate.LockMode;
import org.hibernate.collection.spi.PersistentCollection;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.engine.spi.Status;
import org.hibernate.persister.entity.EntityPersister;

/** An entity of a persistence context that has a row. Two are equal if they have the same one. */
record Managed(Object entity, EntityEntry entry) {
  static List<Managed> allOf(SessionImplementor session) {
    List<Managed> all = new ArrayList<>();
    for (var each : session.getPersistenceContext().reentrantSafeEntityEntries()) {
      var entry = each.getValue();
      boolean isComplete =
          entry.getStatus() != Status.SAVING && entry.getStatus() != Status.LOADING;
      if (isComplete
          && entry.getStatus() != Status.GONE
          && entry.isExistsInDatabase()
          && Hibernate.isInitialized(each.getKey())) all.add(new Managed(each.getKey(), entry));
    }
    return all;
  }

  /** Returns null if the session does not have the entity. That may be a proxy. */
  static Managed of(SessionImplementor session, Object entity) {
    var target = entity == null ? null : Hibernate.unproxy(entity);
    var entry = target == null ? null : session.getPersistenceContext().getEntry(target);
    return entry == null ? null : new Managed(target, entry);
  }

  EntityPersister persister() {
    return entry.getPersister();
  }

  Object[] values() {
    return persister().getValues(entity);
  }

  /** Hibernate keeps no copy of the values of a read-only entity. */
  Object[] loadedValues() {
    return entry.getLoadedState() != null ? entry.getLoadedState() : values();
  }

  boolean isRemoved() {
    return entry.getStatus() == Status.DELETED;
  }

  /** Nobody else can change a row that this transaction has written or locked. */
  boolean isRowLocked() {
    return entry.getLockMode() == LockMode.WRITE
        || entry.getLockMode() == LockMode.PESSIMISTIC_WRITE;
  }

  /** Returns the positions of the properties. */
  List<Integer> loadedCollections() {
    var values = loadedValues();
    return IntStream.range(0, values.length)
        .filter(k -> values[k] instanceof PersistentCollection<?> each && each.wasInitialized())
        .boxed()
        .toList();
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Managed that && entry.getEntityKey().equals(that.entry.getEntityKey());
  }

  @Override
  public int hashCode() {
    return entry.getEntityKey().hashCode();
  }

  @Override
  public String toString() {
    return entry.getEntityName() + " " + entry.getId();
  }
}
