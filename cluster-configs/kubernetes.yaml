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
# Source: lockkeeper/templates/once-created.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: lockkeeper-join
  labels:
    app.kubernetes.io/name: lockkeeper-job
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
      tokensFromClock: true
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
# Source: lockkeeper/templates/once-created.yaml
# Once this has the key of the cluster, nodes with empty volumes create no other. An upgrade keeps the key that the job has added.
apiVersion: v1
kind: ConfigMap
metadata:
  name: lockkeeper-created
  labels:
    app.kubernetes.io/name: lockkeeper
    app.kubernetes.io/instance: lockkeeper
---
# Source: lockkeeper/templates/once-created.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: lockkeeper-join
  labels:
    app.kubernetes.io/name: lockkeeper-job
    app.kubernetes.io/instance: lockkeeper
rules:
  - { apiGroups: [apps], resources: [statefulsets], resourceNames: [lockkeeper], verbs: [get] }
  - { apiGroups: [""], resources: [configmaps], resourceNames: [lockkeeper-created], verbs: [patch] }
---
# Source: lockkeeper/templates/once-created.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: lockkeeper-join
  labels:
    app.kubernetes.io/name: lockkeeper-job
    app.kubernetes.io/instance: lockkeeper
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: lockkeeper-join }
subjects: [{ kind: ServiceAccount, name: lockkeeper-join, namespace: "default" }]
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
          image: lockkeeper:0.10.0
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
            # From the ConfigMap, so that setting it replaces no pod.
            - name: LOCKKEEPER_JOIN
              valueFrom:
                configMapKeyRef: { name: lockkeeper, key: join, optional: true }
            - { name: LOCKKEEPER_JOIN_FILE, value: /etc/lockkeeper/created/cluster-1c168adb }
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
            - { name: created, mountPath: /etc/lockkeeper/created, readOnly: true }
            - { name: tls, mountPath: /etc/lockkeeper/tls/peer/ca.crt, subPathExpr: $(LOCKKEEPER_NODE)-peer-ca.crt, readOnly: true }
            - { name: tls, mountPath: /etc/lockkeeper/tls/peer/tls.crt, subPathExpr: $(LOCKKEEPER_NODE)-peer-tls.crt, readOnly: true }
            - { name: tls, mountPath: /etc/lockkeeper/tls/peer/tls.key, subPathExpr: $(LOCKKEEPER_NODE)-peer-tls.key, readOnly: true }
            - { name: tls, mountPath: /etc/lockkeeper/tls/client/ca.crt, subPathExpr: $(LOCKKEEPER_NODE)-client-ca.crt, readOnly: true }
            - { name: tls, mountPath: /etc/lockkeeper/tls/client/tls.crt, subPathExpr: $(LOCKKEEPER_NODE)-client-tls.crt, readOnly: true }
            - { name: tls, mountPath: /etc/lockkeeper/tls/client/tls.key, subPathExpr: $(LOCKKEEPER_NODE)-client-tls.key, readOnly: true }
      volumes:
        - name: config
          configMap: { name: lockkeeper }
        - name: created
          configMap: { name: lockkeeper-created }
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
  name: lockkeeper-members-7edc00bd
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
          image: lockkeeper:0.10.0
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
---
# Source: lockkeeper/templates/once-created.yaml
apiVersion: batch/v1
kind: Job
metadata:
  name: lockkeeper-join-83c2b437
  labels:
    app.kubernetes.io/name: lockkeeper-job
    app.kubernetes.io/instance: lockkeeper
spec:
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lockkeeper-job
        app.kubernetes.io/instance: lockkeeper
    spec:
      automountServiceAccountToken: true
      enableServiceLinks: false
      restartPolicy: Never
      securityContext:
        fsGroup: 1000
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: lockkeeper-join
      containers:
        - name: join
          image: lockkeeper:0.10.0
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          command:
            - node
            - --input-type=module
            - --eval
            - |
              // Notes that the cluster exists when all pods are ready. A majority is not enough, because a first member must start without --join.
              import { readFileSync } from 'node:fs'
              import { setTimeout as sleep } from 'node:timers/promises'
              
              const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port, NAMESPACE, RELEASE, KEY } = process.env
              const server = `https://${host.includes(':') ? `[${host}]` : host}:${port}`
              
              async function call(method, path, body) {
                const token = readFileSync('/var/run/secrets/kubernetes.io/serviceaccount/token', 'utf8')
                const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/merge-patch+json' }
                const response = await fetch(server + path, { method, headers, body: JSON.stringify(body) })
                if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`)
                return await response.json()
              }
              
              async function isReady() {
                const { metadata, spec, status } = await call(
                  'GET',
                  `/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets/${RELEASE}`,
                )
                const isCurrent =
                  status.observedGeneration === metadata.generation && status.updatedReplicas === spec.replicas
                return isCurrent && status.readyReplicas === spec.replicas
              }
              
              process.on('SIGTERM', () => process.exit(143))
              while (!(await isReady())) await sleep(2_000)
              await call('PATCH', `/api/v1/namespaces/${NAMESPACE}/configmaps/${RELEASE}-created`, {
                data: { [KEY]: 'true' },
              })
              process.stdout.write('The cluster exists, and nodes with empty volumes will not create another.\n')
          env:
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: RELEASE, value: "lockkeeper" }
            - { name: KEY, value: cluster-1c168adb }
            - { name: NODE_EXTRA_CA_CERTS, value: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt }
          resources:
            requests: { cpu: 10m, memory: 64Mi }
            limits: { memory: 128Mi }
