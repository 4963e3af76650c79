{{- $podSpec := .Values.podSpec | default dict }}
{{- $backup := (.Values.restore).file }}
{{- $restore := or $backup (.Values.restore).empty }}
{{- $files := list "ca.crt" "tls.crt" "tls.key" }}
{{- if and $backup (.Values.restore).empty }}{{ fail "restore.empty is for a cluster without restore.file; set only one of them" }}{{ end }}
{{- if and $restore .Values.join }}{{ fail "a restore creates a new cluster, and join=true prevents that; set only one of them" }}{{ end }}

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
{{- end }}

{{- define "lockkeeper.nodeEnv" -}}
- { name: LOCKKEEPER_CONFIG, value: /etc/lockkeeper/lockkeeper.yaml }
# From the ConfigMap, so that setting it replaces no pod.
- name: LOCKKEEPER_JOIN
  valueFrom:
    configMapKeyRef: { name: {{ .Release.Name }}, key: join, optional: true }
- { name: LOCKKEEPER_JOIN_FILE, value: /etc/lockkeeper/created/{{ include "lockkeeper.createdKey" . }} }
- name: LOCKKEEPER_NODE
  valueFrom:
    fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" }
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end -}}

# Nothing in the template of the pods depends on their number, so a resize restarts none.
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
      {{- if or $podSpec.initContainers $restore }}
      initContainers:
        {{- with $podSpec.initContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if $restore }}
        # It restores a volume once, and none that joins a running cluster. It refuses a volume with other data.
        - name: restore
          {{- include "lockkeeper.container" . | nindent 10 }}
          command:
            - sh
            - -ec
            - |
              if [ -n "$LOCKKEEPER_JOIN" ] || [ -e "$LOCKKEEPER_JOIN_FILE" ] || [ -e "$1" ]; then exit; fi
              /app/scripts/container-start restore "$2" --config "$LOCKKEEPER_CONFIG" --node "$LOCKKEEPER_NODE"
              touch "$1" && sync "$1"
            - restore
            - /data/restored-{{ include "lockkeeper.clusterId" . }}
            - {{ if $backup }}{{ printf "/backups/%s" $backup | quote }}{{ else }}--empty{{ end }}
          env: {{- include "lockkeeper.nodeEnv" . | nindent 12 }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /etc/lockkeeper/lockkeeper.yaml, subPath: lockkeeper.yaml, readOnly: true }
            - { name: created, mountPath: /etc/lockkeeper/created, readOnly: true }
            {{- if $backup }}
            - { name: backups, mountPath: /backups, readOnly: true }
            {{- end }}
        {{- end }}
      {{- end }}
      containers:
        - name: node
          {{- include "lockkeeper.container" . | nindent 10 }}
          args: [serve{{ if .Values.insecure }}, --insecure{{ end }}{{ range .Values.extraArgs }}, {{ quote . }}{{ end }}]
          env: {{- include "lockkeeper.nodeEnv" . | nindent 12 }}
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
            - { name: created, mountPath: /etc/lockkeeper/created, readOnly: true }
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
          configMap: { name: {{ .Release.Name }} }
        - name: created
          configMap: { name: {{ .Release.Name }}-created }
        {{- if .Values.tls.secret }}
        - name: tls
          secret: { secretName: {{ .Values.tls.secret }}, defaultMode: 0440 }
        {{- else if include "lockkeeper.hasTls" . }}
        {{- range list "peer" "client" }}
        - name: tls-{{ . }}
          secret: { secretName: {{ include "lockkeeper.issuedSecret" (list $ .) }}, defaultMode: 0440 }
        {{- end }}
        {{- end }}
        {{- if $backup }}
        {{- $volume := .Values.restore.volume | default (.Values.backup).volume }}
        {{- if not $volume }}{{ fail "set restore.volume to the volume that has the backup" }}{{ end }}
        - name: backups
          {{- toYaml $volume | nindent 10 }}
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
  name: {{ .Release.Name }}
  labels: {{- include "lockkeeper.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "lockkeeper.labels" . | nindent 6 }}
