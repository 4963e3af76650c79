package lockkeeper;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import lockkeeper.v1.ChangeKind;
import lockkeeper.v1.ClaimMode;
import lockkeeper.v1.ClaimRole;

/**
 * Chooses one leader among the programs that campaign under a name, by priority and then by
 * arrival.
 */
public final class Election {
  /** The work of a leader. */
  @FunctionalInterface
  public interface Term {
    /** Works until it is finished or its thread is interrupted. */
    void serve(Held leadership) throws Exception;
  }

  private final Keeper keeper;
  private final Reads reads;
  private final Claim claim;

  Election(Keeper keeper, Claim claim) {
    this.keeper = keeper;
    this.claim = claim;
    reads = new Reads(keeper, claim.request.getNames(0));
  }

  /**
   * Returns an election in which this program loses its leadership after reporting no progress for
   * this long: see {@link Claim#withMaxHold}.
   */
  public Election withMaxHold(Duration time) {
    return new Election(keeper, claim.withMaxHold(time));
  }

  /**
   * Returns an election in which nobody leads for this long after this program's leadership is
   * lost.
   */
  public Election withLockDelay(Duration time) {
    return new Election(keeper, claim.withLockDelay(time));
  }

  /** Returns an election in which this program goes ahead of candidates with a lower priority. */
  public Election withPriority(int priority) {
    return new Election(keeper, claim.withPriority(priority));
  }

  /** Waits until this program leads. Other clients can read the value, such as an address. */
  public Held campaign(String value) throws InterruptedException {
    return keeper.acquire(claim.withValue(value));
  }

  /**
   * Runs the term in a new thread whenever this program leads. After a loss, this method interrupts
   * that thread, waits for it, and campaigns again. It resigns and ends when a term returns or
   * throws while leading, or when the calling thread is interrupted. It waits through outages, but
   * throws if the cluster refuses the campaign, as for a suspended name.
   */
  public void lead(String value, Term term) throws InterruptedException {
    Arguments.present("the term", term);
    new Terms(keeper, claim.withValue(value), "the campaign for").serve(term);
  }

  /** Returns the current leader. */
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
}
