package lockkeeper;

import java.net.InetAddress;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import lockkeeper.v1.Topology;

/**
 * Chooses the next node to try, and remembers each node's address and last failure across sessions.
 */
final class Route {
  final Lookup<String> token;
  private final Threads threads;
  private final Map<String, Lookup<List<InetAddress>>> hosts = new HashMap<>();
  private final List<Address> given;
  private final Map<Integer, Address> members = new HashMap<>();
  private final Map<Address, Long> lastAttempt = new HashMap<>();
  private final Map<Address, String> failures = new LinkedHashMap<>();
  private ClusterIdentity cluster = ClusterIdentity.ANY;
  private long attempts;
  private boolean isBehindProxy;

  Route(Settings.Chosen settings, Threads threads) {
    this.threads = threads;
    given = settings.addresses();
    token = new Lookup<>("the supplier of tokens", settings.authorization()::get, threads);
  }

  synchronized Lookup<List<InetAddress>> hostsOf(Address address) {
    return hosts.computeIfAbsent(
        address.host(),
        host -> new Lookup<>("DNS", () -> List.of(InetAddress.getAllByName(host)), threads));
  }

  synchronized List<Address> all() {
    return Stream.concat(given.stream(), members.values().stream()).distinct().toList();
  }

  /** Returns the preferred member's address if known, or else the least recently tried address. */
  synchronized Address next(int preferredId) {
    var candidates = isBehindProxy && attempts % 2 == 0 ? given : all();
    var oldest =
        Collections.min(
            candidates, Comparator.comparing(address -> lastAttempt.getOrDefault(address, 0L)));
    var next = members.getOrDefault(preferredId, oldest);
    lastAttempt.put(next, ++attempts);
    return next;
  }

  /**
   * Returns the cluster that must answer at an address, or ANY for an address that the user gave.
   */
  synchronized ClusterIdentity expectedAt(Address address) {
    return given.contains(address) ? ClusterIdentity.ANY : cluster;
  }

  synchronized void onTopology(Address reached, String clusterId, Topology topology) {
    cluster = cluster.updated(clusterId, topology);
    members.clear();
    for (var member : topology.getMembersList()) {
      if (!member.getClientAddress().isEmpty())
        members.put(member.getId(), Address.parse(member.getClientAddress()));
    }
    isBehindProxy = !members.containsValue(reached);
    lastAttempt.keySet().retainAll(all());
    failures.clear();
  }

  /** Forgets earlier failures, which would only mislead in later error messages. */
  synchronized void onRenewed() {
    failures.clear();
  }

  synchronized void onFailed(Address address, String reason) {
    failures.put(address, reason);
  }

  /** Returns a suffix for an error message, which is empty if nothing has failed. */
  synchronized String describeFailures() {
    var text = new StringBuilder();
    failures.forEach(
        (address, reason) -> text.append("; ").append(address).append(": ").append(reason));
    return text.toString();
  }
}
