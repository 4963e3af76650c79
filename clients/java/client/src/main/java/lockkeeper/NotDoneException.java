package lockkeeper;

/**
 * Thrown by the work of {@link Once} to declare that it did nothing, so that the next caller may
 * run it.
 */
public final class NotDoneException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** Creates the exception. */
  public NotDoneException(String message) {
    super(message);
  }

  /** Creates the exception, with the error that shows that nothing was done. */
  public NotDoneException(String message, Throwable cause) {
    super(message, cause);
  }
}
