package lockkeeper.spring.internal;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import lockkeeper.Held;
import lockkeeper.Keeper;
import lockkeeper.internal.Hold;
import lockkeeper.internal.HoldObserver;
import lockkeeper.internal.Reports;

/**
 * Passes the holds of one keeper to the transaction of their thread, and knows how that keeper
 * treats a mistake. It is also loaded in programs without Spring.
 */
public final class TransactionObserver implements HoldObserver {
  public static final boolean HAS_TRANSACTIONS =
      isPresent("org.springframework.transaction.support.TransactionSynchronizationManager");
  static final boolean HAS_JDBC = isPresent("org.springframework.jdbc.datasource.ConnectionHolder");
  static final boolean HAS_HIBERNATE =
      isPresent("org.springframework.orm.jpa.EntityManagerHolder")
          && isPresent("org.hibernate.Session");

  /** This serves a keeper whose class loader does not find the services of this module. */
  private static final TransactionObserver FALLBACK = new TransactionObserver();

  private final Set<Mistake> reported = ConcurrentHashMap.newKeySet();
  private volatile boolean isStrict;

  public static void makeStrict(Keeper keeper) {
    boolean isMock = HoldObserver.of(keeper) == null;
    if (isMock) return;
    if (!(HoldObserver.of(keeper) instanceof TransactionObserver observer)) {
      throw new IllegalStateException(
          "lockkeeper.strict cannot be enforced; load lockkeeper-client and lockkeeper-spring with"
              + " one class loader, and keep META-INF/services of the latter");
    }
    observer.isStrict = true;
  }

  static TransactionObserver of(Held lock) {
    return Hold.of(lock).observer() instanceof TransactionObserver observer ? observer : FALLBACK;
  }

  boolean isStrict() {
    return isStrict;
  }

  void warnOnce(Mistake mistake, Held lock) {
    if (reported.add(mistake)) Reports.warn(mistake.describe(lock));
  }

  @Override
  public void onAcquired(Held lock) {
    if (!HAS_TRANSACTIONS) return;
    var transaction = OpenTransaction.watch();
    if (transaction == null) OldEntities.onAcquired(lock);
    else transaction.onAcquired(lock);
  }

  @Override
  public void onReleasing(Held lock) {
    if (!HAS_TRANSACTIONS) return;
    var transaction = OpenTransaction.watch();
    if (transaction != null) transaction.onReleasing(lock);
  }

  private static boolean isPresent(String className) {
    try {
      Class.forName(className);
      return true;
    } catch (ClassNotFoundException | LinkageError absent) {
      return false;
    }
  }
}
