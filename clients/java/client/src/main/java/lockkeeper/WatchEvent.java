package lockkeeper;

import java.util.Optional;
import java.util.function.Consumer;
import lockkeeper.v1.WatchResponse;

/**
 * The state of a name, or a change to one claim.
 *
 * @param kind state, queued, granted, updated or left
 * @param state present if the kind is state
 * @param claim the claim after the change, present for all other kinds
 */
public record WatchEvent(String kind, Optional<NameInfo> state, Optional<ClaimInfo> claim) {
  static void forEachIn(WatchResponse response, Consumer<WatchEvent> observer) {
    if (response.hasState())
      observer.accept(
          new WatchEvent("state", Optional.of(NameInfo.of(response.getState())), Optional.empty()));
    for (var change : response.getChangesList()) {
      var kind =
          switch (change.getKind()) {
            case CHANGE_KIND_QUEUED -> "queued";
            case CHANGE_KIND_GRANTED -> "granted";
            case CHANGE_KIND_UPDATED -> "updated";
            case CHANGE_KIND_LEFT -> "left";
            default -> null;
          };
      var claim = Optional.of(ClaimInfo.of(change.getClaim()));
      if (kind != null) observer.accept(new WatchEvent(kind, Optional.empty(), claim));
    }
  }
}
