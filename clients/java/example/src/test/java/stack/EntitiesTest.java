package stack;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static stack.Application.bean;
import static stack.Steps.all;
import static stack.Steps.inOtherThread;
import static stack.Steps.request;
import static stack.Steps.transaction;

import jakarta.persistence.AttributeConverter;
import jakarta.persistence.CascadeType;
import jakarta.persistence.CollectionTable;
import jakarta.persistence.Convert;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.FetchType;
import jakarta.persistence.Id;
import jakarta.persistence.IdClass;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.OneToMany;
import jakarta.persistence.Version;
import java.io.Serializable;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import lockkeeper.Claim;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;
import lockkeeper.spring.KeeperLockProvider;
import lockkeeper.spring.KeeperLockRegistry;
import lockkeeper.spring.TransactionFence;
import net.javacrumbs.shedlock.core.LockConfiguration;
import org.hibernate.Session;
import org.hibernate.SessionFactory;
import org.hibernate.annotations.Filter;
import org.hibernate.annotations.FilterDef;
import org.hibernate.annotations.Formula;
import org.hibernate.annotations.ParamDef;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.dao.OptimisticLockingFailureException;
import stack.Requests.Step;

/** Loads entities before a lock, whose earlier holder then changes their rows. */
@Timeout(240)
class EntitiesTest {
  @Entity(name = "carts")
  @FilterDef(name = "only", parameters = @ParamDef(name = "tag", type = String.class))
  static class Cart {
    @Id long id;
    int total;
    Instant seen;
    @Embedded Address address;

    @Formula("(select count(*) from seats s where s.hall = -id)")
    int seatCount;

    @Convert(converter = Notes.class)
    StringBuilder note;

    @OneToMany(mappedBy = "cart", cascade = CascadeType.ALL, orphanRemoval = true)
    List<Item> items = new ArrayList<>();

    @ElementCollection
    @CollectionTable(name = "tags")
    @Filter(name = "only", condition = "tags = :tag")
    Set<String> tags = new HashSet<>();

    @ElementCollection
    @CollectionTable(name = "prices")
    Map<String, Integer> prices = new HashMap<>();

    @ManyToOne(cascade = CascadeType.REFRESH)
    Coupon coupon;
  }

  @Embeddable
  record Address(String city) {}

  /** Its values have no equals. */
  static class Notes implements AttributeConverter<StringBuilder, String> {
    @Override
    public String convertToDatabaseColumn(StringBuilder note) {
      return note == null ? null : note.toString();
    }

    @Override
    public StringBuilder convertToEntityAttribute(String text) {
      return text == null ? null : new StringBuilder(text);
    }
  }

  @Entity(name = "items")
  static class Item {
    @Id long id;
    int amount;

    @ManyToOne(fetch = FetchType.LAZY)
    Cart cart;
  }

  @Entity(name = "coupons")
  static class Coupon {
    @Id long id;
    @Version int version;
    int uses;
  }

  @Entity(name = "seats")
  @IdClass(Place.class)
  static class Seat {
    @Id long hall;
    @Id long id;
    int price;
  }

  record Place(long hall, long id) implements Serializable {}

  private final long id = Application.newAccount();
  private final String name = "accounts/" + id;
  private final Keeper keeper = bean(Keeper.class);
  private final EntityManager entities = bean(EntityManager.class);
  private final Application.Accounts accounts = bean(Application.Accounts.class);
  private final Step rivalPays = rival("update accounts set balance = balance + 100 where id = #");
  private final Step deposit = transaction(() -> account().balance++);
  private final Step lock = locked(() -> {});

  @BeforeAll
  static void createTables() {
    Application.jdbc()
        .execute(
            """
create table carts (id bigint primary key, total int, seen timestamptz, city text, note text, coupon_id bigint);
create table items (id bigint primary key, amount int, cart_id bigint);
create table tags (carts_id bigint, tags text);
create table prices (carts_id bigint, prices_key text, prices int);
create table seats (hall bigint, id bigint, price int);
create table coupons (id bigint primary key, version int, uses int)""");
  }

  @BeforeEach
  void fillCart() throws Exception {
    rival(
            """
insert into carts values (#, 0, now(), 'Oslo', 'fragile', #); insert into items values (#, 1, #);
insert into tags values (#, 'gift'); insert into prices values (#, 'tea', 3); insert into coupons values (#, 0, 0)""")
        .run();
  }

