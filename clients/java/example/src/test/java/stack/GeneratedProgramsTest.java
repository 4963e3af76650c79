package stack;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static stack.Application.bean;
import static stack.Steps.all;
import static stack.Steps.request;
import static stack.Steps.transaction;

import jakarta.persistence.EntityManager;
import java.math.BigDecimal;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Consumer;
import lockkeeper.Claim;
import lockkeeper.Keeper;
import lockkeeper.spring.TransactionFence;
import org.hibernate.Hibernate;
import org.hibernate.Session;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import stack.Requests.Step;
import stack.Shop.Address;
import stack.Shop.Card;
import stack.Shop.Cart;
import stack.Shop.Item;

/** If nobody else writes, a program stores the same rows with its locks as without them. */
@Timeout(900)
class GeneratedProgramsTest {
  private static final Map<String, Consumer<Program>> ACTIONS = actions();

  /** The variables of one run. It keeps each object from its first use, across its locks. */
  private static final class Program {
    final EntityManager entities = bean(EntityManager.class);
    final Map<String, Object> variables = new HashMap<>();
    long lastId = 100;

    <T> T find(Class<T> type, Object id) {
      return entities.find(type, id);
    }

    @SuppressWarnings("unchecked") // Each name has one type.
    <T> T first(String name, T value) {
      variables.putIfAbsent(name, value);
      return (T) variables.get(name);
    }

    Cart cart() {
      return (Cart) Hibernate.unproxy(find(Cart.class, 1L));
    }

    Shop.Note page() {
      return find(Shop.Note.class, new Shop.Page(1, 1));
    }

    List<Item> items() {
      return first("items", cart().items);
    }

    Address address() {
      return first("address", cart().address);
    }

    /** Stores what the program has seen. */
    void note(Object seen) {
      var post = find(Shop.Post.class, 1L);
      post.likes = 31 * post.likes + String.valueOf(seen).hashCode();
    }

    void query(String text) {
      note(entities.createQuery(text).getResultList().size());
    }
  }

  private static Map<String, Consumer<Program>> actions() {
    Map<String, Consumer<Program>> all = new TreeMap<>();
    all.put("fetch some", p -> p.query("from carts c join fetch c.items i where i.amount = 2"));
    all.put("fetch all", p -> p.query("from carts c left join fetch c.items left join fetch c.tags"));
    all.put("fetch hidden", p -> p.query("from payments p left join fetch p.item"));
    all.put("filter", p -> p.entities.unwrap(Session.class).enableFilter("large"));
    all.put("flush", p -> p.query("from posts"));
    all.put("count", p -> p.cart().total += p.items().size());
    all.put("bill", p -> p.items().forEach(item -> ((Item) unproxy(item)).amount += 10));
    all.put("add", GeneratedProgramsTest::addItem);
    all.put("remove", p -> p.items().removeIf(item -> ((Item) unproxy(item)).id == 2));
    all.put("hide", p -> p.items().stream().limit(1).forEach(i -> ((Item) unproxy(i)).hidden = true));
    all.put("tag", p -> p.first("tags", p.cart().tags).add("tag" + p.lastId++));
    all.put("formula", p -> p.note(p.cart().itemCount));
    all.put("zip", p -> p.address().zip++);
    all.put("floor", p -> p.address().floor = new Shop.Floor((int) p.lastId++, null));
    all.put("move", p -> p.cart().address = newAddress(p));
    all.put("share", p -> ((Cart) unproxy(p.find(Cart.class, 2L))).address = p.address());
    all.put("weigh", p -> p.cart().weight = new Shop.Weight(p.cart().weight.grams() + 1));
    all.put("terms", p -> p.cart().terms += "!");
    all.put("convert", p -> p.first("text", p.page().text).append("!"));
    all.put("json", p -> p.first("extras", p.page().extras).gifts++);
    all.put("price", p -> p.cart().price = p.cart().price.multiply(new BigDecimal("3.337")));
    all.put("time", p -> p.cart().seen = p.cart().seen.plusNanos(1_000_456_789));
    all.put("see", p -> p.note(p.cart().price + " " + p.cart().seen.isAfter(Instant.EPOCH)));
    all.put("coupon", p -> p.cart().coupon.uses++);
    all.put("owner", p -> p.cart().owner = p.find(Shop.Owner.class, 2L));
    all.put("courier", p -> p.cart().courier = p.cart().courier == null ? p.cart().owner : null);
    all.put("credit", p -> p.cart().owner.credit++);
    all.put("fee", p -> p.find(Card.class, 1L).fee++);
    all.put("pay", p -> p.find(Shop.Payment.class, 1L).amount++);
    all.put("pay hidden", p -> p.find(Shop.Payment.class, 2L).amount++);
    all.put("wallet", p -> p.find(Shop.Wallet.class, 1L).coins++);
    all.put("seat", p -> p.find(Shop.Seat.class, new Shop.Place(1, 1)).price++);
    all.put("page", p -> p.page().words++);
    all.put("stake", p -> p.find(Shop.Share.class, new Shop.Stake(1, 1)).percent++);
    all.put("immutable", p -> p.note(p.find(Shop.Rate.class, 1L).percent++));
    all.put("read-only", GeneratedProgramsTest::changeReadOnly);
    all.put("native", p -> p.note(sum(p).amount));
    all.put("native hidden", p -> hiddenItem(p).amount++);
    return all;
  }

