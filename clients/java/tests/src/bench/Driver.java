package bench;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.DoubleStream;
import lockkeeper.Keeper;

/**
 * The driver of the benchmark, without idle sessions or a fixed rate. Deployment.driver in
 * system.ts has the contract.
 */
public final class Driver {
  private final Scanner input = new Scanner(System.in, UTF_8);

  /** Its threads outlive a round, so that none starts in the measured time. */
  private final ExecutorService threads;

  private final List<Callable<double[]>> workers = new ArrayList<>();
  private long beginNs;
  private int measuredMs;

  private Driver(List<Keeper> keepers, int count, boolean isHot) {
    threads = Executors.newFixedThreadPool(count);
    for (int k = 0; k < count; k++) {
      var keeper = keepers.get(k % keepers.size());
      var name = ProcessHandle.current().pid() + "/" + (isHot ? "all" : k);
      workers.add(() -> work(keeper, name));
    }
  }

  public static void main(String[] arguments) throws Exception {
    List<Keeper> keepers = new ArrayList<>();
    while (keepers.size() < Integer.parseInt(arguments[3]))
      keepers.add(Keeper.connect(arguments[0]));
    var driver = new Driver(keepers, Integer.parseInt(arguments[2]), arguments[1].equals("hot"));
    try {
      while (driver.input.hasNextLine()) driver.runRound();
    } finally {
      driver.threads.shutdownNow();
      keepers.forEach(Keeper::close);
    }
  }

  private void runRound() throws InterruptedException, ExecutionException {
    var round = input.nextLine().split(" ", 3);
    beginNs = System.nanoTime() + MILLISECONDS.toNanos(Long.parseLong(round[1]));
    measuredMs = Integer.parseInt(round[2]);
    var results = workers.stream().map(threads::submit).toList();
    MILLISECONDS.sleep((long) -nowMs());
    System.out.println("begin");
    MILLISECONDS.sleep((long) (measuredMs - nowMs()));
    System.out.println("end 0");
    input.nextLine();
    for (var result : results) {
      double[] times = result.get();
      var lines = new StringBuilder();
      for (int k = 0; k < times.length; k++) lines.append(times[k]).append(k % 3 == 2 ? '\n' : ' ');
      System.out.print(lines);
    }
    System.out.println("done");
  }

  /** Returns three times for each cycle. */
  private double[] work(Keeper keeper, String name) throws InterruptedException {
    var times = DoubleStream.builder();
    for (double dueMs = nowMs(); dueMs < measuredMs; dueMs = nowMs()) {
      var lock = keeper.lock(name);
      double grantedMs = nowMs();
      lock.close();
      double endedMs = nowMs();
      if (endedMs >= 0) times.add(dueMs).add(grantedMs).add(endedMs);
    }
    return times.build().toArray();
  }

  private double nowMs() {
    return (System.nanoTime() - beginNs) / 1e6;
  }
}
