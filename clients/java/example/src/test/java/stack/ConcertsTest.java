package stack;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static stack.Application.bean;
import static stack.Application.jdbc;

import jakarta.persistence.CascadeType;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.FetchType;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.OneToMany;
import jakarta.persistence.PostLoad;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import lockkeeper.Held;
import lockkeeper.Keeper;
import lockkeeper.spring.TransactionFence;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.core.env.Environment;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

/** Runs the controller of the page on Spring, which loads an entity before its lock. */
@Timeout(240)
class ConcertsTest {
  @Entity(name = "concerts")
  static class Concert {
    @Id long id;
    boolean cancelled;
    int revenue;
    transient String summary;

    @OneToMany(mappedBy = "concert", cascade = CascadeType.ALL, fetch = FetchType.EAGER)
    List<Ticket> tickets = new ArrayList<>();

    /** A lock would be refused if it had to refresh this entity after a sale. */
    @PostLoad
    void summarize() {
      summary = "revenue: " + revenue;
    }
  }

  @Entity(name = "tickets")
  static class Ticket {
    @Id
    @GeneratedValue(strategy = GenerationType.IDENTITY)
    Long id;

    @ManyToOne Concert concert;
  }

  interface Concerts extends JpaRepository<Concert, Long> {}

  static class Office {
    @Autowired TransactionFence fence;
    @Autowired Concerts concerts;

    /** Each concert has one seat. */
    @Transactional
    public boolean sellSeat(Held lock, long id) {
      fence.join(lock);
      var concert = concerts.findById(id).orElseThrow();
      if (!concert.tickets.isEmpty()) return false;
      var ticket = new Ticket();
      ticket.concert = concert;
      concert.revenue += 50;
      return concert.tickets.add(ticket);
    }
  }

  @RestController
  static class Web {
    @Autowired Keeper keeper;
    @Autowired Office office;
    @Autowired Concerts concerts;
    @Autowired EntityManager entityManager;

    @PostMapping("/concerts/{id}/tickets")
    boolean book(@PathVariable("id") long id) throws InterruptedException {
      if (concerts.findById(id).orElseThrow().cancelled) return false;
      entityManager.clear();
      try (var lock = keeper.lock("concerts/" + id)) {
        return office.sellSeat(lock, id);
      }
    }
  }

  @Test
  void sellsTheLastSeatToOneOfTwoRequestsThatHaveBothLoadedTheConcert() throws Exception {
    jdbc()
        .execute(
            """
            create table concerts as select 1::bigint as id, false as cancelled, 0 as revenue;
            create table tickets (id bigserial primary key, concert_id bigint)\
            """);
    var port = bean(Environment.class).getProperty("local.server.port");
    var request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/concerts/1/tickets"))
            .POST(HttpRequest.BodyPublishers.noBody())
            .build();
    var keeper = bean(Keeper.class);
    List<CompletableFuture<HttpResponse<String>>> replies = new ArrayList<>();
    try (var client = HttpClient.newHttpClient();
        var _ = keeper.lock("concerts/1")) {
      for (int k = 0; k < 2; k++)
        replies.add(client.sendAsync(request, HttpResponse.BodyHandlers.ofString()));
      while (keeper.get("concerts/1").waiterCount() < 2) Thread.sleep(20);
    }
    var bodies = replies.stream().map(reply -> reply.join().body()).sorted().toList();
    assertEquals(List.of("false", "true"), bodies);
    assertEquals(1, jdbc().queryForObject("select count(*) from tickets", Integer.class));
  }
}
