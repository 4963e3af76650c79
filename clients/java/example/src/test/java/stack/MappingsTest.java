package stack;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertSame;
import static stack.Application.bean;
import static stack.Steps.in;
import static stack.Steps.inOtherThread;

import jakarta.persistence.Access;
import jakarta.persistence.AccessType;
import jakarta.persistence.Column;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.EmbeddedId;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EnumType;
import jakarta.persistence.Enumerated;
import jakarta.persistence.FetchType;
import jakarta.persistence.Id;
import jakarta.persistence.Inheritance;
import jakarta.persistence.InheritanceType;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.JoinTable;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.MappedSuperclass;
import jakarta.persistence.MapsId;
import jakarta.persistence.OneToMany;
import jakarta.persistence.OneToOne;
import jakarta.persistence.OrderColumn;
import jakarta.persistence.SecondaryTable;
import java.io.Serializable;
import java.time.DayOfWeek;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import javax.sql.DataSource;
import lockkeeper.Keeper;
import org.hibernate.SessionFactory;
import org.hibernate.annotations.JdbcTypeCode;
import org.hibernate.annotations.JoinFormula;
import org.hibernate.annotations.NotFound;
import org.hibernate.annotations.NotFoundAction;
import org.hibernate.annotations.Parent;
import org.hibernate.annotations.SoftDelete;
import org.hibernate.type.SqlTypes;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import stack.Requests.Step;

/** Refreshes entities with rarer mappings, whose tables Hibernate creates. */
@Timeout(240)
class MappingsTest {
  @MappedSuperclass
  abstract static class Row {
    @Id long id = 1;
    int number;
  }

  @Entity(name = "Animal")
  @Inheritance(strategy = InheritanceType.TABLE_PER_CLASS)
  static class Animal extends Row {}

  @Entity(name = "Dog")
  static class Dog extends Animal {
    @ManyToOne Animal friend;
  }

  @Entity(name = "Vehicle")
  static class Vehicle extends Row {
    @OneToOne(mappedBy = "vehicle")
    Garage garage;
  }

  @Entity(name = "Truck")
  @SecondaryTable(name = "cargo")
  static class Truck extends Vehicle {
    @Column(table = "cargo")
    Integer tons;
  }

  @Entity(name = "Tool")
  @SoftDelete
  static class Tool extends Row {}

  @Entity(name = "Garage")
  static class Garage extends Row {
    @OneToOne
    @JoinTable(name = "parking")
    Vehicle vehicle;

    @OneToMany
    @JoinColumn(name = "garage", nullable = false)
    @OrderColumn
    List<Bay> bays = new ArrayList<>();

    @ManyToOne
    @NotFound(action = NotFoundAction.IGNORE)
    Tool tool;

    @ManyToOne
    @JoinFormula("number")
    @NotFound(action = NotFoundAction.IGNORE)
    Animal guard;

    @ManyToOne(fetch = FetchType.LAZY)
    Lease lease;

    @Embedded Door door = new Door();
    @Embedded Size size = new Size(1);

    @Embedded
    @JdbcTypeCode(SqlTypes.JSON)
    Paint paint = new Paint();

    @Enumerated(EnumType.STRING)
    DayOfWeek closed;

    int[] codes = {1};
  }

  /** The database pads its id with spaces. */
  @Entity(name = "Sign")
  static class Sign {
    @Id
    @Column(columnDefinition = "char(4)")
    @JdbcTypeCode(SqlTypes.CHAR)
    String id = "a";

    int number;
  }

  /** The database spells its country and its document in its own way. */
  @Entity(name = "Letter")
  static class Letter extends Row {
    @Column(columnDefinition = "char(4)")
    String country = "de";

    @JdbcTypeCode(SqlTypes.JSON)
    String document = "{\"b\":1,\"a\":2}";

    String text = "Dear";
  }

  @Entity(name = "Bay")
  static class Bay extends Row {}

  @Entity(name = "Lease")
  static class Lease {
    @EmbeddedId Term term = new Term(1, 1);

    @MapsId("animal")
    @ManyToOne
    Animal animal;

    int number;
  }

  @Embeddable
  record Term(long animal, int month) implements Serializable {}

  @Embeddable
  @Access(AccessType.FIELD)
  static class Door {
    int width;
    @ManyToOne Animal keeper;
    @Parent Garage garage;

    public Garage getGarage() {
      return garage;
    }

    public void setGarage(Garage garage) {
      this.garage = garage;
    }
  }

  @Embeddable
  static class Size {
    final int area;

    Size() {
      this(0);
    }

    Size(int area) {
      this.area = area;
    }
  }

  @Embeddable
  static class Paint {
    String colour = "red";
  }

  private static final LocalContainerEntityManagerFactoryBean FACTORY =
      new LocalContainerEntityManagerFactoryBean();
  private static EntityManager entities;
  private static TransactionTemplate transactions;

