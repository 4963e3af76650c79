package lockkeeper.spring.internal;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.hibernate.FlushMode;
import org.hibernate.event.spi.EventSource;

/** Refreshes those entities of one session whose rows have changed. It is used once. */
final class Refresh {
  private final EventSource session;
  private final boolean isNeverFlushed;
  private final List<Managed> all;
  private final Set<Managed> outdated = new HashSet<>();
  private final List<Managed> deleted = new ArrayList<>();
  private boolean needsFlush;

  /**
   * The application saves the entities of a session that is never flushed through other sessions.
   */
  Refresh(EventSource session, boolean isNeverFlushed) {
    this.session = session;
    this.isNeverFlushed = isNeverFlushed;
    all = Managed.allOf(session);
  }

  /** Returns the conflict that prevents the refresh, if there is one. */
  Optional<String> ofAll() {
    return of(all);
  }

  void ofSaved() {
    var _ = of(all.stream().filter(this::isDirty).toList());
  }

  private Optional<String> of(List<Managed> entities) {
    // A new version would hide the conflict that protects such an entity.
    var candidates =
        entities.stream()
            .filter(each -> !each.persister().isVersioned())
            .filter(each -> !each.isRowLocked() || !each.loadedCollections().isEmpty())
            .toList();
    if (candidates.isEmpty()) return Optional.empty();
    var conflict =
        session.doReturningWork(
            connection -> {
              try (var rows = new StoredEntities(session, connection)) {
                return compare(candidates, rows).or(() -> checkCascades(rows));
              }
            });
    if (conflict.isPresent()) return conflict;
    if (needsFlush) session.flush();
    // Each entity is compared by itself. A cascade in memory would fail at one that is deleted.
    for (var each : outdated)
      session.refresh(
          each.entry().getEntityName(), each.entity(), reached -> isSame(reached, each.entity()));
    return detachDeleted();
  }

  private Optional<String> compare(List<Managed> candidates, StoredEntities rows) {
    for (var entry : rows.compare(candidates).entrySet()) {
      var entity = entry.getKey();
      var changes = entry.getValue();
      if (!changes.isOutdated || (changes.isDeleted && entity.isRemoved())) continue;
      if (isNeverFlushed ? changes.hasUnsavedChange : changes.isDirty) {
        if (changes.mayOverwrite || !mayFlush())
          return Optional.of("both this thread and another transaction have changed " + entity);
        // This transaction itself may have changed the formula or the inverse collection.
        needsFlush = true;
      }
      if (changes.isDeleted) deleted.add(entity);
      else outdated.add(entity);
    }
    return Optional.empty();
  }

  /** Returns true if any query could flush too. */
  private boolean mayFlush() {
    return !isNeverFlushed
        && session.isTransactionInProgress()
        && session.getHibernateFlushMode() == FlushMode.AUTO;
  }

  /** The query of a refresh also overwrites the entities to which it cascades. */
  private Optional<String> checkCascades(StoredEntities rows) {
    if (outdated.isEmpty()) return Optional.empty();
    var atRisk =
        all.stream()
            .filter(
                each ->
                    !outdated.contains(each) && (each.persister().isVersioned() || isDirty(each)))
            .toList();
    if (atRisk.isEmpty()) return Optional.empty();
    var cascade = rows.cascadeOf(outdated);
    for (var entry : rows.compare(atRisk.stream().filter(cascade::contains).toList()).entrySet()) {
      if (entry.getValue().isDirty || entry.getValue().isOutdated)
        return Optional.of(
            "a refresh would cascade to "
                + entry.getKey()
                + ", which has an unsaved change or an old version");
    }
    return Optional.empty();
  }

  /** One that a versioned entity still has stays, because a flush would take it for a new one. */
  private Optional<String> detachDeleted() {
    if (deleted.isEmpty()) return Optional.empty();
    Set<Managed> referenced = new HashSet<>();
    for (var each : all) {
      if (each.persister().isVersioned()) referenced.addAll(Associations.loadedBy(session, each));
    }
    var dirty =
        Managed.allOf(session).stream().filter(each -> !each.isRemoved() && isDirty(each)).toList();
    for (var each : deleted) {
      if (!referenced.contains(each)) session.detach(each.entity());
    }
    return dirty.stream()
        .filter(each -> !deleted.contains(each) && !session.contains(each.entity()))
        .findFirst()
        .map(
            each ->
                "another transaction has deleted the owner of "
                    + each
                    + ", which this thread has changed");
  }

  private boolean isDirty(Managed entity) {
    return Changes.ofApplication(session, entity).isDirty;
  }

  @SuppressWarnings("ReferenceEquality") // The equals of an entity is the application's.
  private static boolean isSame(Object one, Object other) {
    return one == other;
  }
}
