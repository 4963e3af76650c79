package bench;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.DoubleStream;
import lockkeeper.Claim;
import lockkeeper.Keeper;

/**
 * The driver of the benchmark, without idle sessions or a fixed rate. Deployment.driver in
 * system.ts has the contract.
 */
public final class Driver {
  private static final String FIXTURE = "fixture/name-0";
  private static final String FIXTURE_PREFIX = "fixture/name-";
  private static final int FIXTURE_COUNT = 100;
  private static final Duration RESULT_TTL = Duration.ofMillis(100);

  private final Scanner input = new Scanner(System.in, UTF_8);
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final AtomicLong keys = new AtomicLong();
  private final Keeper keeper;
  private String cycle = "";
  private String result = "";
  private long beginNs;
  private int measuredMs;

  private Driver(Keeper keeper) {
    this.keeper = keeper;
  }

  public static void main(String[] arguments) throws Exception {
    try (var keeper = Keeper.connect(arguments[0])) {
      var driver = new Driver(keeper);
      try {
        while (driver.input.hasNextLine()) driver.runRound();
      } finally {
        driver.threads.shutdownNow();
      }
    }
  }

  private void runRound() throws InterruptedException, ExecutionException {
    var round = input.nextLine().split(" ", 7);
    beginNs = System.nanoTime() + MILLISECONDS.toNanos(Long.parseLong(round[1]));
    measuredMs = Integer.parseInt(round[2]);
    cycle = round[3];
    result = "r".repeat(Integer.parseInt(round[6]));
    List<Future<double[]>> workers = new ArrayList<>();
    for (int k = 0; k < Integer.parseInt(round[4]); k++) {
      boolean isShared = cycle.equals("hot") || cycle.equals("semaphore");
      var name = ProcessHandle.current().pid() + "/" + (isShared ? cycle : String.valueOf(k));
      var padding = "n".repeat(Math.max(0, Integer.parseInt(round[5]) - name.length()));
      workers.add(
          threads.submit(() -> cycle.equals("schedule") ? hostSchedule() : work(padding + name)));
    }
    MILLISECONDS.sleep((long) -nowMs());
    System.out.println("begin");
    MILLISECONDS.sleep((long) (measuredMs - nowMs()));
    System.out.println("end 0");
    input.nextLine();
    for (var worker : workers) {
      double[] times = worker.get();
      var lines = new StringBuilder();
      for (int k = 0; k < times.length; k++) lines.append(times[k]).append(k % 3 == 2 ? '\n' : ' ');
      System.out.print(lines);
    }
    System.out.println("done");
  }

  /** Returns three times for each cycle. */
  private double[] work(String name) throws InterruptedException {
    var times = DoubleStream.builder();
    BlockingQueue<Long> tokens = new LinkedBlockingQueue<>();
    var observer = threads.submit(() -> observe(name, tokens));
    for (double dueMs = nowMs(); dueMs < measuredMs; dueMs = nowMs()) {
      runCycle(name, tokens);
      double endedMs = nowMs();
      if (endedMs >= 0) times.add(dueMs).add(endedMs).add(endedMs);
    }
    observer.cancel(true);
    return times.build().toArray();
  }

  /** Returns three times for each run. */
  private double[] hostSchedule() throws InterruptedException {
    var times = DoubleStream.builder();
    var schedule = keeper.schedule("each-second").cron("* * * * * *");
    var started =
        schedule.start(
            run -> {
              double calledMs = nowMs();
              double delayMs =
                  Duration.between(run.due().orElseThrow(), Instant.now()).toNanos() / 1e6;
              if (calledMs >= 0) times.add(calledMs - delayMs).add(calledMs).add(calledMs);
              return "done";
            });
    MILLISECONDS.sleep((long) (measuredMs - nowMs()));
    started.stop();
    return times.build().toArray();
  }

  private boolean observe(String name, BlockingQueue<Long> tokens) throws InterruptedException {
    if (cycle.equals("watch"))
      keeper.election(name).observe(leader -> leader.ifPresent(each -> tokens.add(each.token())));
    return true;
  }

  private void runCycle(String name, BlockingQueue<Long> tokens) throws InterruptedException {
    switch (cycle) {
      case "own", "hot" -> keeper.lock(name).close();
      case "semaphore" -> keeper.acquire(Claim.permits(name, 1, 4)).close();
      case "election", "watch" -> {
        try (var term = keeper.election(name).campaign("value")) {
          boolean isSeen = !cycle.equals("watch");
          while (!isSeen) isSeen = tokens.take() == term.token();
        }
      }
      case "once" -> keeper.once(name + "/" + keys.incrementAndGet(), RESULT_TTL).run(key -> result);
      case "list" -> {
        int count = keeper.list(FIXTURE_PREFIX).size();
        if (count != FIXTURE_COUNT)
          throw new IllegalStateException("the list has " + count + " names");
      }
      default -> {
        if (keeper.election(FIXTURE).leader().isEmpty())
          throw new IllegalStateException("the name is free");
      }
    }
  }

  private double nowMs() {
    return (System.nanoTime() - beginNs) / 1e6;
  }
}
