package stack;

import jakarta.persistence.AttributeConverter;
import jakarta.persistence.CascadeType;
import jakarta.persistence.CollectionTable;
import jakarta.persistence.Column;
import jakarta.persistence.Convert;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.EmbeddedId;
import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.Id;
import jakarta.persistence.IdClass;
import jakarta.persistence.Inheritance;
import jakarta.persistence.InheritanceType;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.JoinTable;
import jakarta.persistence.Lob;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.MapsId;
import jakarta.persistence.OneToMany;
import jakarta.persistence.OneToOne;
import jakarta.persistence.OrderBy;
import jakarta.persistence.Version;
import java.io.Serializable;
import java.math.BigDecimal;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.hibernate.annotations.DynamicUpdate;
import org.hibernate.annotations.Filter;
import org.hibernate.annotations.FilterDef;
import org.hibernate.annotations.Formula;
import org.hibernate.annotations.Immutable;
import org.hibernate.annotations.JdbcTypeCode;
import org.hibernate.annotations.SQLRestriction;
import org.hibernate.type.SqlTypes;

/** Entities with each kind of mapping that a refresh meets. */
final class Shop {
  static final List<String> TABLES =
      List.of(
          "carts", "items", "tags", "coupons", "owners", "couriers", "payments", "cards", "wallets",
          "seats", "notes", "shares", "rates", "posts");

  private static boolean hasTables;

  private Shop() {}

  @Entity(name = "carts")
  static class Cart {
    @Id long id;
    int total;
    Instant seen;
    BigDecimal price;
    @Lob String terms;
    @Embedded Address address;
    @Embedded Weight weight;

    @Formula("(select count(*) from items i where i.cart_id = id)")
    int itemCount;

    @OneToMany(mappedBy = "cart", cascade = CascadeType.ALL, orphanRemoval = true)
    @OrderBy("id")
    @Filter(name = "large", condition = "amount > 1")
    List<Item> items = new ArrayList<>();

    @ElementCollection
    @CollectionTable(name = "tags")
    Set<String> tags = new HashSet<>();

    @ManyToOne(cascade = CascadeType.REFRESH)
    Coupon coupon;

    @ManyToOne
    @JoinColumn(name = "owner_login", referencedColumnName = "login")
    Owner owner;

    @ManyToOne
    @JoinTable(
        name = "couriers",
        joinColumns = @JoinColumn(name = "cart_id"),
        inverseJoinColumns = @JoinColumn(name = "owner_id"))
    Owner courier;

    @OneToOne(mappedBy = "cart")
    Wallet wallet;
  }

  @Embeddable
  static class Address {
    Integer zip;
    String city;
    @Embedded Floor floor;
  }

  @Embeddable
  record Floor(Integer storey, String door) {}

  @Embeddable
  record Weight(int grams) {}

  /** It has no equals. */
  public static class Extras implements Serializable {
    private static final long serialVersionUID = 1;

    public int gifts;
  }

  /** Its values have no equals. */
  static class Texts implements AttributeConverter<StringBuilder, String> {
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
  @SQLRestriction("not hidden")
  @FilterDef(name = "large")
  static class Item {
    @Id long id;
    int amount;
    boolean hidden;

    @ManyToOne(fetch = FetchType.LAZY)
    Cart cart;
  }

  @Entity(name = "coupons")
  static class Coupon {
    @Id long id;
    @Version int version;
    int uses;
  }

  @Entity(name = "owners")
  static class Owner {
    @Id long id;

    @Column(unique = true)
    String login;

    int credit;
  }

  @Entity(name = "payments")
  @Inheritance(strategy = InheritanceType.JOINED)
  static class Payment {
    @Id long id;
    int amount;

    @ManyToOne(fetch = FetchType.LAZY)
    Item item;
  }

  @Entity(name = "cards")
  static class Card extends Payment {
    int fee;
  }

  @Entity(name = "wallets")
  static class Wallet {
    @Id long id;

    @OneToOne(fetch = FetchType.LAZY)
    @MapsId
    @JoinColumn(name = "id")
    Cart cart;

    int coins;
  }

  @Entity(name = "seats")
  @IdClass(Place.class)
  static class Seat {
    @Id long hall;
    @Id long id;
    int price;
  }

  record Place(long hall, long id) implements Serializable {}

  @Entity(name = "notes")
  static class Note {
    @EmbeddedId Page page;
    int words;

    @Convert(converter = Texts.class)
    StringBuilder text;

    @JdbcTypeCode(SqlTypes.JSON)
    Extras extras;
  }

  @Embeddable
  record Page(long id, int number) implements Serializable {}

  @Entity(name = "shares")
  @IdClass(Stake.class)
  static class Share {
    @Id @ManyToOne Owner owner;
    @Id long id;
    int percent;
  }

  record Stake(long owner, long id) implements Serializable {}

  @Entity(name = "rates")
  @Immutable
  static class Rate {
    @Id long id;
    int percent;
  }

  @Entity(name = "posts")
  @DynamicUpdate
  static class Post {
    @Id long id;
    int views;
    int likes;
  }

  /** It has no table, and only native queries give it. */
  @Entity(name = "sums")
  static class Sum {
    @Id long id;
    long amount;
  }

  /** Replaces all rows. Each table then has the id 1, and some also have 2 to 4. */
  static synchronized void fill() {
    if (!hasTables) {
      Application.jdbc()
          .execute(
              """
              create table carts (id bigint primary key, total int, seen timestamptz, price numeric(38, 2),
                terms oid, zip int, city text, storey int, door text, grams int,
                coupon_id bigint, owner_login text);
              create table items (id bigint primary key, amount int, hidden boolean, cart_id bigint);
              create table tags (carts_id bigint, tags text);
              create table coupons (id bigint primary key, version int, uses int);
              create table owners (id bigint primary key, login text, credit int);
              create table couriers (cart_id bigint primary key, owner_id bigint);
              create table payments (id bigint primary key, amount int, item_id bigint);
              create table cards (id bigint primary key, fee int);
              create table wallets (id bigint primary key, coins int);
              create table seats (hall bigint, id bigint, price int);
              create table notes (id bigint, number int, words int, text text, extras jsonb);
              create table shares (owner_id bigint, id bigint, percent int);
              create table rates (id bigint primary key, percent int);
              create table posts (id bigint primary key, views int, likes int)\
              """);
      hasTables = true;
    }
    var deletes = TABLES.stream().map(table -> "delete from " + table + ";").toList();
    Application.jdbc()
        .execute(
            String.join("", deletes)
                + """
                insert into carts select k, 0, '2020-01-01Z', 1, lo_from_bytea(0, 'terms'), 1, 'Oslo', 1, 'a',
                  1, 1, 'owner1' from generate_series(1, 2) k;
                insert into items values (1, 1, false, 1), (2, 2, false, 1), (3, 3, true, 1), (4, 4, false, 2);
                insert into tags values (1, 'gift');
                insert into coupons values (1, 0, 0), (2, 0, 0);
                insert into owners values (1, 'owner1', 10), (2, 'owner2', 20);
                insert into couriers values (1, 1);
                insert into payments values (1, 0, 1), (2, 0, 3);
                insert into cards values (1, 0);
                insert into wallets values (1, 0);
                insert into seats values (1, 1, 0), (1, 2, 0);
                insert into notes select 1, k, 0, 'fragile', '{"gifts": 0}' from generate_series(1, 2) k;
                insert into shares values (1, 1, 0), (2, 1, 0);
                insert into rates values (1, 5);
                insert into posts values (1, 0, 0)\
                """);
  }
}
