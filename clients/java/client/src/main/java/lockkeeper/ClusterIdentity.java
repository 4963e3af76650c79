package lockkeeper;

import java.util.Optional;
import lockkeeper.v1.Topology;

/**
 * Tells clusters apart. An address learned from one cluster may lead to another, which would grant
 * the same locks.
 *
 * @param founding the founding id, or 0 if unknown
 */
record ClusterIdentity(String id, long founding) {
  static final ClusterIdentity ANY = new ClusterIdentity("", 0);

  boolean isAny() {
    return id.isEmpty();
  }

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
