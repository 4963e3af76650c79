package lockkeeper.spring.internal;

import static org.springframework.core.annotation.AnnotationUtils.findAnnotation;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.hibernate.LockMode;
import org.hibernate.annotations.DynamicUpdate;
import org.hibernate.annotations.Immutable;
import org.hibernate.annotations.Subselect;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.metamodel.mapping.AttributeMapping;
import org.hibernate.metamodel.mapping.BasicValuedModelPart;
import org.hibernate.metamodel.mapping.EmbeddableValuedModelPart;
import org.hibernate.metamodel.mapping.ManagedMappingType;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.ComponentType;
import org.hibernate.type.ManyToOneType;
import org.hibernate.type.Type;

/** The columns of one entity class that a refresh updates, and the query that reads them. */
final class Columns {
  /**
   * A column, a reference, or an embeddable with its parts. The slot is its index in a result row.
   */
  record Part(String path, AttributeMapping mapping, Type type, int slot, List<Part> parts) {
    int position() {
      return mapping.getStateArrayPosition();
    }

    boolean isMutable() {
      return type.isMutable()
          && findAnnotation(type.getReturnedClass(), Immutable.class) == null
          && parts.stream().allMatch(Part::isSettable);
    }

    private boolean isSettable() {
      var access = mapping.getPropertyAccess();
      return access.getSetter() != null
          && !(access.getGetter().getMember() instanceof Field field
              && Modifier.isFinal(field.getModifiers()));
    }
  }

  final EntityPersister persister;
  final List<Part> parts;
  private final List<String> selected = new ArrayList<>(List.of("id(e)"));
  private final StringBuilder joins = new StringBuilder();
  private final Set<String> tables = new HashSet<>();
  private final boolean isLeftAlone;
  private final boolean isWrittenWhole;

  Columns(EntityPersister persister) {
    this.persister = persister;
    Class<?> type = persister.getMappedClass();
    parts = partsOf("", persister, persister.getPropertyTypes());
    // Versioned entities are skipped: refreshing would hide the conflict that protects them.
    isLeftAlone =
        parts.isEmpty()
            || persister.isVersioned()
            || !persister.isMutable()
            || findAnnotation(type, Subselect.class) != null;
    isWrittenWhole = tables.size() <= 1 && findAnnotation(type, DynamicUpdate.class) == null;
  }

  /**
   * False if the entity needs no refresh: its class is skipped, or this transaction has written its
   * whole row.
   */
  boolean mayBeOld(EntityEntry entry) {
    return !isLeftAlone && !(isWrittenWhole && entry.getLockMode() == LockMode.WRITE);
  }

  String query() {
    return "select %s from %s e%s where id(e) in (:ids)"
        .formatted(String.join(", ", selected), persister.getEntityName(), joins);
  }

  private List<Part> partsOf(String prefix, ManagedMappingType owner, Type[] types) {
    List<Part> found = new ArrayList<>();
    owner.forEachAttributeMapping(
        mapping -> {
          if (mapping.isVirtual() || !mapping.getAttributeMetadata().isSelectable()) return;
          var type = types[mapping.getStateArrayPosition()];
          var path = prefix + mapping.getAttributeName();
          int slot = selected.size();
          var inner = select(path, mapping, type);
          if (selected.size() > slot) found.add(new Part(path, mapping, type, slot, inner));
        });
    return found;
  }

  /**
   * Adds the attribute to the query, except for collections, formulas, large objects and keys of
   * other tables.
   */
  private List<Part> select(String path, AttributeMapping mapping, Type type) {
    if (mapping instanceof EmbeddableValuedModelPart embedded
        && type instanceof ComponentType component) {
      boolean hasSubclasses =
          component.getPropertyValues(null).length > component.getSubtypes().length;
      if (!hasSubclasses)
        return partsOf(path + ".", embedded.getEmbeddableTypeDescriptor(), component.getSubtypes());
    } else if (type instanceof ManyToOneType reference) {
      // An SQL restriction may hide the referenced row, so also select whether the foreign key is
      // null.
      var alias = "r" + selected.size();
      var target = reference.getAssociatedEntityName();
      joins.append(" left join %s %s on %s = e.%s".formatted(target, alias, alias, path));
      selected.add("id(%s)".formatted(alias));
      selected.add("case when fk(e.%s) is null then 0 else 1 end".formatted(path));
    } else if (mapping instanceof BasicValuedModelPart basic
        && !basic.isFormula()
        && !basic.getJdbcMapping().getJdbcType().isLob()) {
      selected.add("e." + path);
      tables.add(basic.getContainingTableExpression());
    }
    return List.of();
  }
}