  private Step rival(String sql) {
    return () -> inOtherThread(() -> Application.jdbc().update(sql.replace("#", "" + id)));
  }

  private Step locked(Step work) {
    return () -> keeper.runWithLock(name, held -> work.run());
  }

  private Application.Account account() {
    return accounts.findById(id).orElseThrow();
  }

  private Cart cart() {
    return entities.find(Cart.class, id);
  }

  private Item item() {
    return entities.find(Item.class, id);
  }

  private int stored(String column, String table) {
    var query = "select %s from %s where id = %d".formatted(column, table, id);
    return Application.jdbc().queryForObject(query, Integer.class);
  }

  private void assertRefused(Step step) throws Exception {
    var error = assertThrows(LockkeeperException.class, step::run);
    assertEquals(
        List.of(ErrorCode.CONFLICT, Outcome.NOT_DONE), List.of(error.code(), error.outcome()));
    assertTrue(keeper.tryLock(name).map(Held::release).isPresent());
  }

  @Test
  void refreshesAtEachKindOfLockAndAtAJoin() throws Exception {
    var job = new LockConfiguration(Instant.now(), name, Duration.ofHours(1), Duration.ZERO);
    List<Step> kinds =
        List.of(
            locked(deposit),
            () -> keeper.runWithLock(Claim.shared(name), held -> deposit.run()),
            () ->
                new KeeperLockRegistry(keeper).executeLocked(name, () -> Steps.unchecked(deposit)),
            () ->
                all(new KeeperLockProvider(keeper).lock(job).orElseThrow()::unlock, deposit).run(),
            () -> {
              try (var held = keeper.acquireAsync(Claim.exclusive(name)).join()) {
                transaction(() -> bean(TransactionFence.class).join(held), deposit).run();
              }
            });
    for (var kind : kinds) {
      request(this::account, rivalPays, kind).run();
      transaction(() -> keeper.lock(name + "/first").close(), this::account, rivalPays, kind).run();
    }
    assertEquals(1000 + 10 * 101, Application.balance(id));
  }

  @Test
  void refreshesInAStepOfSpringBatchThatSavesItsEntitiesItself() throws Exception {
    var query = "from accounts where id = " + id;
    Step list = () -> entities.createQuery(query).getResultList();
    Step save =
        () -> {
          var account = entities.createQuery(query, Application.Account.class).getSingleResult();
          account.balance++;
          accounts.save(account);
        };
    Steps.ofBatch(list, rivalPays, locked(save), rivalPays, locked(save), save, locked(save)).run();
    assertEquals(1204, Application.balance(id));
  }

  @Test
  void refreshesEmbeddablesAndLoadedCollections() throws Exception {
    Step load =
        () -> assertEquals(3, cart().items.size() + cart().tags.size() + cart().prices.size());
    Map<String, Step> checks =
        Map.of(
            "update carts set city = 'Rome' where id = #",
                () -> assertEquals("Rome", cart().address.city()),
            "update carts set note = 'heavy' where id = #",
                () -> assertEquals("heavy", cart().note.toString()),
            "update tags set tags = 'urgent' where carts_id = #",
                () -> assertEquals(Set.of("urgent"), cart().tags),
            "update prices set prices = 4 where carts_id = #",
                () -> assertEquals(4, cart().prices.get("tea")),
            "update items set amount = 2 where id = #",
                () -> assertEquals(2, cart().items.get(0).amount));
    for (var each : checks.entrySet())
      transaction(load, rival(each.getKey()), locked(each.getValue())).run();
    transaction(
            load,
            rival("insert into items values (-#, 5, #)"),
            locked(() -> assertEquals(2, cart().items.size())),
            rival("delete from items where id = #"),
            locked(() -> assertEquals(5, cart().items.get(0).amount)),
            () -> assertNull(item()))
        .run();
    assertThrows(RuntimeException.class, () -> stored("amount", "items"));
  }

  @Test
  void refreshesAnEntityWithAnIdClass() throws Exception {
    Step raise = () -> entities.find(Seat.class, new Place(1, id)).price++;
    rival("insert into seats values (1, #, 0)").run();
    request(
            transaction(raise),
            rival("update seats set price = 100 where id = #"),
            locked(transaction(raise)))
        .run();
    assertEquals(101, stored("price", "seats"));
  }

