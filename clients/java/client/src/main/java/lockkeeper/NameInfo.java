package lockkeeper;

import java.util.List;
import lockkeeper.v1.NameState;

/** The state of a name. Each list has at most the first 100 claims, with waiters in queue order. */
public record NameInfo(
    String name,
    List<ClaimInfo> holders,
    List<ClaimInfo> waiters,
    List<ClaimInfo> members,
    int holderCount,
    int waiterCount,
    int memberCount) {
  static NameInfo of(NameState state) {
    return new NameInfo(
        state.getName(),
        ClaimInfo.of(state.getHoldersList()),
        ClaimInfo.of(state.getWaitersList()),
        ClaimInfo.of(state.getMembersList()),
        state.getHolderCount(),
        state.getWaiterCount(),
        state.getMemberCount());
  }
}
