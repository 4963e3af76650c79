apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "lockkeeper.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-nodes
  replicas: {{ .Values.nodes }}
  ordinals: { start: 1 }
  # The first node waits for a majority, so they have to start together.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "lockkeeper.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "lockkeeper.labels" . | nindent 8 }}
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
                matchLabels: {{- include "lockkeeper.labels" . | nindent 18 }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "lockkeeper.labels" . | nindent 14 }}
      {{- with .Values.podSpec }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
      containers:
        - name: node
          image: {{ .Values.image.repository }}:{{ .Values.image.tag }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [serve{{ if .Values.insecure }}, --insecure{{ end }}]
          env:
            - { name: LOCKKEEPER_CONFIG, value: /etc/lockkeeper/lockkeeper.yaml }
            # From the ConfigMap, so that setting it replaces no pod.
            - name: LOCKKEEPER_JOIN
              valueFrom:
                configMapKeyRef: { name: {{ .Release.Name }}, key: join, optional: true }
            - name: LOCKKEEPER_NODE
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" }
            {{- if .Values.tls.secret }}
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            {{- end }}
          ports:
            - { name: client, containerPort: 7101 }
            - { name: peer, containerPort: 7201 }
            - { name: admin, containerPort: 7301 }
          # It may load its data for minutes, and is alive meanwhile.
          livenessProbe:
            httpGet: { path: /livez, port: admin, scheme: {{ include "lockkeeper.scheme" . }} }
            initialDelaySeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: admin, scheme: {{ include "lockkeeper.scheme" . }} }
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /etc/lockkeeper/lockkeeper.yaml, subPath: lockkeeper.yaml, readOnly: true }
            {{- if .Values.tls.secret }}
            - { name: tls, mountPath: /etc/lockkeeper/tls, subPathExpr: $(POD_NAME), readOnly: true }
            {{- end }}
      volumes:
        - name: config
          configMap: { name: {{ .Release.Name }} }
        {{- if .Values.tls.secret }}
        - name: tls
          secret:
            secretName: {{ .Values.tls.secret }}
            defaultMode: 0440
            items:
            {{- range $k := until (int .Values.nodes) }}
            {{- range $port := list "peer" "client" }}
            {{- range $file := list "ca.crt" "tls.crt" "tls.key" }}
              - { key: {{ add1 $k }}-{{ $port }}-{{ $file }}, path: {{ $.Release.Name }}-{{ add1 $k }}/{{ $port }}/{{ $file }} }
            {{- end }}
            {{- end }}
            {{- end }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- if .Values.storage.className }}
        storageClassName: {{ .Values.storage.className }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
---
# One at a time: the others are a majority.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "lockkeeper.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "lockkeeper.labels" . | nindent 6 }}
