package stack;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static stack.Application.bean;
import static stack.Application.jdbc;
import static stack.Steps.inOtherThread;
import static stack.Steps.transaction;

import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import jakarta.persistence.PostLoad;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import lockkeeper.ErrorCode;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import org.hibernate.annotations.JdbcTypeCode;
import org.hibernate.type.SqlTypes;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import stack.Requests.Step;

/** A lock calls {@code @PostLoad} again after another transaction has changed a column. */
@Timeout(240)
class PostLoadTest {
  @Entity(name = "patients")
  static class Patient {
    @Id long id;
    int visits;
    String card;
    @Embedded Ward ward;

    @JdbcTypeCode(SqlTypes.JSON)
    Chart chart;

    transient int priority;
    final transient byte[] key = {1};
    final transient List<String> notes = new ArrayList<>();
    final transient Map<String, List<Integer>> doses = new HashMap<>();
    transient Consumer<Patient> callback = _ -> {};

    @PostLoad
    void onLoad() {
      callback.accept(this);
    }

    String state() {
      return List.of(visits, card, ward.room, ward.bed, chart.pulse, priority, key[0], notes, doses)
          .toString();
    }
  }

  @Embeddable
  static class Ward {
    int room;
    int bed;
  }

  static class Chart {
    public int pulse;

    /** Without this, Hibernate would write the entity at each commit. */
    @Override
    public boolean equals(Object other) {
      return other instanceof Chart chart && chart.pulse == pulse;
    }

    @Override
    public int hashCode() {
      return pulse;
    }
  }

  /** It stands for a bean that a listener has given to an entity. */
  private static final class Audit implements Consumer<Patient> {
    int loads;

    @Override
    public void accept(Patient patient) {
      loads++;
      patient.card = String.valueOf(patient.card.toCharArray());
      patient.notes.clear();
      patient.notes.add("mine");
    }
  }

  private final Keeper keeper = bean(Keeper.class);
  private final EntityManager entities = bean(EntityManager.class);
  private final Step lock = () -> keeper.lock("patients").close();
  private final Step rival =
      () ->
          inOtherThread(
              () -> jdbc().update("update patients set visits = 100, room = 2 where id = 1"));

  @BeforeEach
  void fill() {
    jdbc()
        .execute(
            """
            create table if not exists patients (id bigint, visits int, card text, room int, bed int, chart jsonb);
            delete from patients;
            insert into patients select k, 0, '4111', 1, 1, '{"pulse": 60}' from generate_series(1, 2) k\
            """);
  }

  private Patient load(long id, Consumer<Patient> callback) {
    var patient = entities.find(Patient.class, id);
    patient.priority = 2;
    patient.notes.add("mine");
    patient.doses.put("aspirin", new ArrayList<>(List.of(1)));
    patient.callback = callback;
    return patient;
  }

  private static String stored() {
    var query = "select concat_ws(' ', visits, card, room, bed) from patients where id = 1";
    return jdbc().queryForObject(query, String.class);
  }

  private void assertRefused(String cause) {
    var error = assertThrows(LockkeeperException.class, lock::run);
    assertEquals(ErrorCode.CONFLICT, error.code());
    assertTrue(error.getMessage().matches(".*@PostLoad %s.*lock first.*".formatted(cause)), cause);
  }

  @Test
  void putsTheEntitiesBackAndRefusesTheLockIfTheCallChangesAnythingOrThrows() throws Exception {
    Map<String, Consumer<Patient>> callbacks =
        Map.of(
            "changes card", patient -> patient.card += " decoded",
            "changes priority of .* 1", patient -> patient.priority = patient.visits,
            "changes priority of .* 2", _ -> entities.find(Patient.class, 2L).priority++,
            "changes ward", patient -> patient.ward.bed++,
            "changes chart", patient -> patient.chart.pulse++,
            "changes key", patient -> patient.key[0]++,
            "changes notes", patient -> patient.notes.add("again"),
            "changes doses", patient -> patient.doses.get("aspirin").clear(),
            "fails with", patient -> Integer.parseInt(patient.card += " decoded"));
    for (var each : callbacks.entrySet()) {
      fill();
      transaction(
              () -> {
                var patients = List.of(load(1, each.getValue()), load(2, _ -> {}));
                var before = patients.stream().map(Patient::state).toList();
                var ward = patients.getFirst().ward;
                rival.run();
                for (int attempt = 0; attempt < 2; attempt++) assertRefused(each.getKey());
                assertEquals(before, patients.stream().map(Patient::state).toList());
                assertSame(ward, patients.getFirst().ward);
              })
          .run();
      assertEquals("100 4111 2 1", stored());
    }
  }

  @Test
  void givesAdviceThatHelpsAProgramWhichHasLockedFirstAndChangedTheRowItself() throws Exception {
    transaction(
            () -> keeper.lock("patients/1").close(),
            () -> {
              load(1, patient -> patient.priority = patient.visits);
              entities.createQuery("update patients set visits = 7").executeUpdate();
              var message = assertThrows(LockkeeperException.class, lock::run).getMessage();
              assertFalse(message.contains("another transaction"), message);
              assertTrue(message.contains("clear the EntityManager before the lock"), message);
              entities.clear();
            },
            lock,
            () -> entities.find(Patient.class, 1L).visits++)
        .run();
    assertEquals("8 4111 1 1", stored());
  }

  @Test
  void onlyPutsTheEntityBackAtARelease() throws Exception {
    Steps.ofBatch(
            () -> {
              Patient patient;
              try (var _ = keeper.lock("patients")) {
                patient = load(1, each -> each.card += " decoded");
                patient.ward.bed = 5;
                rival.run();
              }
              assertEquals("0 4111", patient.visits + " " + patient.card);
              assertRefused("changes card");
            })
        .run();
  }

  @Test
  void makesAHarmlessCallOnlyIfAColumnHasChanged() throws Exception {
    var audit = new Audit();
    Step visit = () -> entities.find(Patient.class, 1L).visits++;
    transaction(() -> load(1, audit), lock, rival, lock, lock, visit).run();
    assertEquals(1, audit.loads);
    assertEquals("101 4111 2 1", stored());
  }
}
