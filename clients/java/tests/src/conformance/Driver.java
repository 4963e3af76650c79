package conformance;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonParser;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import lockkeeper.Claim;
import lockkeeper.ClaimInfo;
import lockkeeper.Election;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.Keeper;
import lockkeeper.LockkeeperException;
import lockkeeper.NameInfo;
import lockkeeper.NotDoneException;
import lockkeeper.Outcome;
import lockkeeper.Participant;
import lockkeeper.jdbc.PostgresGuard;

/**
 * The Java driver of the conformance suite. Each command has a thread, and a cancellation
 * interrupts it.
 */
public final class Driver {
  private static final Gson GSON = new GsonBuilder().serializeNulls().create();
  private static final PrintStream OUT = new PrintStream(System.out, true, UTF_8);
  private static final Duration HOUR = Duration.ofHours(1);
  private static final Map<ErrorCode, String> KINDS =
      Map.of(
          ErrorCode.UNAVAILABLE,
          "unavailable",
          ErrorCode.LOCK_LOST,
          "lost",
          ErrorCode.CLOSED,
          "closed",
          ErrorCode.NO_RESULT,
          "no result",
          ErrorCode.MISSED,
          "missed",
          ErrorCode.WORK_FAILED,
          "other");

  private final Map<Integer, Thread> calls = new ConcurrentHashMap<>();
  private final Map<Long, Deque<Held>> locks = new ConcurrentHashMap<>();
  private final Map<String, PostgresGuard> guards = new ConcurrentHashMap<>();
  private final CountDownLatch proceed = new CountDownLatch(1);
  private volatile Keeper keeper;

  public static void main(String[] arguments) throws IOException {
    var driver = new Driver();
    var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (var line = input.readLine(); line != null; line = input.readLine()) {
      var command = GSON.fromJson(line, Command.class);
      var thread = new Thread(() -> driver.reply(command));
      driver.calls.put(command.id(), thread);
      thread.setDaemon(true);
      thread.start();
    }
  }

  private void reply(Command command) {
    Map<String, Object> reply = new HashMap<>(Map.of("id", command.id()));
    try {
      reply.put("value", perform(command));
    } catch (LockkeeperException error) {
      reply.put(
          "error",
          describe(KINDS.getOrDefault(error.code(), error.code().name()), error.outcome(), error));
    } catch (InterruptedException error) {
      reply.put("error", describe("cancelled", Outcome.NOT_DONE, error));
    } catch (TimeoutException error) {
      reply.put("error", describe("timeout", Outcome.NOT_DONE, error));
    }
    calls.remove(command.id());
    OUT.println(GSON.toJson(reply));
  }

  private Object perform(Command c) throws InterruptedException, TimeoutException {
    var held = handleOf(c);
    return switch (c.op()) {
      case "lock" -> keep(lock(c));
      case "permits" ->
          keep(keeper.acquire(withOptions(c, Claim.permits(c.name(), c.permits(), c.capacity()))));
      case "campaign" -> keep(election(c).campaign(c.value()));
      case "join" -> keep(keeper.group(c.name()).join(c.value()));
      case "release" -> words(held.release());
      case "state" -> words(held.state());
      case "permitNumbers" -> held.permitNumbers();
      case "members" -> values(keeper.group(c.name()).members());
      case "leader" -> valueOf(keeper.election(c.name()).leader());
      case "get" -> textOf(keeper.get(c.name()));
      case "list" -> keeper.list(c.name()).stream().map(Driver::textOf).toList();
      case "once" -> once(c);
      default -> {
        act(c, held);
        yield null;
      }
    };
  }

  private void act(Command c, Held held) throws InterruptedException {
    switch (c.op()) {
      case "connect" -> connect(c);
      case "progress" -> held.reportProgress();
      case "close" -> keeper.close();
      case "cancel" -> Optional.ofNullable(calls.get(c.call())).ifPresent(Thread::interrupt);
      case "proceed" -> proceed.countDown();
      case "listen" -> {
        held.onUnsure(() -> event("unsure"));
        held.onReleaseRequested(note -> event("requested " + note));
      }
      case "observe" ->
          keeper.election(c.name()).observe(leader -> event("leader " + valueOf(leader)));
      case "observeGroup" ->
          keeper
              .group(c.name())
              .observe(members -> event("members " + String.join(",", values(members))));
      case "watch" ->
          keeper.watch(
              c.name(),
              each -> {
                each.state().ifPresent(state -> event(each.kind() + " " + textOf(state)));
                each.claim().ifPresent(claim -> event(each.kind() + " " + textOf(claim)));
              });
      case "update" -> held.update(c.value());
      case "stay" -> keeper.group(c.name()).stay(c.value());
      case "lead" -> election(c).lead(c.value(), leadership -> serve(c));
      case "schedule" -> schedule(c);
      case "increment" -> increment(c, held);
      default -> throw new UnsupportedOperationException(c.op());
    }
  }

