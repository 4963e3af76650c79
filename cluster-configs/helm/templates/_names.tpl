{{/*
`helm upgrade --reuse-values` has only the defaults of the chart that was installed. So templates read the values that are not in
every version as (.Values.section).key, which may be missing, and repeat their defaults.
*/}}

{{- define "lockkeeper.labels" -}}
app.kubernetes.io/name: lockkeeper
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{/* Services, the disruption budget and the anti-affinity must not select the pods of jobs. */}}
{{- define "lockkeeper.jobLabels" -}}
app.kubernetes.io/name: lockkeeper-job
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{/* A value as it was written. Helm reads all numbers in a file as floats, and prints 20261229 as 2.0261229e+07. */}}
{{- define "lockkeeper.text" -}}
{{- if and (kindIs "float64" .) (contains "e+" (toString .)) }}
{{- if or (ge . 1e15) (ne . (floor .)) }}{{ fail (printf "%v has lost digits as a number; put it in quotes" .) }}{{ end }}
{{- int64 . }}
{{- else }}{{ . }}{{ end }}
{{- end }}

{{- define "lockkeeper.clusterId" -}}
{{ include "lockkeeper.text" .Values.clusterId }}
{{- end }}

{{/* The key that says that this cluster exists. A cluster that is restored in the same release has another one. */}}
{{- define "lockkeeper.createdKey" -}}
cluster-{{ include "lockkeeper.clusterId" . | sha256sum | trunc 8 }}
{{- end }}

{{/* Takes the root and the number of a node. */}}
{{- define "lockkeeper.host" -}}
{{- $ := first . }}
{{- printf "%s-%d.%s-nodes.%s.svc.%s" $.Release.Name (last .) $.Release.Name $.Release.Namespace $.Values.clusterDomain }}
{{- end }}

{{/* The next three are empty for "no". */}}
{{- define "lockkeeper.hasTls" -}}
{{ if or .Values.tls.secret (.Values.tls.certManager).enabled }}true{{ end }}
{{- end }}

{{- define "lockkeeper.redisPort" -}}
{{ if (.Values.redis).enabled }}{{ .Values.redis.port | default 7401 }}{{ end }}
{{- end }}

{{/*
Whether the cluster counts as created. `helm template` can't look, and knows it only by `join`. At a resize it counts even if no pod is
ready: it may only be down, and then new pods could be the majority of a second cluster.
*/}}
{{- define "lockkeeper.exists" -}}
{{- $live := and .Release.IsUpgrade (lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name) | default dict }}
{{- $isResized := and $live (ne (int $live.spec.replicas) (int .Values.nodes)) }}
{{- if or .Values.join ($live.status).readyReplicas $isResized }}true{{ end }}
{{- end }}

{{- define "lockkeeper.scheme" -}}
{{ if include "lockkeeper.hasTls" . }}HTTPS{{ else }}HTTP{{ end }}
{{- end }}
