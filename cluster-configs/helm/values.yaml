# helm install lockkeeper cluster-configs/helm --set clusterId=orders-eu --set tls.secret=lockkeeper-tls
# for n in 1 2; do kubectl exec lockkeeper-$n -- lockkeeper init; done
#
# docs/operate/kubernetes.md has the procedures: certificates, upgrades, resizing, backups and restoring.

# A name that no other cluster has or had. Never change it.
clusterId: ""

# The name of the StatefulSet and the Service, with which all other names begin. "": that of the release. Set it if this
# chart is a dependency of another. Never change it: the volumes are named after it.
fullnameOverride: ""

# 1, 3, 5 or 7. Change it with `helm upgrade`, which also changes the members; `kubectl scale` does not.
nodes: 3

# The leaderPriority of node 1, 2 and so on, from 0 to 100, such as [1, 1, 0]. A change restarts the pods one by one.
leaderPriorities: []

image:
  repository: lockkeeper
  tag: 0.12.0
  pullPolicy: IfNotPresent

# All sections of docs/reference/configuration.md but `cluster` and `nodes`. A change restarts the pods one by one.
config: {}
#  metrics: { prefixes: [orders/] }
#  audit: { directory: /data/audit }

tls:
  # The Secret with the certificates of all nodes. Each pod sees only its own.
  secret: ""
  # Instead of `secret`: cert-manager issues and renews the certificates, which all nodes share.
  certManager:
    enabled: false
    # Two different issuers that write ca.crt, each as { kind, name }. {}: the chart makes an authority.
    peerIssuer: {}
    clientIssuer: {}
    # Names at which clients connect, other than those of the Service and the pods.
    dnsNames: []
  # For `serviceMonitor`: a Secret with ca.crt, tls.crt and tls.key of a client. With cert-manager, the chart makes one.
  metricsSecret: ""

# Without TLS: only in a network that you trust.
insecure: false

# A new cluster takes its first fencing token from the clock, so tokens rise even if it is created again. They need 64 bits.
tokensFromClock: true

# An upgrade waits this long for the nodes that its rollout needs as a majority, and is refused then.
rolloutCheckTimeout: 20s

# The Redis protocol, on a port of its own.
redis:
  enabled: false
  port: 7401

# Kubernetes does not allow changing these later.
storage:
  size: 10Gi
  # "": that of the cluster.
  className: ""

backup:
  # As for a CronJob, such as "0 * * * *". "": no backups.
  schedule: ""
  keep: 24
  # Any source of a volume, such as { persistentVolumeClaim: { claimName: backups } }.
  volume: {}
  # A Secret with ca.crt, tls.crt and tls.key of a client that may make backups. With cert-manager, the chart makes one.
  tlsSecret: ""

restore:
  # A volume with backups, which the nodes see in /backups. All pods mount it at the same time.
  volume: {}

resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 1Gi }

# More fields of the pods, such as nodeSelector, tolerations, priorityClassName and imagePullSecrets. Each replaces that of the
# chart, except that containers, initContainers and volumes are appended, and securityContext is merged. null removes a field.
podSpec: {}
# Merged in the same way.
containerSecurityContext: {}
podLabels: {}
podAnnotations: {}

# For the container of the node.
extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

service:
  type: ClusterIP
  annotations: {}
  # Nodes listen on IPv4 and IPv6. For dual stack, write PreferDualStack or RequireDualStack.
  ipFamilyPolicy: ""
  ipFamilies: []

# Of the pods in this namespace that may use locks. {}: all of them.
clientPodLabels: {}
networkPolicy:
  enabled: true
  # More clients, as in `from` of a NetworkPolicy.
  clients: []
  #  - namespaceSelector: { matchLabels: { team: payments } }
# Labels of the namespace from which Prometheus collects metrics. Any label of yours replaces this one.
monitoringNamespaceLabels: { kubernetes.io/metadata.name: monitoring }
# These need the Prometheus operator.
serviceMonitor: false
prometheusRule: false
# The labels by which your Prometheus selects those two.
prometheusLabels: {}

# The domain of the Kubernetes cluster.
clusterDomain: cluster.local
