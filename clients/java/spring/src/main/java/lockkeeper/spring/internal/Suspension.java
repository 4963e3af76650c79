package lockkeeper.spring.internal;

import java.util.ArrayList;
import java.util.List;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.transaction.support.TransactionSynchronization;

/** Remembers the connections of a suspended transaction, which keeps its rows locked. */
final class Suspension implements TransactionSynchronization {
  private static final ThreadLocal<Suspension> INNERMOST = new ThreadLocal<>();

  private Suspension outer;
  private List<ConnectionHolder> connections = List.of();

  /** Returns those of all suspended transactions of this thread. */
  static List<ConnectionHolder> connections() {
    List<ConnectionHolder> all = new ArrayList<>();
    for (var each = INNERMOST.get(); each != null; each = each.outer) all.addAll(each.connections);
    return all;
  }

  @Override
  public void suspend() {
    connections = ManagedConnections.all();
    outer = INNERMOST.get();
    INNERMOST.set(this);
  }

  @Override
  public void resume() {
    if (outer == null) INNERMOST.remove();
    else INNERMOST.set(outer);
  }
}
