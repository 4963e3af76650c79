package lockkeeper.spring.internal;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import lockkeeper.spring.internal.Columns.Part;
import org.hibernate.Hibernate;
import org.hibernate.bytecode.enhance.spi.LazyPropertyInitializer;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.engine.spi.Status;
import org.hibernate.event.spi.EventSource;
import org.hibernate.event.spi.EventType;
import org.hibernate.event.spi.PostLoadEvent;
import org.hibernate.event.spi.PostLoadEventListener;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.ComponentType;
import org.hibernate.type.UserComponentType;

/**
 * Updates one session's entities in place with newer column values. It merges three values per
 * column: as loaded, as now in memory, and as stored. An instance is used once.
 */
final class Refresh {
  record Conflict(String reason, RuntimeException cause) {}

  private final SessionImplementor session;
  private final boolean isNeverFlushed;
  private final Map<EntityPersister, Columns> columns = new LinkedHashMap<>();
  private final Map<EntityPersister, List<EntityEntry>> entries = new LinkedHashMap<>();
  private final IdentityHashMap<EntityEntry, Object> entities = new IdentityHashMap<>();

  /**
   * Embeddables with several owners. They are copied, not changed in place, which would affect
   * every owner.
   */
  private final Set<Object> shared = Collections.newSetFromMap(new IdentityHashMap<>());

  /** A column of the current entity that changed both in memory and in the database, or null. */
  private String conflict;

  private boolean hasNewValue;

  private final List<EntityEntry> changed = new ArrayList<>();

  private final List<Runnable> undoSteps = new ArrayList<>();

  private Rows rows;

  /** {@code isNeverFlushed} means that the program saves these entities through other sessions. */
  Refresh(SessionImplementor session, boolean isNeverFlushed, boolean isOnlyOfChanged) {
    this.session = session;
    this.isNeverFlushed = isNeverFlushed;
    Set<Object> seen = Collections.newSetFromMap(new IdentityHashMap<>());
    for (var each : session.getPersistenceContext().reentrantSafeEntityEntries()) {
      var entity = each.getKey();
      var entry = each.getValue();
      // The status check also skips read-only entities, for which Hibernate keeps no loaded values.
      if (entry.getStatus() != Status.MANAGED
          || !entry.isExistsInDatabase()
          || !Hibernate.isInitialized(entity)) continue;
      var persister = entry.getPersister();
      var mapped = columns.computeIfAbsent(persister, Columns::new);
      var values = persister.getValues(entity);
      findShared(mapped.parts, values, seen);
      if (!mapped.mayBeOld(entry)) continue;
      if (isOnlyOfChanged
          && persister.findDirty(values, entry.getLoadedState(), entity, session) == null) continue;
      entities.put(entry, entity);
      entries.computeIfAbsent(persister, _ -> new ArrayList<>()).add(entry);
    }
  }

  Optional<Conflict> run() {
    if (entries.isEmpty()) return Optional.empty();
    // If the query begins a transaction, roll it back below, or later reads would see its old
    // snapshot.
    boolean beginsTransaction =
        !session.isTransactionInProgress() && session.doReturningWork(Database::wouldBegin);
    try {
      var reason = "both this thread and another transaction have changed ";
      var ofColumn = mergeAll().map(column -> new Conflict(reason + column, null));
      var ofPostLoad = repeatPostLoad();
      return ofColumn.or(() -> ofPostLoad);
    } catch (RuntimeException error) {
      undo();
      throw error;
    } finally {
      if (beginsTransaction) session.doWork(Connection::rollback);
    }
  }

  /**
   * Calls {@code @PostLoad} again, to detect derived fields that the refresh has made stale. Any
   * change that it makes is reverted and reported as a conflict, because a second call may be
   * unsafe, as when it decodes a field.
   */
  private Optional<Conflict> repeatPostLoad() {
    if (changed.isEmpty()) return Optional.empty();
    var fields = new SavedFields(session);
    Optional<Conflict> found;
    try {
      changed.forEach(this::callPostLoad);
      found = fields.findChange().map(name -> ofPostLoad("changes " + name, null));
    } catch (RuntimeException error) {
      found = Optional.of(ofPostLoad("fails with " + error.getClass().getName(), error));
    }
    if (found.isPresent()) {
      fields.restore();
      undo();
    }
    return found;
  }

  private static Conflict ofPostLoad(String effect, RuntimeException cause) {
    // The message does not blame another holder, because a trigger or the program's SQL may have
    // written the row.
    var reason = "a row is newer than its entity, and a new call of @PostLoad ";
    return new Conflict(reason + effect, cause);
  }

  private void undo() {
    undoSteps.reversed().forEach(Runnable::run);
  }

  private void callPostLoad(EntityEntry entry) {
    var event = new PostLoadEvent((EventSource) session);
    event.setEntity(entities.get(entry)).setId(entry.getId()).setPersister(entry.getPersister());
    session
        .getFactory()
        .getEventEngine()
        .getListenerRegistry()
        .getEventListenerGroup(EventType.POST_LOAD)
        .fireEventOnEachListener(event, PostLoadEventListener::onPostLoad);
  }

