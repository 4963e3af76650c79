package lockkeeper;

import lockkeeper.v1.ClaimState;

/**
 * The leader of an election, or a member of a group.
 *
 * @param value what it has published, such as its address
 * @param token the token of its claim
 */
public record Participant(String value, long token) {
  static Participant of(ClaimState claim) {
    return new Participant(claim.getData(), claim.getToken());
  }
}
