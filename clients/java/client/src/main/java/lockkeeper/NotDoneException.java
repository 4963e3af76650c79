package lockkeeper;

/**
 * The work of {@link Once} throws this to declare that it has done nothing, so that the next caller
 * may run it.
 */
public final class NotDoneException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** Creates the declaration. */
  public NotDoneException(String message) {
    super(message);
  }

  /** Creates the declaration, with the error that proves it. */
  public NotDoneException(String message, Throwable cause) {
    super(message, cause);
  }
}
