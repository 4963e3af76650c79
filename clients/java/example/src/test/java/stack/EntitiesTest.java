package stack;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static stack.Application.bean;
import static stack.Steps.all;
import static stack.Steps.inOtherThread;
import static stack.Steps.request;
import static stack.Steps.transaction;

import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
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
import org.hibernate.SessionFactory;
import org.hibernate.stat.Statistics;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.dao.OptimisticLockingFailureException;
import stack.Requests.Step;
import stack.Shop.Card;
import stack.Shop.Cart;
import stack.Shop.Coupon;
import stack.Shop.Item;
import stack.Shop.Post;

/** Loads entities before a lock, whose earlier holder then changes their rows. */
@Timeout(240)
class EntitiesTest {
  private final long id = Application.newAccount();
  private final String name = "accounts/" + id;
  private final Keeper keeper = bean(Keeper.class);
  private final EntityManager entities = bean(EntityManager.class);
  private final Statistics statistics =
      bean(EntityManagerFactory.class).unwrap(SessionFactory.class).getStatistics();
  private final Application.Accounts accounts = bean(Application.Accounts.class);
  private final Step rivalPays =
      rival("update accounts set balance = balance + 100 where id = " + id);
  private final Step deposit = transaction(() -> account().balance++);
  private final Step lock = locked(() -> {});

  @BeforeEach
  void fill() {
    Shop.fill();
    statistics.setStatisticsEnabled(true);
  }

  @AfterEach
  void stopCounting() {
    statistics.setStatisticsEnabled(false);
  }

  private static Step rival(String sql) {
    return () -> inOtherThread(() -> Application.jdbc().update(sql));
  }

  private static Step own(String sql) {
    return () -> Application.jdbc().update(sql);
  }

  private Step locked(Step work) {
    return () -> keeper.runWithLock(name, held -> work.run());
  }

  private Application.Account account() {
    return accounts.findById(id).orElseThrow();
  }

  private Cart cart() {
    return entities.find(Cart.class, 1L);
  }

  private Card card() {
    return entities.find(Card.class, 1L);
  }

  private Post post() {
    return entities.find(Post.class, 1L);
  }

