package lockkeeper;

import java.util.Optional;
import lockkeeper.internal.Reports;
import lockkeeper.v1.AcquireRequest;
import lockkeeper.v1.ClaimMode;
import lockkeeper.v1.ClaimState;
import lockkeeper.v1.GetNameRequest;
import lockkeeper.v1.GetNameResponse;
import lockkeeper.v1.InterventionKind;
import lockkeeper.v1.NameState;

/** Says what keeps a claim of this session out of one name. */
record Obstacles(NameState name, AcquireRequest wanted, long sessionId) {
  static Obstacles read(Session session, String name, AcquireRequest wanted)
      throws InterruptedException {
    long limitMs = Math.min(session.settings.connectTimeoutMs(), session.settings.ttlMs());
    try (var call =
        new Call<>(
            Waits.result(session.connection(), limitMs),
            "GetName",
            GetNameRequest.newBuilder().setName(name).build(),
            session.settings.authorization().get(),
            GetNameResponse.parser())) {
      return new Obstacles(call.next(limitMs).getName(), wanted, session.id());
    }
  }

  static String ownHold(long heldMs) {
    return "held by this same program for " + Reports.duration(heldMs);
  }

  /** Returns nothing if this name would admit the claim. */
  Optional<String> describe() {
    if (name.hasSuspension()) return Optional.of(suspension());
    if (isTaken()) return Optional.of(holders());
    if (name.getCooldownLeftMs() > 0)
      return Optional.of("in cooldown for another " + Reports.duration(name.getCooldownLeftMs()));
    return earlierWaiter().map(waiter -> "queued behind " + who(waiter));
  }

  boolean isLedByAnother() {
    return name.getHoldersCount() > 0 && name.getHolders(0).getSessionId() != sessionId;
  }

  /** Returns true if the claim waits for an exclusive one, which waits for every holder. */
  boolean isBehindWriter() {
    return earlierWaiter()
        .filter(waiter -> waiter.getMode() == ClaimMode.CLAIM_MODE_EXCLUSIVE)
        .isPresent();
  }

  private Optional<ClaimState> earlierWaiter() {
    return name.getWaitersList().stream().findFirst().filter(first -> !isWanted(first));
  }

  private boolean isWanted(ClaimState claim) {
    return claim.getSessionId() == sessionId
        && claim.getMode() == wanted.getMode()
        && claim.getNamesCount() == wanted.getNamesCount()
        && claim.getNamesList().containsAll(wanted.getNamesList());
  }

  private boolean isTaken() {
    if (name.getHoldersCount() == 0) return false;
    return switch (wanted.getMode()) {
      case CLAIM_MODE_SHARED -> name.getHolders(0).getMode() != ClaimMode.CLAIM_MODE_SHARED;
      case CLAIM_MODE_PERMITS ->
          // A node lists only the first holders.
          name.getHolderCount() > name.getHoldersCount()
              || name.getHoldersList().stream().mapToInt(ClaimState::getPermits).sum()
                      + wanted.getPermits()
                  > (name.hasCapacity() ? name.getCapacity() : wanted.getCapacity());
      default -> true;
    };
  }

  private String holders() {
    var oldest = name.getHolders(0);
    var text =
        oldest.getSessionId() == sessionId
            ? ownHold(oldest.getElapsedMs())
            : "held by " + who(oldest) + " for " + Reports.duration(oldest.getElapsedMs());
    int others = name.getHolderCount() - 1;
    return others == 0 ? text : text + " and " + others + " others";
  }

  private String suspension() {
    var by = "";
    for (var each : name.getInterventionsList()) {
      if (each.getKind() == InterventionKind.INTERVENTION_KIND_SUSPEND)
        by = " by session " + each.getSessionId();
    }
    var note = name.getSuspension().getNote();
    return "suspended" + by + (note.isEmpty() ? "" : ": " + note);
  }

  private static String who(ClaimState claim) {
    var label = claim.getSessionLabel();
    return (label.isEmpty() ? "a client" : label) + " (session " + claim.getSessionId() + ")";
  }
}
