package lockkeeper.internal;

import java.util.function.BooleanSupplier;
import lockkeeper.Held;

/** The time for which a keeper has one token. All handles of a reentrant claim share it. */
public final class Hold {
  private final HoldObserver observer;
  private final BooleanSupplier isHeld;
  private volatile boolean isObserved;
  private volatile Thread taker;

  public Hold(HoldObserver observer, BooleanSupplier isHeld) {
    this.observer = observer;
    this.isHeld = isHeld;
  }

  /** A mock in an application's test gets a hold that nobody observes. */
  public static Hold of(Held handle) {
    var access = Access.get();
    var hold = access == null ? null : access.holdOf(handle);
    return hold == null ? new Hold(new HoldObserver() {}, handle::isHeld) : hold;
  }

  public HoldObserver observer() {
    return observer;
  }

  /** Returns true if any handle of the token is held. */
  public boolean isHeld() {
    return isHeld.getAsBoolean();
  }

  /** Returns false for the claims that the library takes for itself, and for memberships. */
  public boolean isObserved() {
    return isObserved;
  }

  /** The thread has waited for the grant. It is null if a future delivers the handle. */
  public void observe(Thread taker) {
    this.taker = taker;
    isObserved = true;
  }

  /** Declares that this hold protects no work of the application. */
  public void ignore() {
    isObserved = false;
  }

  public boolean wasTakenByThisThread() {
    return Thread.currentThread().equals(taker);
  }
}
