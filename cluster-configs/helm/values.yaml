# helm install lockkeeper cluster-configs/helm --set clusterId=orders-eu --set tls.secret=lockkeeper-tls
#
# docs/operate/kubernetes.md explains how to make the certificates.

# A name that no other cluster has or had. Never change it.
clusterId: ""

# 3 or 5. To change it later, see "Members" in docs/operate/routine-work.md.
nodes: 3

image:
  repository: lockkeeper
  tag: 0.2.0
  pullPolicy: IfNotPresent

tls:
  # The Secret with the certificates of all nodes. Each pod sees only its own.
  secret: ""
  # For `serviceMonitor`: a Secret with ca.crt, tls.crt and tls.key of a client.
  metricsSecret: ""

# Without TLS: only in a network that you trust.
insecure: false

# Set it after the first start, which restarts nothing. If all volumes are empty, the nodes then wait for you to
# restore them, and do not create a new cluster, which would issue token 1 again.
join: false

storage:
  size: 10Gi
  # "": that of the cluster.
  className: ""

resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 1Gi }

# More fields of the pods, such as nodeSelector, tolerations, priorityClassName and imagePullSecrets.
podSpec: {}

# Of the pods that may use locks. {}: all pods of this namespace.
clientPodLabels: {}

# Labels of the namespace from which Prometheus collects metrics.
monitoringNamespaceLabels: { kubernetes.io/metadata.name: monitoring }
# Needs the Prometheus operator.
serviceMonitor: false

# The domain of the Kubernetes cluster.
clusterDomain: cluster.local