  private static String stored(String columns, String table) {
    var query = "select concat_ws(' ', %s) from %s where id = 1".formatted(columns, table);
    return Application.jdbc().queryForObject(query, String.class);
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

  private record Change(String sql, Supplier<Object> read, Object expected) {}

  @Test
  void makesEachKindOfColumnNewerAndCausesNoWrite() throws Exception {
    var seat = new Shop.Place(1, 1);
    var stake = new Shop.Stake(1, 1);
    var noAddress = "carts set zip = null, city = null, storey = null, door = null";
    List<Change> changes =
        List.of(
            new Change("carts set total = 2", () -> cart().total, 2),
            new Change("carts set price = 1.01", () -> cart().price, new BigDecimal("1.01")),
            new Change("carts set seen = 'epoch'", () -> cart().seen, Instant.EPOCH),
            new Change("carts set grams = 2", () -> cart().weight.grams(), 2),
            new Change("carts set door = 'b'", () -> cart().address.floor, new Shop.Floor(1, "b")),
            new Change(noAddress, () -> cart().address == null, true),
            new Change("carts set zip = 2", () -> cart().address == null, false),
            new Change("carts set coupon_id = 2", () -> cart().coupon.id, 2L),
            new Change("carts set coupon_id = null", () -> cart().coupon == null, true),
            new Change("carts set owner_login = 'owner2'", () -> cart().owner.credit, 20),
            new Change("couriers set owner_id = 2", () -> cart().courier.credit, 20),
            new Change("payments set amount = 2", () -> card().amount, 2),
            new Change("cards set fee = 2", () -> card().fee, 2),
            new Change("payments set item_id = 2", () -> idOf(card().item), 2L),
            new Change("wallets set coins = 2", () -> cart().wallet.coins, 2),
            new Change("seats set price = 2", () -> entities.find(Shop.Seat.class, seat).price, 2),
            new Change(
                "shares set percent = 2", () -> entities.find(Shop.Share.class, stake).percent, 2));
    for (var change : changes) {
      Step check = () -> assertEquals(change.expected(), change.read().get(), change.sql());
      Step load = () -> assertNotEquals(change.expected(), change.read().get(), change.sql());
      transaction(load, rival("update " + change.sql()), statistics::clear, locked(check)).run();
      assertEquals(0, statistics.getEntityUpdateCount(), change.sql());
    }
  }

  /** Hibernate itself takes such a value for changed at each flush. */
  @Test
  void replacesAValueWithoutEqualsOnlyIfItsColumnHasChanged() throws Exception {
    transaction(
            () -> {
              var note = entities.find(Shop.Note.class, new Shop.Page(1, 1));
              var text = note.text;
              var extras = note.extras;
              all(rival("update notes set words = 2"), lock).run();
              assertSame(text, note.text);
              assertSame(extras, note.extras);
              all(rival("update notes set text = 'heavy', extras = '{\"gifts\": 3}'"), lock).run();
              assertEquals("2 heavy 3", note.words + " " + note.text + " " + note.extras.gifts);
            })
        .run();
  }

  private Object idOf(Object entity) {
    return bean(EntityManagerFactory.class).getPersistenceUnitUtil().getIdentifier(entity);
  }

  @Test
  void keepsTheObjectsThatTheProgramHas() throws Exception {
    transaction(
            () -> {
              var cart = cart();
              var address = cart.address;
              var others = List.of(cart.items, cart.tags, cart.weight, address.floor);
              assertEquals(3, cart.items.size() + cart.tags.size());
              rival("update carts set city = 'Rome', total = 5; delete from tags").run();
              lock.run();
              assertSame(address, cart.address);
              var now = List.of(cart.items, cart.tags, cart.weight, address.floor);
              for (int k = 0; k < now.size(); k++) assertSame(others.get(k), now.get(k));
              assertEquals(Set.of("gift"), cart.tags);
              address.zip++;
            })
        .run();
    assertEquals("2 Rome 5", stored("zip, city, total", "carts"));
  }

  @Test
  void writesNoNewerColumnToTheOtherOwnerOfAnEmbeddable() throws Exception {
    Step share = () -> entities.find(Cart.class, 2L).address = cart().address;
    var rival = rival("update carts set city = 'Rome' where id = 2");
    request(transaction(share), rival, locked(transaction())).run();
    assertEquals("Oslo", stored("city", "carts"));
  }

  @Test
  void leavesARowThatIsGoneToTheFailureOfItsUpdate() throws Exception {
    Step transfer = () -> all(() -> account().balance--, () -> post().likes++).run();
    var program = transaction(this::post, rival("delete from posts"), locked(transfer));
    assertThrows(OptimisticLockingFailureException.class, program::run);
    assertEquals(1000, Application.balance(id));
  }

  @Test
  void refusesOnlyIfBothHaveChangedTheSameColumn() throws Exception {
    assertRefused(transaction(() -> account().balance += 100, rivalPays, lock));
    assertRefused(transaction(() -> cart().address.zip++, rival("update carts set zip = 5"), lock));
    assertRefused(
        transaction(() -> cart().coupon = null, rival("update carts set coupon_id = 2"), lock));
    assertRefused(
        transaction(
            own("update carts set total = 1 where id = 2"),
            () -> cart().total++,
            rival("update carts set total = 7 where id = 1"),
            lock));
    transaction(
            () -> cart().address.zip++,
            () -> cart().tags.add("mine"),
            () -> cart().items.get(0).amount++,
            rival("update carts set city = 'Rome', total = 9; insert into tags values (1, 'their')"),
            locked(() -> cart().total++))
        .run();
    assertEquals("6 Rome 10", stored("zip, city, total", "carts"));
    assertEquals("2", stored("amount", "items"));
  }

  @Test
  void takesNoWriteOfItsOwnTransactionForThatOfAnother() throws Exception {
    var seat = new Shop.Place(1, 1);
    Map<String, Step> changes =
        Map.of(
            "update posts set views = 7", () -> post().views++,
            "update payments set amount = 7", () -> card().amount++,
            "update cards set fee = 7", () -> card().fee++,
            "update seats set price = 7", () -> entities.find(Shop.Seat.class, seat).price++);
    for (var each : changes.entrySet()) {
      var nested = own("savepoint s; " + each.getKey() + "; release s");
      for (var sql : List.of(own(each.getKey()), nested))
        transaction(each.getValue(), sql, lock).run();
    }
    assertEquals("2", stored("views", "posts"));
  }

  @Test
  void refreshesTheColumnsThatItsOwnUpdateHasNotWritten() throws Exception {
    transaction(
            () -> post().likes++,
            () -> card().fee++,
            rival("update posts set views = 100; update payments set amount = 100"),
            entities::flush,
            locked(all(() -> post().views++, () -> card().amount++)))
        .run();
    assertEquals("101 1", stored("views, likes", "posts"));
    assertEquals("101", stored("amount", "payments"));
  }

  @Test
  void leavesAVersionedEntityToItsConflict() throws Exception {
    var rival = rival("update coupons set version = version + 1, uses = uses + 1");
    Step use = () -> cart().coupon.uses++;
    assertThrows(
        OptimisticLockingFailureException.class,
        transaction(() -> entities.find(Coupon.class, 1L), rival, locked(use))::run);
    assertEquals("1", stored("uses", "coupons"));
  }

  @Test
  void keepsAReferenceToARowThatARestrictionHides() throws Exception {
    Step load = () -> entities.find(Shop.Payment.class, 2L).amount++;
    transaction(load, lock, () -> assertNull(entities.find(Item.class, 3L))).run();
    var query = "select item_id from payments where id = 2";
    assertEquals(3, Application.jdbc().queryForObject(query, Integer.class));
  }

  @Test
  void readsManyEntitiesInFewQueriesAndLoadsNone() throws Exception {
    rival("insert into items select -k, 1, false, 2 from generate_series(1, 700) k").run();
    Step load = () -> entities.createQuery("from items where id < 0").getResultList();
    Step check = () -> assertEquals(2, entities.find(Item.class, -700L).amount);
    transaction(load, rival("update items set amount = 2"), statistics::clear, locked(check)).run();
    assertEquals(2, statistics.getPrepareStatementCount());
    assertEquals(0, statistics.getEntityLoadCount());
  }
}