  private void connect(Command c) throws InterruptedException {
    if (c.reports()) Log.listen(text -> event("report " + text));
    keeper =
        Keeper.settings()
            .addresses(c.addresses())
            .ttl(Duration.ofMillis(c.ttlMs()))
            .connectTimeout(Duration.ofMillis(c.connectTimeoutMs()))
            .lazy(c.lazy())
            .connect();
  }

  /** Returns the newest handle of the token that has not been released, or else the oldest. */
  private Held handleOf(Command c) {
    var handles = locks.get(c.token());
    if (handles == null) return null;
    return c.op().equals("release") && handles.size() > 1 ? handles.pop() : handles.peek();
  }

  private static Claim withOptions(Command c, Claim plain) {
    var claim =
        plain
            .withLockDelay(Duration.ofMillis(c.lockDelayMs()))
            .withOwner(Objects.toString(c.owner(), ""))
            .withPriority(c.priority());
    if (c.maxHoldMs() > 0) claim = claim.withMaxHold(Duration.ofMillis(c.maxHoldMs()));
    return c.reentrant() ? claim.reentrant() : claim;
  }

  private Election election(Command c) {
    var election = keeper.election(c.name()).withLockDelay(Duration.ofMillis(c.lockDelayMs()));
    return c.maxHoldMs() > 0 ? election.withMaxHold(Duration.ofMillis(c.maxHoldMs())) : election;
  }

  private Held lock(Command c) throws InterruptedException, TimeoutException {
    var names =
        Stream.concat(Stream.of(c.name()), Stream.ofNullable(c.also()).flatMap(List::stream))
            .toArray(String[]::new);
    var claim =
        withOptions(c, c.shared() ? Claim.shared(names) : Claim.exclusive(names))
            .withMinHold(Duration.ofMillis(c.minHoldMs()));
    if (!c.isTry() && c.waitMs() == 0) return keeper.acquire(claim);
    return keeper
        .tryAcquire(claim, Duration.ofMillis(c.waitMs()))
        .orElseThrow(TimeoutException::new);
  }

  private Object once(Command c) throws InterruptedException {
    var once = keeper.once(c.name(), HOUR).withFingerprint(Objects.toString(c.fingerprint(), ""));
    if (c.lockDelayMs() > 0) once = once.withLockDelay(Duration.ofMillis(c.lockDelayMs()));
    if (c.maxHoldMs() > 0) once = once.withMaxHold(Duration.ofMillis(c.maxHoldMs()));
    var json =
        once.runJson(
            held -> {
              keep(held);
              if (c.url() == null) work(c);
              else increment(c, held);
              if (c.ends() != null) fail(c.name(), c.ends(), held);
              return Objects.toString(c.result(), c.json());
            });
    return json == null || c.json() != null ? json : JsonParser.parseString(json);
  }

  private void schedule(Command c) throws InterruptedException {
    var schedule = keeper.schedule(c.name()).atLeast(Duration.ofMillis(c.atLeastMs()));
    if (c.timeZone() != null) schedule = schedule.cron(c.cron(), ZoneId.of(c.timeZone()));
    else if (c.cron() != null) schedule = schedule.cron(c.cron());
    if (c.everyMs() != 0) schedule = schedule.every(Duration.ofMillis(c.everyMs()));
    if (c.atMostMs() != 0) schedule = schedule.atMost(Duration.ofMillis(c.atMostMs()));
    if (c.queues()) schedule = schedule.queueWhenLate();
    if (c.strict() != null && !c.strict()) schedule = schedule.repeatable();
    schedule
        .withLabel(Objects.toString(c.label(), ""))
        .onError(error -> {
          var kind = KINDS.getOrDefault(error.code(), error.code().name());
          event("%s: error %s, %s: %s".formatted(c.name(), kind, words(error.outcome()), error));
        })
        .run(run -> {
          long dueMs = run.due().map(Instant::toEpochMilli).orElse(0L);
          event(c.name() + ": run " + run.lock().token() + " for " + dueMs);
          awaitProceed(c);
          work(c);
          return c.ends() == null ? null : fail(c.name(), c.ends(), run.lock());
        });
  }