  private Optional<String> mergeAll() {
    return session.doReturningWork(
        connection -> {
          String found = null;
          try (var opened = new Rows(session, connection)) {
            rows = opened;
            for (var group : entries.entrySet()) {
              var mapped = columns.get(group.getKey());
              for (var row : rows.read(mapped, group.getValue()).entrySet()) {
                var entry = row.getKey();
                merge(mapped, entry, row.getValue());
                if (conflict != null && found == null && !rows.isWrittenHere(entry))
                  found = "%s of %s %s".formatted(conflict, entry.getEntityName(), entry.getId());
              }
            }
          }
          return Optional.ofNullable(found);
        });
  }

  private void findShared(List<Part> parts, Object[] values, Set<Object> seen) {
    for (var part : parts) {
      var value = values[part.position()];
      if (!(part.type() instanceof ComponentType type) || value == null || isLazy(value)) continue;
      if (!seen.add(value)) shared.add(value);
      findShared(part.parts(), type.getPropertyValues(value), seen);
    }
  }

  private void merge(Columns mapped, EntityEntry entry, Object[] row) throws SQLException {
    conflict = null;
    hasNewValue = false;
    var entity = entities.get(entry);
    var current = entry.getPersister().getValues(entity);
    var before = current.clone();
    var loaded = entry.getLoadedState();
    var loadedBefore = loaded.clone();
    int firstStep = undoSteps.size();
    undoSteps.add(() -> System.arraycopy(loadedBefore, 0, loaded, 0, loaded.length));
    set(entity, merge(mapped.parts, loaded, current, row), before, current);
    if (hasNewValue) changed.add(entry);
    else undoSteps.subList(firstStep, undoSteps.size()).clear();
  }

  /**
   * Updates {@code loaded} and {@code current}, and returns the parts that were newer in the row.
   */
  private List<Part> merge(List<Part> parts, Object[] loaded, Object[] current, Object[] row)
      throws SQLException {
    List<Part> newer = new ArrayList<>();
    for (var part : parts) {
      if (isLazy(loaded[part.position()]) || isLazy(current[part.position()])) continue;
      if (part.type() instanceof ComponentType type
          ? mergeEmbeddable(part, type, loaded, current, row)
          : mergeColumn(part, loaded, current, row)) newer.add(part);
    }
    return newer;
  }

  private boolean mergeColumn(Part part, Object[] loaded, Object[] current, Object[] row)
      throws SQLException {
    int k = part.position();
    var stored = new Stored(session, rows, part, row);
    if (stored.matches(loaded[k])) return false;
    if (stored.isSame(loaded[k], current[k])) {
      current[k] = stored.value();
      hasNewValue = true;
    } else if (!isNeverFlushed || !stored.matches(current[k])) {
      if (part.mapping().getAttributeMetadata().isUpdatable()) conflict = part.path();
      return false;
    }
    loaded[k] = part.type().deepCopy(current[k], session.getFactory());
    return true;
  }

  private boolean mergeEmbeddable(
      Part part, ComponentType type, Object[] loaded, Object[] current, Object[] row)
      throws SQLException {
    int k = part.position();
    var loadedParts = type.getPropertyValues(loaded[k]);
    var currentParts = type.getPropertyValues(current[k]);
    var before = currentParts.clone();
    var wasRemoved = current[k] == null && !areNull(loadedParts);
    var newer = merge(part.parts(), loadedParts, currentParts, row);
    if (newer.isEmpty()) return false;
    if (wasRemoved && !areNull(currentParts)) {
      conflict = part.path();
      return false;
    }
    loaded[k] = copy(part, loaded[k], loadedParts);
    if (current[k] == null
        || areNull(currentParts)
        || !part.isMutable()
        || shared.contains(current[k])) current[k] = copy(part, current[k], currentParts);
    else set(current[k], newer, before, currentParts);
    return true;
  }

  /**
   * Returns an embeddable with these values. If all are null, returns null, as Hibernate would load
   * it.
   */
  private Object copy(Part part, Object original, Object[] values) {
    if (areNull(values)) return null;
    var type = (ComponentType) part.type();
    if (!type.isMutable() || type instanceof UserComponentType)
      return type.replacePropertyValues(original, values, session);
    if (original == null || !part.isMutable())
      return type.deepCopy(values.clone(), session.getFactory());
    // Copy the original, so that the copy keeps its reference to the parent.
    var copy = type.deepCopy(original, session.getFactory());
    type.setPropertyValues(copy, values);
    return copy;
  }

  @SuppressWarnings("ReferenceEquality") // An embeddable changed in place is the same object.
  private void set(Object owner, List<Part> parts, Object[] before, Object[] after) {
    for (var part : parts) {
      int k = part.position();
      if (after[k] == before[k]) continue;
      part.mapping().setValue(owner, after[k]);
      undoSteps.add(() -> part.mapping().setValue(owner, before[k]));
    }
  }

  private static boolean areNull(Object[] values) {
    return Arrays.stream(values).allMatch(Objects::isNull);
  }

  private static boolean isLazy(Object value) {
    return LazyPropertyInitializer.UNFETCHED_PROPERTY.equals(value);
  }
}
