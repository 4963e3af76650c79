# A Service that selects only the leader of two pods: see docs/use/sidecar.md.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: web
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: web-labels
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: web-labels
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: web-labels }
subjects:
  - { kind: ServiceAccount, name: web }
---
apiVersion: v1
kind: Service
metadata:
  name: web
spec:
  selector: { app: web, lockkeeper/role: leader }
  ports:
    - { port: 80, targetPort: 8080 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 2
  selector:
    matchLabels: { app: web }
  template:
    metadata:
      labels: { app: web }
    spec:
      serviceAccountName: web
      containers:
        - name: web
          # Put your own program here.
          image: web
          ports:
            - containerPort: 8080
        - name: election
          image: lockkeeper:0.12.0
          args:
            - elect
            - web
            - $(POD_NAME)
            - --forever
            - --resign-on-request
            - --http=0.0.0.0:8008
            - --check=http://127.0.0.1:8080/
            - --on-elected=node /app/cluster-configs/sidecar/label-pod.mjs leader
            - --on-lost=node /app/cluster-configs/sidecar/label-pod.mjs standby
          env:
            - { name: LOCKKEEPER_ADDRESSES, value: "lockkeeper:7101" }
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: PODS, value: app=web }
            - { name: ACCOUNT, value: /var/run/secrets/kubernetes.io/serviceaccount }
            - { name: NODE_EXTRA_CA_CERTS, value: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt }
          # Do not probe /leader: a standby would never be ready, and a rolling update would wait for ever.
          livenessProbe:
            httpGet: { path: /healthz, port: 8008 }
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            runAsNonRoot: true
