package lockkeeper.spring.internal;

import jakarta.persistence.EntityManagerFactory;
import java.sql.Blob;
import java.sql.Clob;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.time.temporal.Temporal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.persister.collection.CollectionPersister;
import org.hibernate.type.BasicType;
import org.hibernate.type.CollectionType;
import org.hibernate.type.ComponentType;
import org.hibernate.type.SqlTypes;
import org.hibernate.type.Type;

/** Turns the properties of entities into objects that are equal if they are stored alike. */
record Values(SessionFactoryImplementor factory) {
  Object of(Type type, Object value) {
    if (type instanceof ComponentType component) {
      var types = component.getSubtypes();
      List<Object> parts = new ArrayList<>();
      for (int k = 0; k < types.length; k++) parts.add(of(types[k], part(component, value, k)));
      return parts;
    }
    if (value == null) return null;
    if (type.isAssociationType()) {
      var id = ((EntityManagerFactory) factory).getPersistenceUnitUtil().getIdentifier(value);
      return id == null ? System.identityHashCode(value) + " is new" : id;
    }
    boolean isPlain =
        value instanceof String
            || value instanceof Long
            || value instanceof Integer
            || value instanceof UUID
            || value instanceof Enum<?>;
    return isPlain ? value : new Basic(type, value);
  }

  CollectionPersister persisterOf(CollectionType type) {
    return factory.getMappingMetamodel().getCollectionDescriptor(type.getRole());
  }

  /** The snapshot of a set is a map of its elements. */
  Object ofCollection(CollectionType type, Object container) {
    var persister = persisterOf(type);
    var elementType = type.getElementType(factory);
    Map<Object, Integer> counts = new HashMap<>();
    if (persister.hasIndex() && container instanceof Map<?, ?> map) {
      @SuppressWarnings({"deprecation", "removal"}) // Its successor does not give a Type.
      var keyType = persister.getIndexType();
      map.forEach(
          (key, element) ->
              counts.put(Arrays.asList(of(keyType, key), of(elementType, element)), 1));
      return counts;
    }
    int position = 0;
    for (var element : Associations.elementsOf(container))
      counts.merge(
          Arrays.asList(persister.hasIndex() ? position++ : 0, of(elementType, element)),
          1,
          Integer::sum);
    return counts;
  }

  /** Hibernate stores a missing embeddable like one whose parts are all null. */
  static Object part(ComponentType type, Object value, int position) {
    return value == null ? null : type.getPropertyValue(value, position);
  }

  private record Basic(Type type, Object value) {
    @Override
    public boolean equals(Object other) {
      if (!(other instanceof Basic that)) return false;
      // A large object is a stream, which can be read only once.
      if (value instanceof Blob || value instanceof Clob || type.isEqual(value, that.value))
        return true;
      // The database rounds the times that the application has saved.
      if (value instanceof Temporal time && time.isSupported(ChronoUnit.NANOS))
        return Duration.between(time, (Temporal) that.value).abs().compareTo(Duration.ofMillis(1))
            < 0;
      return type instanceof BasicType<?> basic
          && Objects.deepEquals(stored(basic, value), stored(basic, that.value));
    }

    @Override
    public int hashCode() {
      return 0;
    }

    /** The class of a converted value or a JSON document may have no equals. */
    private static <T> Object stored(BasicType<T> type, Object value) {
      try {
        if (type.getValueConverter() != null) return type.convertToRelationalValue(value);
      } catch (NoSuchMethodError beforeHibernate62) {
        return value;
      }
      int code = type.getJdbcType().getDefaultSqlTypeCode();
      if (code != SqlTypes.JSON && code != SqlTypes.SQLXML) return value;
      @SuppressWarnings("unchecked") // It is a value of this type.
      var document = (T) value;
      return type.getJavaTypeDescriptor().toString(document);
    }
  }
}
