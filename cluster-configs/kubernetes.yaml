# Made by: helm template lockkeeper cluster-configs/helm --namespace default --no-hooks --set clusterId=orders --set tls.secret=lockkeeper-tls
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
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: lockkeeper-job
              app.kubernetes.io/instance: lockkeeper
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
        admin: "[::]:7301"
        listen: { peer: "[::]:7201", client: "[::]:7101" }
        data: /data/node
        tls: /etc/lockkeeper/tls
      - id: 2
        peer: lockkeeper-2.lockkeeper-nodes.default.svc.cluster.local:7201
        client: lockkeeper-2.lockkeeper-nodes.default.svc.cluster.local:7101
        admin: "[::]:7301"
        listen: { peer: "[::]:7201", client: "[::]:7101" }
        data: /data/node
        tls: /etc/lockkeeper/tls
      - id: 3
        peer: lockkeeper-3.lockkeeper-nodes.default.svc.cluster.local:7201
        client: lockkeeper-3.lockkeeper-nodes.default.svc.cluster.local:7101
        admin: "[::]:7301"
        listen: { peer: "[::]:7201", client: "[::]:7101" }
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
  type: ClusterIP
  selector:
    app.kubernetes.io/name: lockkeeper
    app.kubernetes.io/instance: lockkeeper
  ports:
    - { name: client, port: 7101, targetPort: client }
---
# Source: lockkeeper/templates/nodes.yaml
# Nothing in the template of the pods depends on their number, so a resize restarts none.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lockkeeper
  labels:
    app.kubernetes.io/name: lockkeeper
    app.kubernetes.io/instance: lockkeeper
  annotations:
    # A parent chart may have this one several times, under aliases.
    lockkeeper/chart: lockkeeper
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
        app.kubernetes.io/instance: lockkeeper
        app.kubernetes.io/name: lockkeeper
      annotations:
        checksum/config: 44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - labelSelector:
              matchLabels:
                app.kubernetes.io/instance: lockkeeper
                app.kubernetes.io/name: lockkeeper
            topologyKey: kubernetes.io/hostname
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/instance: lockkeeper
            app.kubernetes.io/name: lockkeeper
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      securityContext:
        fsGroup: 1000
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: node
          image: lockkeeper:0.12.0
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          args: [serve]
          env:
            - { name: LOCKKEEPER_CONFIG, value: /etc/lockkeeper/lockkeeper.yaml }
            - name: LOCKKEEPER_NODE
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" }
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
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /etc/lockkeeper/lockkeeper.yaml, subPath: lockkeeper.yaml, readOnly: true }
            - { name: tls, mountPath: /etc/lockkeeper/tls/peer/ca.crt, subPathExpr: $(LOCKKEEPER_NODE)-peer-ca.crt, readOnly: true }
            - { name: tls, mountPath: /etc/lockkeeper/tls/peer/tls.crt, subPathExpr: $(LOCKKEEPER_NODE)-peer-tls.crt, readOnly: true }
            - { name: tls, mountPath: /etc/lockkeeper/tls/peer/tls.key, subPathExpr: $(LOCKKEEPER_NODE)-peer-tls.key, readOnly: true }
            - { name: tls, mountPath: /etc/lockkeeper/tls/client/ca.crt, subPathExpr: $(LOCKKEEPER_NODE)-client-ca.crt, readOnly: true }
            - { name: tls, mountPath: /etc/lockkeeper/tls/client/tls.crt, subPathExpr: $(LOCKKEEPER_NODE)-client-tls.crt, readOnly: true }
            - { name: tls, mountPath: /etc/lockkeeper/tls/client/tls.key, subPathExpr: $(LOCKKEEPER_NODE)-client-tls.key, readOnly: true }
      volumes:
        - name: config
          configMap: { name: lockkeeper }
        - name: tls
          secret: { secretName: lockkeeper-tls, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
---
# Source: lockkeeper/templates/members.yaml
# Makes new pods voters. It is not a post-upgrade hook, because `helm --wait` runs those when all pods are ready, and only voters are.
apiVersion: batch/v1
kind: Job
metadata:
  # A Job runs once and can't be changed, so each revision has its own.
  name: lockkeeper-members-dcaa90ab
  labels:
    app.kubernetes.io/name: lockkeeper-job
    app.kubernetes.io/instance: lockkeeper
spec:
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lockkeeper-job
        app.kubernetes.io/instance: lockkeeper
      # Before an upgrade, the ConfigMap still has the old nodes.
      annotations:
        lockkeeper.yaml: |
          cluster:
            id: "orders"
          nodes:
            - id: 1
              peer: lockkeeper-1.lockkeeper-nodes.default.svc.cluster.local:7201
              client: lockkeeper-1.lockkeeper-nodes.default.svc.cluster.local:7101
              admin: "[::]:7301"
              listen: { peer: "[::]:7201", client: "[::]:7101" }
              data: /data/node
              tls: /etc/lockkeeper/tls
            - id: 2
              peer: lockkeeper-2.lockkeeper-nodes.default.svc.cluster.local:7201
              client: lockkeeper-2.lockkeeper-nodes.default.svc.cluster.local:7101
              admin: "[::]:7301"
              listen: { peer: "[::]:7201", client: "[::]:7101" }
              data: /data/node
              tls: /etc/lockkeeper/tls
            - id: 3
              peer: lockkeeper-3.lockkeeper-nodes.default.svc.cluster.local:7201
              client: lockkeeper-3.lockkeeper-nodes.default.svc.cluster.local:7101
              admin: "[::]:7301"
              listen: { peer: "[::]:7201", client: "[::]:7101" }
              data: /data/node
              tls: /etc/lockkeeper/tls
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: sync
          image: lockkeeper:0.12.0
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          args: ["members","sync","--config","/etc/lockkeeper/config/lockkeeper.yaml","--timeout","1h"]
          resources:
            requests: { cpu: 100m, memory: 128Mi }
            limits: { memory: 256Mi }
          env:
            - { name: LOCKKEEPER_TLS, value: /etc/lockkeeper/tls }
          volumeMounts:
            - { name: config, mountPath: /etc/lockkeeper/config, readOnly: true }
            - { name: tls, mountPath: /etc/lockkeeper/tls, readOnly: true }
      volumes:
        - name: config
          downwardAPI:
            items: [{ path: lockkeeper.yaml, fieldRef: { fieldPath: "metadata.annotations['lockkeeper.yaml']" } }]
        # The certificate of a node as a client, whose role may change the members.
        - name: tls
          secret:
            secretName: lockkeeper-tls
            defaultMode: 0440
            items:
              - { key: 1-client-ca.crt, path: ca.crt }
              - { key: 1-client-tls.crt, path: tls.crt }
              - { key: 1-client-tls.key, path: tls.key }
