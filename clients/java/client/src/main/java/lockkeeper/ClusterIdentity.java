package lockkeeper;

import java.util.Optional;
import lockkeeper.v1.Topology;

/**
 * Tells clusters apart. An address that was only learned from a cluster may lead to another one
 * later, or on this machine, and that one would grant the same locks.
 *
 * @param founding is 0 if it is not known
 */
record ClusterIdentity(String id, long founding) {
  /** This accepts every cluster. */
  static final ClusterIdentity ANY = new ClusterIdentity("", 0);

  boolean isAny() {
    return id.isEmpty();
  }

  /** Keeps the founding if a topology of the same cluster has none. */
  ClusterIdentity updated(String clusterId, Topology topology) {
    if (clusterId.equals(id) && !topology.hasFoundingId()) return this;
    return new ClusterIdentity(clusterId, topology.getFoundingId());
  }

  /** Returns a transient error if a node is in another cluster. */
  Optional<LockkeeperException> mismatch(String clusterId, Topology topology) {
    if (!isAny() && !clusterId.equals(id))
      return Optional.of(answers("the cluster '" + clusterId + "'", ""));
    if (founding == 0 || !topology.hasFoundingId() || topology.getFoundingId() == founding)
      return Optional.empty();
    return Optional.of(
        LockkeeperException.unavailable(
            "another cluster with the id '"
                + id
                + "' answers at this learned address (founding id "
                + topology.getFoundingId()
                + ", not "
                + founding
                + ")"));
  }

  LockkeeperException wrongCluster(LockkeeperException refusal) {
    return answers("another cluster", ": " + refusal.getMessage());
  }

  private LockkeeperException answers(String other, String detail) {
    return LockkeeperException.unavailable(
        other
            + " answers at this address, which was learned from the cluster '"
            + id
            + "'"
            + detail);
  }
}
