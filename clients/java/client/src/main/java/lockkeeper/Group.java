package lockkeeper;

import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import lockkeeper.v1.ClaimRole;

/**
 * The programs that are present under one name. A member leaves when its handle is closed or lost.
 */
public final class Group {
  private final Keeper keeper;
  private final Reads reads;

  Group(Keeper keeper, String name) {
    this.keeper = keeper;
    reads = new Reads(keeper, name);
  }

  /** Joins with a value that other clients can read, such as an address. */
  public Held join(String value) throws InterruptedException {
    return keeper.acquire(Claim.member(reads.name()).withValue(value));
  }

  /**
   * Joins, and joins again after each loss, through outages of any length. It leaves and throws
   * when this thread is interrupted, the keeper is closed, or the cluster refuses the member.
   */
  public void stay(String value) throws InterruptedException {
    new Terms(keeper, Claim.member(reads.name()).withValue(value), "the membership of")
        .serve(membership -> Thread.sleep(Long.MAX_VALUE));
  }

  /** Returns the members in the order of their arrival. */
  public List<Participant> members() throws InterruptedException {
    return reads.list(ClaimRole.CLAIM_ROLE_MEMBER);
  }

  /**
   * Calls the observer in this thread with the members, and again when they change, until the
   * thread is interrupted.
   */
  public void observe(Consumer<List<Participant>> observer) throws InterruptedException {
    Arguments.present("the observer", observer);
    var last = new AtomicReference<List<Participant>>();
    reads.watch(
        response -> {
          var members = reads.list(ClaimRole.CLAIM_ROLE_MEMBER, Waits.FOREVER_MS);
          if (!members.equals(last.getAndSet(members))) observer.accept(members);
        });
  }
}