  @BeforeAll
  static void createRows() throws Exception {
    var names = Stream.of(MappingsTest.class.getDeclaredClasses()).map(Class::getName);
    Application.jdbc().execute("create schema mappings");
    FACTORY.setDataSource(bean(DataSource.class));
    FACTORY.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
    FACTORY.setManagedTypes(PersistenceManagedTypes.of(names.toArray(String[]::new)));
    FACTORY.setJpaPropertyMap(
        Map.of(
            "hibernate.default_schema", "mappings",
            "hibernate.hbm2ddl.auto", "create-only",
            "hibernate.generate_statistics", "true",
            "hibernate.session.events.log", "false"));
    FACTORY.afterPropertiesSet();
    entities = SharedEntityManagerCreator.createSharedEntityManager(FACTORY.getObject());
    transactions = new TransactionTemplate(new JpaTransactionManager(FACTORY.getObject()));
    var animal = new Animal();
    var dog = new Dog();
    dog.id = 2;
    var lease = new Lease();
    lease.animal = animal;
    var garage = new Garage();
    garage.bays.add(new Bay());
    var all = List.of(animal, dog, new Truck(), new Tool(), lease, garage, garage.bays.getFirst());
    in(transactions, () -> all.forEach(entities::persist), () -> entities.persist(new Sign())).run();
  }

  @AfterAll
  static void close() {
    FACTORY.destroy();
  }

  private static Step rival(Step change) {
    return () ->
        inOtherThread(
            () -> {
              in(transactions, change).run();
              return null;
            });
  }

  private static void lock() throws InterruptedException {
    bean(Keeper.class).lock("mappings").close();
  }

  /** Another thread makes the change after this one has loaded the entity. */
  private static <T> void check(
      Class<T> type, Object id, Consumer<T> change, Function<T, Object> read, Object expected)
      throws Exception {
    var statistics = FACTORY.getObject().unwrap(SessionFactory.class).getStatistics();
    in(
            transactions,
            () -> entities.find(type, id),
            MappingsTest::lock,
            rival(() -> change.accept(entities.find(type, id))),
            statistics::clear,
            MappingsTest::lock,
            () -> assertEquals(expected, read.apply(entities.find(type, id)), type.getName()))
        .run();
    assertEquals(0, statistics.getEntityUpdateCount(), type.getName());
  }

  @Test
  void refreshesAColumnOfEachKindOfEntity() throws Exception {
    int last = 10;
    for (var type : List.of(Animal.class, Truck.class, Tool.class, Garage.class, Bay.class)) {
      int next = ++last;
      check(type, 1L, row -> row.number = next, row -> row.number, next);
    }
    check(Dog.class, 2L, dog -> dog.number = 5, dog -> dog.number, 5);
    check(Sign.class, "a", sign -> sign.number = 5, sign -> sign.number, 5);
    check(Truck.class, 1L, truck -> truck.tons = 5, truck -> truck.tons, 5);
    check(Lease.class, new Term(1, 1), lease -> lease.number = 5, lease -> lease.number, 5);
  }

  private static void checkGarage(
      Consumer<Garage> change, Function<Garage, Object> read, Object expected) throws Exception {
    check(Garage.class, 1L, change, read, expected);
  }

  @Test
  void refreshesEachKindOfReference() throws Exception {
    var ids = FACTORY.getObject().getPersistenceUnitUtil();
    var term = new Term(1, 1);
    check(Dog.class, 2L, dog -> dog.friend = dog, dog -> dog.friend.getClass(), Dog.class);
    checkGarage(g -> g.vehicle = entities.find(Vehicle.class, 1L), g -> g.vehicle.id, 1L);
    checkGarage(g -> g.vehicle = null, g -> g.vehicle, null);
    checkGarage(g -> g.tool = entities.find(Tool.class, 1L), g -> g.tool.id, 1L);
    checkGarage(g -> g.lease = entities.find(Lease.class, term), g -> ids.getIdentifier(g.lease), term);
    checkGarage(g -> g.lease = null, g -> g.lease, null);
    checkGarage(g -> g.door.keeper = entities.find(Dog.class, 2L), g -> g.door.keeper.id, 2L);
  }

  @Test
  void refreshesEachKindOfValue() throws Exception {
    checkGarage(g -> g.door.width = 5, g -> g.door.garage.door.width, 5);
    checkGarage(g -> g.paint.colour = "blue", g -> g.paint.colour, "blue");
    checkGarage(g -> g.closed = DayOfWeek.MONDAY, g -> g.closed, DayOfWeek.MONDAY);
    checkGarage(g -> g.codes = new int[] {5}, g -> g.codes[0], 5);
  }

  @Test
  void takesTheSpellingOfTheDatabaseForNoChange() throws Exception {
    var letter = new Letter();
    var saved = List.of(letter.country, letter.document);
    Step isAsSaved = () -> assertEquals(saved, List.of(letter.country, letter.document));
    Step change =
        () -> {
          letter.country = "fr";
          letter.document = "{\"c\":3}";
        };
    var factory = FACTORY.getObject();
    try (var view = factory.createEntityManager()) {
      TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(view));
      in(transactions, () -> entities.persist(letter)).run();
      lock();
      in(transactions, isAsSaved, MappingsTest::lock, isAsSaved, change, MappingsTest::lock).run();
    } finally {
      TransactionSynchronizationManager.unbindResource(factory);
    }
    check(Letter.class, 1L, l -> l.text += " ", l -> l.text + l.country, "Dear fr  ");
    check(Letter.class, 1L, l -> l.document = "{\"c\":3.0}", l -> l.document, "{\"c\": 3.0}");
  }

  @Test
  void replacesAnEmbeddableWithFinalFields() throws Exception {
    Step program =
        () -> {
          var garage = entities.find(Garage.class, 1L);
          var size = garage.size;
          lock();
          assertSame(size, garage.size);
          rival(() -> entities.find(Garage.class, 1L).size = new Size(5)).run();
          lock();
          assertNotSame(size, garage.size);
          assertEquals(List.of(1, 5), List.of(size.area, garage.size.area));
        };
    in(transactions, program).run();
  }
}