  @Test
  void refusesOnlyIfBothHaveChangedAnEntity() throws Exception {
    Step change = () -> account().balance += 100;
    assertRefused(transaction(change, rivalPays, lock));
    assertRefused(transaction(() -> accounts.delete(account()), rivalPays, lock));
    assertRefused(
        transaction(
            () -> cart().tags.add("mine"), rival("insert into tags values (#, 'theirs')"), lock));
    transaction(
            () -> cart().total++,
            () -> cart().tags.add("mine"),
            this::account,
            rivalPays,
            locked(deposit))
        .run();
    assertEquals(List.of(1301, 1), List.of(Application.balance(id), stored("total", "carts")));
  }

  @Test
  void takesNoValueThatItHasSavedForTheChangeOfAnother() throws Exception {
    Step save = () -> cart().seen = Instant.ofEpochSecond(id, 123_456_789);
    Step change = () -> cart().total++;
    request(transaction(save, entities::flush, change, lock), transaction(change, lock)).run();
    assertEquals(2, stored("total", "carts"));
  }

  @Test
  void takesNoFilteredCollectionForAChange() throws Exception {
    transaction(
            () -> entities.unwrap(Session.class).enableFilter("only").setParameter("tag", "sale"),
            () -> assertEquals(Set.of(), cart().tags),
            () -> cart().total++,
            lock)
        .run();
    assertEquals(1, stored("total", "carts"));
  }

  @Test
  void savesAndRefreshesAChangedEntityIfOnlyAFormulaOrAnInverseCollectionDiffers()
      throws Exception {
    Step change = () -> cart().total++;
    Step addSeat = () -> Application.jdbc().update("insert into seats values (?, 1, 0)", -id);
    Step addItem = () -> Application.jdbc().update("insert into items values (?, 1, ?)", -id, id);
    transaction(change, addSeat, locked(() -> assertEquals(1, cart().seatCount)), change).run();
    transaction(
            () -> assertEquals(1, cart().items.size()),
            change,
            addItem,
            locked(() -> assertEquals(2, cart().items.size())))
        .run();
    assertEquals(3, stored("total", "carts"));
    assertRefused(transaction(change, addSeat, rival("update carts set total = 9 where id = #"), lock));
  }

  @Test
  void undoesNoChangeOfAnEntityToWhichARefreshWouldCascade() throws Exception {
    var rival = rival("update carts set total = total + 1 where id = #");
    assertRefused(transaction(() -> cart().items.get(0).amount++, rival, lock));
    assertRefused(transaction(this::cart, () -> item().amount++, rival, lock));
    transaction(
            () -> cart().total++,
            this::item,
            rival("update items set amount = 7 where id = #"),
            locked(() -> item().amount++))
        .run();
    assertEquals(List.of(3, 8), List.of(stored("total", "carts"), stored("amount", "items")));
  }

  @Test
  void leavesAVersionedEntityToItsConflict() throws Exception {
    var rival = rival("update coupons set version = version + 1, uses = uses + 1 where id = #");
    Step use = () -> cart().coupon.uses++;
    assertThrows(
        OptimisticLockingFailureException.class,
        transaction(() -> entities.find(Coupon.class, id), rival, locked(use))::run);
    var rivalOfCart = rival("update carts set total = total + 1 where id = #");
    assertRefused(transaction(this::cart, rival, rivalOfCart, lock));
    transaction(this::cart, rivalOfCart, locked(use)).run();
    assertEquals(3, stored("uses", "coupons"));
  }

  @Test
  void comparesManyEntitiesAndCollectionsInFewQueries() throws Exception {
    rival("insert into carts (id, total) select -1000 * # - k, # from generate_series(1, 200) k")
        .run();
    var statistics = bean(EntityManagerFactory.class).unwrap(SessionFactory.class).getStatistics();
    Step load =
        () -> {
          var query = "from carts c left join fetch c.items where c.id < 0";
          assertEquals(200, entities.createQuery(query).getResultList().size());
          statistics.setStatisticsEnabled(true);
        };
    try {
      transaction(load, lock).run();
      assertEquals(2, statistics.getPrepareStatementCount());
    } finally {
      statistics.setStatisticsEnabled(false);
    }
    assertFalse(statistics.getEntityLoadCount() < 200);
  }
}
