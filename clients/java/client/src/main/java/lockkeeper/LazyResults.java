package lockkeeper;

import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.stream.Stream;

/** Refuses a result whose work would run after the release. */
final class LazyResults {
  /** Matches the Reactive Streams interface by name, because this jar does not depend on it. */
  private static final ClassValue<Boolean> IS_PUBLISHER =
      new ClassValue<>() {
        @Override
        protected Boolean computeValue(Class<?> type) {
          return type == Flow.Publisher.class
              || type.getName().equals("org.reactivestreams.Publisher")
              || Stream.concat(
                      Stream.of(type.getInterfaces()), Stream.ofNullable(type.getSuperclass()))
                  .anyMatch(this::get);
        }
      };

  private LazyResults() {}

  /** Returns the error for an unfinished Future or a publisher, and null for any other result. */
  static LockkeeperException refusalOf(Object result) {
    if (result == null || result instanceof CompletionStage) return null;
    if (result instanceof Future<?> future && !future.isDone())
      return refusal("an unfinished Future", "return a CompletionStage");
    return IS_PUBLISHER.get(result.getClass())
        ? refusal("a publisher", "return a CompletionStage, as with toFuture()")
        : null;
  }

  private static LockkeeperException refusal(String what, String remedy) {
    var message =
        "the work has returned %s, which would run after the lock is released; wait for it inside the work, or %s"
            .formatted(what, remedy);
    return new LockkeeperException(ErrorCode.INVALID, Outcome.UNKNOWN, message, null);
  }
}
