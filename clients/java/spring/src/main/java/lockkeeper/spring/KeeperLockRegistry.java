package lockkeeper.spring;

import java.util.UUID;
import lockkeeper.ErrorCode;
import lockkeeper.Keeper;
import org.springframework.integration.support.locks.LockRegistry;

/**
 * Provides locks to Spring Integration. The keeper renews them, and the registry keeps nothing for
 * unused keys.
 */
public final class KeeperLockRegistry implements LockRegistry<KeeperLock> {
  private final Keeper keeper;
  private final String prefix;
  private final LocalLocks locals = new LocalLocks();

  /** Creates a registry that names each lock after its key. */
  public KeeperLockRegistry(Keeper keeper) {
    this(keeper, "");
  }

  /** Creates a registry that puts a prefix, such as {@code orders/}, before each key. */
  public KeeperLockRegistry(Keeper keeper, String prefix) {
    this.keeper = Errors.present("the keeper", keeper);
    this.prefix = Errors.present("the prefix", prefix);
  }

  /**
   * Returns the lock for a string, a number, a UUID or an enum constant. Other keys are refused,
   * because their text may differ between processes.
   */
  @Override
  public KeeperLock obtain(Object key) {
    if (Errors.present("the key", key) instanceof Enum<?> constant) return obtain(constant.name());
    if (key instanceof CharSequence || key instanceof Number || key instanceof UUID)
      return new KeeperLock(keeper, prefix + key, locals);
    throw Errors.refusal(
        ErrorCode.INVALID,
        "the key " + key + " is not a string, a number, a UUID or an enum constant");
  }
}
