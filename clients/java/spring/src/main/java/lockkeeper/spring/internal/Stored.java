package lockkeeper.spring.internal;

import java.math.BigDecimal;
import java.math.RoundingMode;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoField;
import java.time.temporal.Temporal;
import java.util.Date;
import java.util.Objects;
import lockkeeper.spring.internal.Columns.Part;
import org.hibernate.engine.FetchTiming;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.metamodel.mapping.BasicValuedModelPart;
import org.hibernate.metamodel.mapping.EntityValuedModelPart;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.BasicType;
import org.hibernate.type.SqlTypes;

/** The value of one column in the database, or the key of one reference. */
@SuppressWarnings("ArrayRecordComponent") // Instances are never compared.
record Stored(SessionImplementor session, Rows rows, Part part, Object[] row) {
  /** Returns true if the database has what Hibernate would write for this value. */
  boolean matches(Object value) throws SQLException {
    var stored = row[part.slot()];
    if (target() == null)
      return isSame(value, stored) || isRounded(value, stored) || isRespelled(value, stored);
    boolean hasKey = ((Number) row[part.slot() + 1]).intValue() == 1;
    if (stored == null) return hasKey || value == null;
    return value != null && isSameId(idOf(value), stored);
  }

  /** Compares two values of the property. Entities are compared by id, not with equals. */
  @SuppressWarnings("ReferenceEquality") // A new entity has no id, so identity counts.
  boolean isSame(Object one, Object other) {
    if (one == other || one == null || other == null) return one == other;
    if (target() != null) return isSameId(idOf(one), idOf(other));
    return part.type().isEqual(one, other) || Objects.deepEquals(written(one), written(other));
  }

  /**
   * Returns the stored value. An eager reference is loaded in full, because a Hibernate proxy has
   * empty fields.
   */
  Object value() {
    var stored = row[part.slot()];
    if (stored == null || target() == null) return stored;
    var timing = part.mapping().getMappedFetchOptions().getTiming();
    return session.internalLoad(
        target().getEntityName(), stored, timing == FetchTiming.IMMEDIATE, false);
  }

  private EntityPersister target() {
    return part.mapping() instanceof EntityValuedModelPart reference
        ? reference.getEntityMappingType().getEntityPersister()
        : null;
  }

  private Object idOf(Object entity) {
    return target().getIdentifierMapping().getIdentifier(entity);
  }

  private boolean isSameId(Object one, Object other) {
    return one != null
        && other != null
        && target().getIdentifierType().isEqual(one, other, session.getFactory());
  }

  /**
   * Returns the value as it would be written, because a converted or JSON class may lack equals.
   */
  @SuppressWarnings("unchecked") // The value belongs to this type.
  private Object written(Object value) {
    if (!(part.type() instanceof BasicType<?> type)) return value;
    if (type.getValueConverter() != null) return type.convertToRelationalValue(value);
    int code = type.getJdbcType().getDefaultSqlTypeCode();
    if (code != SqlTypes.JSON && code != SqlTypes.SQLXML) return value;
    return ((BasicType<Object>) type).getJavaTypeDescriptor().toString(value);
  }

  /** True if the values differ only by the database's padding or its normalization of JSON. */
  private boolean isRespelled(Object value, Object stored) throws SQLException {
    if (value == null
        || stored == null
        || !(part.type() instanceof BasicType<?> type)
        || !(written(value) instanceof String text && written(stored) instanceof String kept))
      return false;
    if (type.getJdbcType().getDefaultSqlTypeCode() == SqlTypes.JSON)
      return rows.isSameJson(text, kept);
    return stored instanceof String
        && kept.length() > text.length()
        && kept.equals(text + " ".repeat(kept.length() - text.length()))
        && rows.isPadded(part, row[0], kept);
  }

  /** True if the stored value is this time or amount as rounded by the database. */
  private boolean isRounded(Object value, Object stored) {
    if (value == null || stored == null) return false;
    var exact = written(value);
    var rounded = written(stored);
    if (exact instanceof BigDecimal amount && rounded instanceof BigDecimal kept) {
      var scale = ((BasicValuedModelPart) part.mapping()).getScale();
      return (kept.scale() >= 2 || Objects.equals(scale, kept.scale()))
          && amount.setScale(kept.scale(), RoundingMode.HALF_UP).compareTo(kept) == 0;
    }
    if (!(timeOf(exact) instanceof Temporal time && timeOf(rounded) instanceof Temporal kept)
        || !kept.isSupported(ChronoField.NANO_OF_SECOND)) return false;
    int nanos = kept.get(ChronoField.NANO_OF_SECOND);
    long unitNs = nanos == 0 ? 1_000_000_000 : nanos % 1_000_000 == 0 ? 1_000_000 : 1_000;
    return Duration.between(time, kept).abs().compareTo(Duration.ofNanos(unitNs)) < 0;
  }

  @SuppressWarnings("JavaUtilDate") // Entities may use Date.
  private static Object timeOf(Object value) {
    return value instanceof Date date ? Instant.ofEpochMilli(date.getTime()) : value;
  }
}
