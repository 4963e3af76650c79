package lockkeeper.spring.internal;

import java.sql.Connection;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BiConsumer;
import org.hibernate.CacheMode;
import org.hibernate.FlushMode;
import org.hibernate.Session;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.internal.FilterImpl;

/**
 * Loads copies of the entities of a session, in batches. It has a second session on the same
 * connection, so it sees the rows as that transaction does, and changes nothing in it.
 */
final class StoredEntities implements AutoCloseable {
  private static final int BATCH_SIZE = 500;

  /** A batch also loads the collections of its other entities, so they all have the same ones. */
  private record Batch(String entityName, List<Integer> loadedCollections) {}

  private final SessionImplementor original;
  private final Session reader;

  StoredEntities(SessionImplementor original, Connection connection) {
    this.original = original;
    reader =
        ((Session) original)
            .getSessionFactory()
            .withOptions()
            .connection(connection)
            .autoJoinTransactions(false)
            .openSession();
    reader.setHibernateFlushMode(FlushMode.MANUAL);
    reader.setCacheMode(CacheMode.IGNORE);
    copyFilters();
    try {
      reader.setFetchBatchSize(BATCH_SIZE);
    } catch (NoSuchMethodError beforeHibernate63) {
      // Each collection then takes a query.
    }
  }

  /** Without these, a filtered collection would look as if it had changed. */
  private void copyFilters() {
    var influencers = original.getLoadQueryInfluencers();
    for (var name : influencers.getEnabledFilterNames()) {
      var filter = reader.enableFilter(name);
      ((FilterImpl) influencers.getEnabledFilter(name))
          .getParameters()
          .forEach(
              (parameter, value) -> {
                if (value instanceof Collection<?> list) filter.setParameterList(parameter, list);
                else if (value instanceof Object[] array) filter.setParameterList(parameter, array);
                else filter.setParameter(parameter, value);
              });
    }
  }

  Map<Managed, Changes> compare(Collection<Managed> entities) {
    Map<Managed, Changes> changes = new LinkedHashMap<>();
    load(entities, (entity, copy) -> changes.put(entity, Changes.between(original, entity, copy)));
    return changes;
  }

  /** Returns the entities to which a refresh of these would cascade. */
  Set<Managed> cascadeOf(Collection<Managed> entities) {
    Set<Managed> reached = new HashSet<>();
    load(
        entities,
        (entity, copy) -> {
          var open = new ArrayDeque<Managed>();
          if (copy != null) open.add(copy);
          while (!open.isEmpty()) {
            for (var next :
                Associations.refreshedWith((SessionImplementor) reader, open.remove())) {
              if (reached.add(next)) open.add(next);
            }
          }
        });
    return reached;
  }

  /** The copy is null if the row is gone. It can load more only during the call. */
  @SuppressWarnings("removal") // Hibernate 6 has no other call for this.
  private void load(Collection<Managed> entities, BiConsumer<Managed, Managed> use) {
    Map<Batch, List<Managed>> batches = new LinkedHashMap<>();
    for (var each : entities) {
      var batch = new Batch(each.persister().getEntityName(), each.loadedCollections());
      batches.computeIfAbsent(batch, _ -> new ArrayList<>()).add(each);
    }
    batches.forEach(
        (batch, members) -> {
          var ids =
              members.stream().map(each -> Objects.requireNonNull(each.entry().getId())).toList();
          var copies =
              reader
                  .byMultipleIds(batch.entityName())
                  .with(CacheMode.IGNORE)
                  .withBatchSize(BATCH_SIZE)
                  .multiLoad(ids);
          for (int k = 0; k < members.size(); k++)
            use.accept(members.get(k), Managed.of((SessionImplementor) reader, copies.get(k)));
          reader.clear();
        });
  }

  @Override
  public void close() {
    reader.close();
  }
}