  /** Returns whether the thread was interrupted meanwhile. */
  private boolean awaitProceed(Command c) {
    boolean wasInterrupted = false;
    while (c.pauses() && proceed.getCount() > 0) {
      try {
        proceed.await();
      } catch (InterruptedException loss) {
        wasInterrupted = true;
      }
    }
    return wasInterrupted;
  }

  private String fail(String name, String how, Held held) throws InterruptedException {
    if (how.equals("not done")) throw new NotDoneException("declined");
    if (how.equals("nested not done"))
      return keeper.once(name + "/inner", HOUR).run(inner -> fail(name, "not done", inner));
    var lost = new CountDownLatch(1);
    held.onLost(error -> lost.countDown());
    if (how.equals("when stopped")) lost.await();
    throw new IllegalStateException(how);
  }

  private void increment(Command c, Held held) {
    var guard =
        guards.computeIfAbsent(
            c.url(), url -> new PostgresGuard(Pools.open(url), Duration.ofMinutes(1)));
    guard.install();
    if (c.ownTransaction()) {
      incrementInOwnTransaction(guard, c.name(), held);
      return;
    }
    guard.transaction(
        held,
        transaction -> {
          var row =
              transaction.prepare("select n from counters where name = ?", c.name()).executeQuery();
          row.next();
          work(c);
          transaction.update(
              "update counters set n = ? where name = ?", row.getInt(1) + 1, c.name());
          return c.sql() != null && transaction.prepare(c.sql()).execute();
        });
  }

  private static void incrementInOwnTransaction(PostgresGuard guard, String name, Held held) {
    var outcome = Outcome.NOT_DONE;
    try (var connection = guard.dataSource().getConnection();
        var update = connection.prepareStatement("update counters set n = n + 1 where name = ?")) {
      connection.setAutoCommit(false);
      guard.fence(held, connection);
      update.setString(1, name);
      update.executeUpdate();
      outcome = Outcome.UNKNOWN;
      connection.commit();
    } catch (SQLException error) {
      throw new LockkeeperException(ErrorCode.DATABASE, outcome, error.getMessage(), error);
    }
  }

  private void work(Command c) throws InterruptedException {
    event("working");
    if (c.pauses()) proceed.await();
    if (c.fails()) throw new IllegalStateException("the work has failed");
  }

  private void serve(Command c) throws InterruptedException {
    event("term begins");
    try {
      if (!awaitProceed(c)) Thread.sleep(Long.MAX_VALUE);
    } finally {
      event("term ends");
    }
  }

  private long keep(Held held) {
    locks.computeIfAbsent(held.token(), token -> new ConcurrentLinkedDeque<>()).push(held);
    held.onLost(
        error -> {
          if (held.state() == Held.State.LOST) event("lost " + error.getMessage());
        });
    return held.token();
  }

  private static void event(String text) {
    OUT.println(GSON.toJson(Map.of("event", text)));
  }

  private static Map<String, String> describe(String kind, Outcome outcome, Exception error) {
    return Map.of("kind", kind, "outcome", words(outcome), "message", error.toString());
  }

  private static String words(Enum<?> value) {
    return value.name().toLowerCase(Locale.ROOT).replace('_', ' ');
  }

  private static String textOf(NameInfo state) {
    var claims =
        Stream.of(state.holders(), state.waiters(), state.members())
            .map(list -> String.join(",", list.stream().map(Driver::textOf).toList()))
            .toList();
    var counts = state.holderCount() + "/" + state.waiterCount() + "/" + state.memberCount();
    return state.name() + " " + counts + " " + String.join(";", claims);
  }

  private static String textOf(ClaimInfo c) {
    return "%d:%d:%s:%s:%s:%s"
        .formatted(c.id(), c.token(), c.mode(), c.value(), c.label(), c.owner());
  }

  private static String valueOf(Optional<Participant> leader) {
    return leader.map(Participant::value).orElse("none");
  }

  private static List<String> values(List<Participant> members) {
    return members.stream().map(Participant::value).toList();
  }
}
