{{- if not .Values.clusterId }}{{ fail "set clusterId to a name that no other cluster has or had" }}{{ end }}
{{- if not (or (include "lockkeeper.hasTls" .) .Values.insecure) }}{{ fail "set tls.secret, or insecure=true in a network that you trust, or tls.certManager.enabled=true" }}{{ end }}
{{- if pick (.Values.config | default dict) "cluster" "nodes" }}{{ fail "the chart writes config.cluster and config.nodes; set clusterId and nodes instead" }}{{ end }}

{{- define "lockkeeper.config" -}}
{{- $redisPort := include "lockkeeper.redisPort" . -}}
cluster:
  id: {{ include "lockkeeper.clusterId" . | quote }}
  {{- if eq (toString .Values.tokensFromClock) "false" }}
  tokensFromClock: false
  {{- end }}
nodes:
{{- range $k := until (int .Values.nodes) }}
{{- $host := include "lockkeeper.host" (list $ (add1 $k)) }}
  - id: {{ add1 $k }}
    peer: {{ $host }}:7201
    client: {{ $host }}:7101
    {{- if $redisPort }}
    redis: {{ $host }}:{{ $redisPort }}
    {{- end }}
    admin: "[::]:7301"
    listen: { peer: "[::]:7201", client: "[::]:7101"{{ if $redisPort }}, redis: "[::]:{{ $redisPort }}"{{ end }} }
    data: /data/node
    {{- if lt $k (len ($.Values.leaderPriorities | default list)) }}
    leaderPriority: {{ index $.Values.leaderPriorities $k }}
    {{- end }}
    {{- if include "lockkeeper.hasTls" $ }}
    tls: /etc/lockkeeper/tls
    {{- end }}
{{- end }}
{{- with .Values.config }}
{{ toYaml . }}
{{- end }}
{{- end -}}

apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "lockkeeper.name" . }}
  labels: {{- include "lockkeeper.labels" . | nindent 4 }}
data:
  lockkeeper.yaml: |
    {{- include "lockkeeper.config" . | nindent 4 }}