  private static Object unproxy(Object entity) {
    return Hibernate.unproxy(entity);
  }

  private static void addItem(Program program) {
    var item = new Item();
    item.id = program.lastId++;
    item.cart = program.cart();
    program.items().add(item);
  }

  private static Address newAddress(Program program) {
    var address = new Address();
    address.zip = (int) program.lastId++;
    return address;
  }

  private static void changeReadOnly(Program program) {
    var seat = program.find(Shop.Seat.class, new Shop.Place(1, 2));
    program.entities.unwrap(Session.class).setReadOnly(seat, true);
    program.note(seat.price++);
  }

  private static Shop.Sum sum(Program program) {
    var text = "select 1 as id, sum(percent) as amount from rates";
    return (Shop.Sum) program.entities.createNativeQuery(text, Shop.Sum.class).getSingleResult();
  }

  private static Item hiddenItem(Program program) {
    var query = program.entities.createNativeQuery("select * from items where id = 3", Item.class);
    return (Item) unproxy(query.getSingleResult());
  }

  /** Returns the same program for a seed, whether or not it has locks. */
  private static Step generate(long seed, boolean hasLocks, List<String> text) {
    var random = new Random(seed);
    var program = new Program();
    var names = List.copyOf(ACTIONS.keySet());
    // A small choice makes the actions meet each other.
    var chosen = random.ints(7, 0, names.size()).mapToObj(names::get).toList();
    boolean isInRequest = seed % 2 == 0;
    List<Step> blocks = new ArrayList<>();
    for (int block = 0; block < 5; block++) {
      var actions = random.ints(3, 0, chosen.size()).mapToObj(chosen::get).toList();
      Step work = () -> actions.forEach(name -> ACTIONS.get(name).accept(program));
      int kind = random.nextInt(4);
      text.add(kind + ":" + actions);
      var name = "generated/" + random.nextInt(2);
      var claim = kind == 0 ? Claim.shared(name) : Claim.exclusive(name);
      var keeper = bean(Keeper.class);
      var fence = bean(TransactionFence.class);
      blocks.add(
          switch (hasLocks ? kind : -1) {
            case 0, 1 -> transaction(() -> keeper.runWithLock(claim, _ -> work.run()));
            case 2 ->
                () ->
                    keeper.runWithLock(
                        claim, lock -> transaction(() -> fence.join(lock), work).run());
            default -> transaction(work);
          });
      // Under open-in-view, such a change is still unsaved at the next lock.
      if (random.nextBoolean()) {
        var between = List.of("price", "time", "zip", "fee").get(random.nextInt(4));
        text.add(between);
        blocks.add(transaction(program::cart));
        blocks.add(() -> ACTIONS.get(between).accept(program));
      }
    }
    var body = all(blocks.toArray(Step[]::new));
    return isInRequest ? request(body, transaction()) : transaction(body);
  }

  private static Map<String, Object> rowsAfter(Step program) {
    Shop.fill();
    Map<String, Object> rows = new TreeMap<>();
    try {
      program.run();
    } catch (Exception error) {
      rows.put("error", error.getClass());
    }
    for (var table : Shop.TABLES) {
      var row =
          table.equals("carts")
              ? "(to_jsonb(t) - 'terms')::text || encode(lo_get(terms), 'escape')"
              : "t::text";
      var query = "select %s from %s t order by 1".formatted(row, table);
      rows.put(table, Application.jdbc().queryForList(query, String.class));
    }
    return rows;
  }

  private static void compare(int firstSeed, int count) {
    int failed = 0;
    for (int seed = firstSeed; seed < firstSeed + count; seed++) {
      List<String> text = new ArrayList<>();
      var expected = rowsAfter(generate(seed, false, new ArrayList<>()));
      var found = rowsAfter(generate(seed, true, text));
      assertEquals(expected, found, "seed " + seed + ": " + text);
      if (expected.containsKey("error")) failed++;
    }
    assertTrue(failed < count / 5, failed + " programs fail without any lock");
  }

  @Test
  void storesTheSameRowsWithLocksAsWithout() {
    compare(0, 40);
  }

  @Test
  @Tag("slow")
  void doesSoForManySeeds() {
    compare(40, 300);
  }
}
