package lockkeeper.spring.internal;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Gatherers;
import lockkeeper.spring.internal.Columns.Part;
import org.hibernate.Session;
import org.hibernate.SessionBuilder;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.EntityKey;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.exception.SQLGrammarException;
import org.hibernate.metamodel.mapping.AttributeMapping;
import org.hibernate.metamodel.mapping.JdbcMapping;

/**
 * Reads entity columns in batches through a second session on the same connection. That session
 * sees what the transaction sees, flushes nothing, and can fail without forcing a rollback.
 */
final class Rows implements AutoCloseable {
  private static final int BATCH_SIZE = 500;

  private final SessionImplementor original;
  private final Connection connection;
  private final Session reader;
  private final Set<AttributeMapping> padded = new HashSet<>();

  /** True inside a PostgreSQL transaction, where a statement that may fail needs a savepoint. */
  private final boolean isInPostgres;

  Rows(SessionImplementor original, Connection connection) throws SQLException {
    this.original = original;
    this.connection = connection;
    isInPostgres = !connection.getAutoCommit() && Database.isPostgres(connection);
    SessionBuilder ofSameTenant = ((Session) original).sessionWithOptions();
    reader = ofSameTenant.connection(connection).autoJoinTransactions(false).openSession();
  }

  Map<EntityEntry, Object[]> read(Columns columns, List<EntityEntry> entries) throws SQLException {
    Map<EntityEntry, Object[]> rows = new LinkedHashMap<>();
    execute("savepoint lockkeeper_refresh");
    try {
      for (var batch : entries.stream().gather(Gatherers.windowFixed(BATCH_SIZE)).toList())
        read(columns, batch, rows);
    } catch (SQLGrammarException hasNoTable) {
      // Skip entities without a table, which only native queries produce.
      execute("rollback to savepoint lockkeeper_refresh");
    }
    execute("release savepoint lockkeeper_refresh");
    return rows;
  }

  private void read(Columns columns, List<EntityEntry> batch, Map<EntityEntry, Object[]> rows) {
    Map<EntityKey, Object[]> found = new HashMap<>();
    var query = reader.createSelectionQuery(columns.query(), Object[].class);
    query.setParameterList("ids", batch.stream().map(EntityEntry::getId).toList());
    for (var row : query.getResultList())
      found.put(original.generateEntityKey(row[0], columns.persister), row);
    for (var entry : batch) rows.compute(entry, (_, _) -> found.remove(entry.getEntityKey()));
    if (found.isEmpty()) return;
    // The database returned an id in another spelling, such as another case, so read the unmatched
    // entities one by one.
    for (var entry : batch) {
      if (batch.size() == 1) rows.put(entry, found.values().iterator().next());
      else if (!rows.containsKey(entry)) read(columns, List.of(entry), rows);
    }
  }

  /** Returns true if the database treats the trailing spaces of this text as padding. */
  boolean isPadded(Part part, Object id, String stored) {
    if (padded.contains(part.mapping())) return true;
    var entity = part.mapping().findContainingEntityMapping().getEntityName();
    var text = "select length(e.%s) from %s e where id(e) = :id".formatted(part.path(), entity);
    var length =
        reader.createSelectionQuery(text, Integer.class).setParameter("id", id).uniqueResult();
    return length != null
        && length < stored.codePointCount(0, stored.length())
        && padded.add(part.mapping());
  }

  boolean isSameJson(String one, String other) throws SQLException {
    if (!Database.isPostgres(connection)) return false;
    boolean isSame = false;
    execute("savepoint lockkeeper_refresh");
    try (var statement =
        connection.prepareStatement("select where ?::jsonb::text = ?::jsonb::text")) {
      statement.setString(1, one);
      statement.setString(2, other);
      isSame = statement.executeQuery().next();
    } catch (SQLException isNoDocument) {
      execute("rollback to savepoint lockkeeper_refresh");
    }
    execute("release savepoint lockkeeper_refresh");
    return isSame;
  }

  /** Returns true if this transaction has written the row. Always false outside PostgreSQL. */
  @SuppressWarnings("unchecked") // Each value has the type of its mapping.
  boolean isWrittenHere(EntityEntry entry) throws SQLException {
    if (!isInPostgres) return false;
    List<String> queries = new ArrayList<>();
    entry
        .getPersister()
        .visitConstraintOrderedTables(
            (table, keys) -> {
              List<String> equal = new ArrayList<>();
              keys.get().accept((_, key) -> equal.add(key.getSelectionExpression() + " = ?"));
              queries.add(ownRowOf(table, String.join(" and ", equal)));
            });
    List<Map.Entry<Object, JdbcMapping>> id = new ArrayList<>();
    entry
        .getPersister()
        .getIdentifierMapping()
        .forEachJdbcValue(
            entry.getId(), (_, value, type) -> id.add(Map.entry(value, type)), original);
    try (var statement = connection.prepareStatement(String.join(" union all ", queries))) {
      for (int k = 0; k < queries.size() * id.size(); k++) {
        var key = id.get(k % id.size());
        key.getValue().getJdbcValueBinder().bind(statement, key.getKey(), k + 1, original);
      }
      return statement.executeQuery().next();
    }
  }

  /**
   * Builds a query for the row if its writer is still in progress. Only this transaction's own such
   * rows are visible.
   */
  private static String ownRowOf(String table, String key) {
    return """
        select from %s, txid_current_if_assigned() as lockkeeper_own,
          lateral (select (xmin::text::bigint - lockkeeper_own) & 4294967295) as own(lockkeeper_gap)
        where %s and case when lockkeeper_gap < 2147483648
          then txid_status(lockkeeper_own + lockkeeper_gap) = 'in progress' end\
        """
        .formatted(table, key);
  }

  private void execute(String sql) throws SQLException {
    if (isInPostgres) Database.execute(connection, sql);
  }

  @Override
  public void close() {
    reader.close();
  }
}
