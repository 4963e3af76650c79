package lockkeeper;

import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import lockkeeper.v1.ChangeKind;
import lockkeeper.v1.ClaimMode;
import lockkeeper.v1.ClaimRole;

/** Chooses one leader among the programs that stand under a name, in the order of their arrival. */
public final class Election {
  /** The work of a leader. */
  @FunctionalInterface
  public interface Term {
    /** Works until it is finished or its thread is interrupted. */
    void serve(Held leadership) throws Exception;
  }

  private final Keeper keeper;
  private final Reads reads;

  Election(Keeper keeper, String name) {
    this.keeper = keeper;
    reads = new Reads(keeper, name);
  }

  /** Waits until this program leads. The others can read the value, such as its address. */
  public Held campaign(String value) throws InterruptedException {
    return keeper.acquire(Claim.withValue(ClaimMode.CLAIM_MODE_EXCLUSIVE, reads.name(), value));
  }

  /**
   * Runs the term in a new thread whenever this program leads. After a loss, it interrupts that
   * thread, waits for it, and stands again. It resigns and ends when a term returns or throws while
   * it leads, or when this thread is interrupted. It waits through outages, but throws if the
   * cluster refuses the campaign, as for a suspended name.
   */
  public void lead(String value, Term term) throws InterruptedException {
    Arguments.present("the term", term);
    while (true) {
      var leadership = campaignThroughOutages(value);
      try {
        if (serve(leadership, term)) return;
      } finally {
        leadership.release();
      }
    }
  }

  /** Returns the present leader. */
  public Optional<Participant> leader() throws InterruptedException {
    return reads.list(ClaimRole.CLAIM_ROLE_HOLDER).stream().findFirst();
  }

  /**
   * Calls the observer in this thread with the leader, and again for each change, until the thread
   * is interrupted.
   */
  public void observe(Consumer<Optional<Participant>> observer) throws InterruptedException {
    Arguments.present("the observer", observer);
    var last = new AtomicReference<Optional<Participant>>();
    Consumer<Optional<Participant>> report =
        leader -> {
          if (!leader.equals(last.getAndSet(leader))) observer.accept(leader);
        };
    reads.watch(
        response -> {
          if (response.hasState())
            report.accept(
                response.getState().getHoldersList().stream().findFirst().map(Participant::of));
          for (var change : response.getChangesList()) {
            var claim = change.getClaim();
            if (claim.getToken() == 0 || claim.getMode() == ClaimMode.CLAIM_MODE_MEMBER) continue;
            boolean hasLeft = change.getKind() == ChangeKind.CHANGE_KIND_LEFT;
            report.accept(
                hasLeft
                    ? last.get().filter(leader -> leader.token() != claim.getToken())
                    : Optional.of(Participant.of(claim)));
          }
        });
  }

  private Held campaignThroughOutages(String value) throws InterruptedException {
    for (int failures = 0; ; failures++) {
      try {
        return campaign(value);
      } catch (LockkeeperException error) {
        if (error.code() != ErrorCode.UNAVAILABLE && error.code() != ErrorCode.LOCK_LOST)
          throw error;
        Thread.sleep(Waits.pauseMs(failures));
      }
    }
  }

  /**
   * Returns false if the leadership has ended first. With a thread for the term, a loss is never
   * taken for the caller's interrupt.
   */
  @SuppressWarnings("Interruption") // The contract of a term includes it.
  private boolean serve(Held leadership, Term term) throws InterruptedException {
    var failure = new CompletableFuture<Throwable>();
    var thread =
        keeper.threads.start(
            "term",
            () -> {
              try {
                term.serve(leadership);
                failure.complete(null);
              } catch (Throwable error) {
                failure.complete(error);
              }
            });
    try {
      Waits.isDone(CompletableFuture.anyOf(failure, leadership.revoked), Waits.FOREVER_MS);
    } finally {
      thread.interrupt();
      Waits.isDoneDespiteInterrupts(failure, Waits.FOREVER_MS);
    }
    if (leadership.isRevoked()) return false;
    if (failure.join() == null) return true;
    throw new LockkeeperException(
        ErrorCode.WORK_FAILED,
        Outcome.UNKNOWN,
        "the term has failed: " + failure.join(),
        failure.join());
  }
}
