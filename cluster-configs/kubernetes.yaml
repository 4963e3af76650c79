# Made by: helm template lockkeeper cluster-configs/helm --namespace default --set clusterId=orders --set tls.secret=lockkeeper-tls
---
# Source: lockkeeper/templates/network.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: lockkeeper
  labels:
    app.kubernetes.io/name: lockkeeper
    app.kubernetes.io/instance: lockkeeper
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: lockkeeper
      app.kubernetes.io/instance: lockkeeper
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: client }]
      from:
        - podSelector:
            matchLabels:
              {}
    - ports: [{ port: client }, { port: peer }]
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: lockkeeper
              app.kubernetes.io/instance: lockkeeper
    - ports: [{ port: admin }]
      from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring

---
# Source: lockkeeper/templates/nodes.yaml
# One at a time: the others are a majority.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: lockkeeper
  labels:
    app.kubernetes.io/name: lockkeeper
    app.kubernetes.io/instance: lockkeeper
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: lockkeeper
      app.kubernetes.io/instance: lockkeeper

---
# Source: lockkeeper/templates/config.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: lockkeeper
  labels:
    app.kubernetes.io/name: lockkeeper
    app.kubernetes.io/instance: lockkeeper
data:
  lockkeeper.yaml: |
    cluster:
      id: "orders"
    nodes:
      - id: 1
        peer: lockkeeper-1.lockkeeper-nodes.default.svc.cluster.local:7201
        client: lockkeeper-1.lockkeeper-nodes.default.svc.cluster.local:7101
        admin: 0.0.0.0:7301
        listen: { peer: 0.0.0.0:7201, client: 0.0.0.0:7101 }
        data: /data/node
        tls: /etc/lockkeeper/tls
      - id: 2
        peer: lockkeeper-2.lockkeeper-nodes.default.svc.cluster.local:7201
        client: lockkeeper-2.lockkeeper-nodes.default.svc.cluster.local:7101
        admin: 0.0.0.0:7301
        listen: { peer: 0.0.0.0:7201, client: 0.0.0.0:7101 }
        data: /data/node
        tls: /etc/lockkeeper/tls
      - id: 3
        peer: lockkeeper-3.lockkeeper-nodes.default.svc.cluster.local:7201
        client: lockkeeper-3.lockkeeper-nodes.default.svc.cluster.local:7101
        admin: 0.0.0.0:7301
        listen: { peer: 0.0.0.0:7201, client: 0.0.0.0:7101 }
        data: /data/node
        tls: /etc/lockkeeper/tls

---
# Source: lockkeeper/templates/network.yaml
# Gives each node a name of its own. Nodes need it before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: lockkeeper-nodes
  labels:
    app.kubernetes.io/name: lockkeeper
    app.kubernetes.io/instance: lockkeeper
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: lockkeeper
    app.kubernetes.io/instance: lockkeeper
  ports:
    - { name: client, port: 7101, targetPort: client }
    - { name: peer, port: 7201, targetPort: peer }
    - { name: admin, port: 7301, targetPort: admin }
---
# Source: lockkeeper/templates/network.yaml
# For clients: any node that is ready. It gives them the addresses of the others.
apiVersion: v1
kind: Service
metadata:
  name: lockkeeper
  labels:
    app.kubernetes.io/name: lockkeeper
    app.kubernetes.io/instance: lockkeeper
spec:
  selector:
    app.kubernetes.io/name: lockkeeper
    app.kubernetes.io/instance: lockkeeper
  ports:
    - { name: client, port: 7101, targetPort: client }
---
# Source: lockkeeper/templates/nodes.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lockkeeper
  labels:
    app.kubernetes.io/name: lockkeeper
    app.kubernetes.io/instance: lockkeeper
spec:
  serviceName: lockkeeper-nodes
  replicas: 3
  ordinals: { start: 1 }
  # The first node waits for a majority, so they have to start together.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: lockkeeper
      app.kubernetes.io/instance: lockkeeper
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lockkeeper
        app.kubernetes.io/instance: lockkeeper
    spec:
      automountServiceAccountToken: false
      # They would be variables that begin with LOCKKEEPER_.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: lockkeeper
                  app.kubernetes.io/instance: lockkeeper
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: lockkeeper
              app.kubernetes.io/instance: lockkeeper
      containers:
        - name: node
          image: lockkeeper:0.2.0
          imagePullPolicy: IfNotPresent
          args: [serve]
          env:
            - { name: LOCKKEEPER_CONFIG, value: /etc/lockkeeper/lockkeeper.yaml }
            # From the ConfigMap, so that setting it replaces no pod.
            - name: LOCKKEEPER_JOIN
              valueFrom:
                configMapKeyRef: { name: lockkeeper, key: join, optional: true }
            - name: LOCKKEEPER_NODE
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" }
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
          ports:
            - { name: client, containerPort: 7101 }
            - { name: peer, containerPort: 7201 }
            - { name: admin, containerPort: 7301 }
          # It may load its data for minutes, and is alive meanwhile.
          livenessProbe:
            httpGet: { path: /livez, port: admin, scheme: HTTPS }
            initialDelaySeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: admin, scheme: HTTPS }
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 500m
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /etc/lockkeeper/lockkeeper.yaml, subPath: lockkeeper.yaml, readOnly: true }
            - { name: tls, mountPath: /etc/lockkeeper/tls, subPathExpr: $(POD_NAME), readOnly: true }
      volumes:
        - name: config
          configMap: { name: lockkeeper }
        - name: tls
          secret:
            secretName: lockkeeper-tls
            defaultMode: 0440
            items:
              - { key: 1-peer-ca.crt, path: lockkeeper-1/peer/ca.crt }
              - { key: 1-peer-tls.crt, path: lockkeeper-1/peer/tls.crt }
              - { key: 1-peer-tls.key, path: lockkeeper-1/peer/tls.key }
              - { key: 1-client-ca.crt, path: lockkeeper-1/client/ca.crt }
              - { key: 1-client-tls.crt, path: lockkeeper-1/client/tls.crt }
              - { key: 1-client-tls.key, path: lockkeeper-1/client/tls.key }
              - { key: 2-peer-ca.crt, path: lockkeeper-2/peer/ca.crt }
              - { key: 2-peer-tls.crt, path: lockkeeper-2/peer/tls.crt }
              - { key: 2-peer-tls.key, path: lockkeeper-2/peer/tls.key }
              - { key: 2-client-ca.crt, path: lockkeeper-2/client/ca.crt }
              - { key: 2-client-tls.crt, path: lockkeeper-2/client/tls.crt }
              - { key: 2-client-tls.key, path: lockkeeper-2/client/tls.key }
              - { key: 3-peer-ca.crt, path: lockkeeper-3/peer/ca.crt }
              - { key: 3-peer-tls.crt, path: lockkeeper-3/peer/tls.crt }
              - { key: 3-peer-tls.key, path: lockkeeper-3/peer/tls.key }
              - { key: 3-client-ca.crt, path: lockkeeper-3/client/ca.crt }
              - { key: 3-client-tls.crt, path: lockkeeper-3/client/tls.crt }
              - { key: 3-client-tls.key, path: lockkeeper-3/client/tls.key }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
