package stack;

import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.ClassUtils;
import stack.Requests.Step;

/** Composes the programs of the tests. */
final class Steps {
  private Steps() {}

  static Step all(Step... steps) {
    return () -> {
      for (var step : steps) step.run();
    };
  }

  static Step in(TransactionTemplate transactions, Step... steps) {
    return () -> transactions.executeWithoutResult(tx -> unchecked(all(steps)));
  }

  static Step transaction(Step... steps) {
    return in(Application.transactions(), steps);
  }

  static Step with(int propagation, Step... steps) {
    var transactions = Application.transactions();
    transactions.setPropagationBehavior(propagation);
    return in(transactions, steps);
  }

  static Step request(Step... steps) {
    return () -> Requests.inRequest(all(steps));
  }

  static Step ofBatch(Step... steps) throws Exception {
    var type = "org.springframework.batch.%ssupport.transaction.ResourcelessTransactionManager";
    var infix = ClassUtils.isPresent(type.formatted(""), null) ? "" : "infrastructure.";
    var manager = Class.forName(type.formatted(infix)).asSubclass(PlatformTransactionManager.class);
    return in(new TransactionTemplate(manager.getConstructor().newInstance()), steps);
  }

  static void unchecked(Step step) {
    try {
      step.run();
    } catch (Exception error) {
      throw error instanceof RuntimeException own ? own : new IllegalStateException(error);
    }
  }

  /** The result is the error of the step, or null. */
  static Future<Exception> start(Step step) {
    var task =
        new FutureTask<>(
            () -> {
              try {
                step.run();
                return null;
              } catch (Exception error) {
                return error;
              }
            });
    new Thread(task).start();
    return task;
  }

  static <T> T inOtherThread(Callable<T> call) throws ExecutionException, InterruptedException {
    var task = new FutureTask<>(call);
    new Thread(task).start();
    return task.get();
  }
}
