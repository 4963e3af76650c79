{{- $podSpec := .Values.podSpec | default dict }}
{{- $backups := (.Values.restore).volume }}
{{- $files := list "ca.crt" "tls.crt" "tls.key" }}

{{- /* A pod whose certificates are missing would never start. */}}
{{- with and .Values.tls.secret (lookup "v1" "Secret" .Release.Namespace .Values.tls.secret) }}
{{- $secret := . }}
{{- range $k := until (int $.Values.nodes) }}
{{- if not (hasKey ($secret.data | default dict) (printf "%d-peer-tls.key" (add1 $k))) }}
{{- fail (printf "the Secret %s has no certificates for node %d; add them first" $secret.metadata.name (add1 $k)) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "lockkeeper.podDefaults" -}}
automountServiceAccountToken: false
# They would be variables that begin with LOCKKEEPER_.
enableServiceLinks: false
terminationGracePeriodSeconds: 60
affinity:
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels: {{- include "lockkeeper.labels" . | nindent 12 }}
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{- include "lockkeeper.labels" . | nindent 8 }}
{{- end -}}

# Nothing in the template of the pods depends on their number, so a resize restarts none.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "lockkeeper.name" . }}
  labels: {{- include "lockkeeper.labels" . | nindent 4 }}
  annotations:
    # A parent chart may have this one several times, under aliases.
    lockkeeper/chart: {{ .Chart.Name }}
spec:
  serviceName: {{ include "lockkeeper.name" . }}-nodes
  replicas: {{ .Values.nodes }}
  ordinals: { start: 1 }
  # The first node waits for a majority, so they have to start together.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "lockkeeper.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "lockkeeper.labels" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        checksum/config: {{ .Values.config | default dict | toJson | sha256sum }}
        {{- with .Values.leaderPriorities }}
        checksum/leader-priorities: {{ toJson . | sha256sum }}
        {{- end }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- $replaced := omit $podSpec "securityContext" "initContainers" "containers" "volumes" }}
      {{- include "lockkeeper.merged" (list (include "lockkeeper.podDefaults" .) $replaced) | nindent 6 }}
      {{- include "lockkeeper.podSecurity" . | nindent 6 }}
      {{- with $podSpec.initContainers }}
      initContainers: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: node
          {{- include "lockkeeper.container" . | nindent 10 }}
          args: [serve{{ if .Values.insecure }}, --insecure{{ end }}{{ range .Values.extraArgs }}, {{ quote . }}{{ end }}]
          env:
            - { name: LOCKKEEPER_CONFIG, value: /etc/lockkeeper/lockkeeper.yaml }
            - name: LOCKKEEPER_NODE
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" }
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: client, containerPort: 7101 }
            - { name: peer, containerPort: 7201 }
            - { name: admin, containerPort: 7301 }
            {{- with include "lockkeeper.redisPort" . }}
            - { name: redis, containerPort: {{ . }} }
            {{- end }}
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
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /etc/lockkeeper/lockkeeper.yaml, subPath: lockkeeper.yaml, readOnly: true }
            {{- if $backups }}
            - { name: backups, mountPath: /backups, readOnly: true }
            {{- end }}
            {{- range $port := list "peer" "client" }}
            {{- if $.Values.tls.secret }}
            {{- /* Single files, because a directory that is mounted by subPath is emptied when its Secret changes. */}}
            {{- range $files }}
            - { name: tls, mountPath: /etc/lockkeeper/tls/{{ $port }}/{{ . }}, subPathExpr: $(LOCKKEEPER_NODE)-{{ $port }}-{{ . }}, readOnly: true }
            {{- end }}
            {{- else if include "lockkeeper.hasTls" $ }}
            - { name: tls-{{ $port }}, mountPath: /etc/lockkeeper/tls/{{ $port }}, readOnly: true }
            {{- end }}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with $podSpec.containers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        - name: config
          configMap: { name: {{ include "lockkeeper.name" . }} }
        {{- if .Values.tls.secret }}
        - name: tls
          secret: { secretName: {{ .Values.tls.secret }}, defaultMode: 0440 }
        {{- else if include "lockkeeper.hasTls" . }}
        {{- range list "peer" "client" }}
        - name: tls-{{ . }}
          secret: { secretName: {{ include "lockkeeper.issuedSecret" (list $ .) }}, defaultMode: 0440 }
        {{- end }}
        {{- end }}
        {{- with $backups }}
        - name: backups
          {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- with concat ($podSpec.volumes | default list) (.Values.extraVolumes | default list) }}
        {{- toYaml . | nindent 8 }}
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
          requests: { storage: {{ include "lockkeeper.text" .Values.storage.size }} }
---
# One at a time: the others are a majority.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "lockkeeper.name" . }}
  labels: {{- include "lockkeeper.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "lockkeeper.labels" . | nindent 6 }}
