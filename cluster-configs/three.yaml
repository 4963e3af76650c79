# Three nodes: survives the loss of any one of them. What production wants, or five (five.yaml).
#
# Every node gets the same file and its own number. Create the cluster once, and then start the nodes:
#
#   for n in 1 2 3; do lockkeeper init --config cluster-configs/three.yaml --node $n; done
#
#   lockkeeper serve --config cluster-configs/three.yaml --node 1
#   lockkeeper serve --config cluster-configs/three.yaml --node 2
#   lockkeeper serve --config cluster-configs/three.yaml --node 3
#
# As it stands, all three run on this machine. On three machines: replace 127.0.0.1 by the name or address under which
# each one is reached from the others, give all three the ports of node 1, and make `data` an absolute path.

cluster:
  # The cluster's name: letters, digits, ".", "_", "-". Nodes and clients of another cluster are refused.
  # Never change it once there is data, and never give it to a second cluster.
  id: three
  # A new cluster takes its first fencing token from the clock. If it is ever created again, its tokens still rise.
  # Store them in 64 bits. With false, they begin at 1.
  tokensFromClock: true

nodes:
  # The node's number, from 1 to 999. It belongs to one machine: a machine that replaces it gets a new number.
  - id: 1
    # host:port for the other nodes. Keep it inside your network.
    peer: 127.0.0.1:7201
    # host:port for clients: connect('127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103')
    client: 127.0.0.1:7101
    # Optional: where this node listens, if that is not where others reach it: in a container, or behind NAT.
    # listen: { peer: 0.0.0.0:7201, client: 0.0.0.0:7101 }
    # host:port for operators: a web page, health and metrics. See docs/operate/metrics.md.
    admin: 127.0.0.1:7301
    # Optional: host:port for Redis lock libraries. See docs/use/redis.md.
    # redis: 127.0.0.1:7401
    # The node's own directory, made if it is missing. A relative path is taken from the directory in which
    # `lockkeeper serve` is started, so that nothing lands next to a packaged file. Start it elsewhere and the node looks
    # into another directory: use an absolute path wherever the data matters.
    data: ./data/three/1
    # Optional: the directory with the certificates of the node, for TLS. See secure.yaml.
    # tls: ./certs/nodes/1
    # Optional: from 0 to 100. The healthy node with the highest one becomes the leader. None counts as 1.
    # leaderPriority: 2

  - id: 2
    peer: 127.0.0.1:7202
    client: 127.0.0.1:7102
    admin: 127.0.0.1:7302
    data: ./data/three/2

  - id: 3
    peer: 127.0.0.1:7203
    client: 127.0.0.1:7103
    admin: 127.0.0.1:7303
    data: ./data/three/3

# Optional. These are the defaults, good within one region; the same values on every node. Across regions, raise tickMs:
# a heartbeat should take well under half an election.
#
# timing:
#   tickMs: 10           # one tick, in milliseconds
#   heartbeatTicks: 10   # the leader sends a heartbeat every 100 ms
#   electionTicks: 60    # after 600 to 1,200 ms of silence, an election; more than twice heartbeatTicks
#
# Optional. May differ from node to node. A node writes down its state (a checkpoint) each time that its log has grown by
# this much, and keeps eight times as much of the log before it, for nodes that were away for a moment. A smaller figure means a
# shorter log, a quicker restart, which replays at most two of these, and more to write; a larger one means longer pauses.
# Sixteen of these, 128 MiB, and as much as the state takes in memory are kept free on its disk: with less, nothing new is
# accepted.
#
# storage:
#   checkpointMiB: 2
#
# Optional. May differ from node to node. The connections of clients that a node accepts, up to 16384. Each takes 22 KiB
# of memory, or some 100 KiB with TLS. Up to 64 sessions of one TypeScript process share a connection.
# renewalsPerSecondMax limits the sessions and etcd leases of the whole cluster. One with a TTL of 10 s counts as 0.3.
# With mayProfile, administrators can take CPU profiles. Each pauses the node for 0.1 to 1 s, which can cause an election.
#
# clients:
#   connectionsMax: 0 # follows the memory
#   renewalsPerSecondMax: 15000
#   mayProfile: false
#
# Optional. Accepts JSON web tokens (JWT) of one issuer as the identity of clients. See docs/operate/access-control.md.
#
# auth:
#   jwt:
#     issuer: https://login.example.com   # the claim "iss"
#     audience: lockkeeper                # the claim "aud", or one of them
#     keys: /etc/lockkeeper/keys.json     # public keys, as a JWKS or in PEM; the file can be replaced at any time
#     nameClaim: sub                      # has the name of the client
#     rolesClaim: roles                   # has its roles, if there is such a claim
#
# Optional. Records who has intervened, and who was refused. See docs/operate/access-control.md.
#
# audit:
#   directory: /var/log/lockkeeper   # each node writes to a directory in it, named after its number
#   operations: interventions        # or all: also locks, releases and losses
#   maxFileBytes: 67108864           # 64 MiB
#   maxFiles: 10                     # the oldest ones beyond this are deleted
#
# Optional. Names that begin with one of these have metrics of their own, under the label "prefix". See docs/operate/metrics.md.
#
# metrics:
#   prefixes: [orders/, payouts/]
