package stack;

import java.net.URI;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import org.springframework.core.env.Environment;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Runs a part of a test in a real HTTP request, which has open-in-view. */
@RestController
class Requests {
  interface Step {
    void run() throws Exception;
  }

  private volatile Runnable next;

  @GetMapping("/")
  void serve() {
    next.run();
  }

  static void inRequest(Step step) throws Exception {
    var task =
        new FutureTask<Void>(
            () -> {
              step.run();
              return null;
            });
    Application.bean(Requests.class).next = task;
    var port = Application.bean(Environment.class).getProperty("local.server.port");
    URI.create("http://127.0.0.1:" + port).toURL().openStream().close();
    try {
      task.get();
    } catch (ExecutionException failure) {
      throw failure.getCause() instanceof Exception cause ? cause : failure;
    }
  }
}
