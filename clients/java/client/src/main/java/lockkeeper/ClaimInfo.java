package lockkeeper;

import java.util.List;
import lockkeeper.v1.ClaimState;

/**
 * A claim that holds a name, waits for it, or is a member of it.
 *
 * @param id increases in the order of arrival
 * @param token the fencing token, or 0 while the claim waits
 * @param mode exclusive, shared, permits, member or once
 * @param label the claim's label, or else its session's
 */
public record ClaimInfo(
    long id, long token, String mode, String value, String label, String owner) {
  static ClaimInfo of(ClaimState claim) {
    var mode =
        switch (claim.getMode()) {
          case CLAIM_MODE_EXCLUSIVE, CLAIM_MODE_SCHEDULE -> "exclusive";
          case CLAIM_MODE_SHARED -> "shared";
          case CLAIM_MODE_PERMITS -> "permits";
          case CLAIM_MODE_MEMBER -> "member";
          case CLAIM_MODE_ONCE, CLAIM_MODE_WORK -> "once";
          default -> "unknown";
        };
    var label = claim.getLabel().isEmpty() ? claim.getSessionLabel() : claim.getLabel();
    return new ClaimInfo(
        claim.getId(), claim.getToken(), mode, claim.getData(), label, claim.getOwner());
  }

  static List<ClaimInfo> of(List<ClaimState> claims) {
    return claims.stream().map(ClaimInfo::of).toList();
  }
}
