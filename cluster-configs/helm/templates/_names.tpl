{{/* A section of the values may be null, so templates read its keys as (.Values.section).key. */}}

{{/* Every name of an object begins with this. Kubernetes appends 11 characters to that of a StatefulSet in a label of at most 63. */}}
{{- define "lockkeeper.name" -}}
{{- $name := .Values.fullnameOverride | default .Release.Name }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,50}[a-z0-9])?$" $name) }}
{{- fail (printf "%q cannot name a Service and a StatefulSet; set fullnameOverride to at most 52 small letters, digits and dashes that begin with a letter" $name) }}
{{- end }}
{{- $name }}
{{- end }}

{{/* The names of jobs have longer endings. */}}
{{- define "lockkeeper.jobPrefix" -}}
{{ include "lockkeeper.name" . | trunc 45 | trimSuffix "-" }}
{{- end }}

{{- define "lockkeeper.labels" -}}
app.kubernetes.io/name: lockkeeper
app.kubernetes.io/instance: {{ include "lockkeeper.name" . }}
{{- end }}

{{/* Services, the disruption budget and the anti-affinity must not select the pods of jobs. */}}
{{- define "lockkeeper.jobLabels" -}}
app.kubernetes.io/name: lockkeeper-job
app.kubernetes.io/instance: {{ include "lockkeeper.name" . }}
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

{{/* Takes the root and the number of a node. */}}
{{- define "lockkeeper.host" -}}
{{- $ := first . }}
{{- printf "%s-%d.%s-nodes.%s.svc.%s" (include "lockkeeper.name" $) (last .) (include "lockkeeper.name" $) $.Release.Namespace $.Values.clusterDomain }}
{{- end }}

{{/* The next two are empty for "no". */}}
{{- define "lockkeeper.hasTls" -}}
{{ if or .Values.tls.secret (.Values.tls.certManager).enabled }}true{{ end }}
{{- end }}

{{- define "lockkeeper.redisPort" -}}
{{ if (.Values.redis).enabled }}{{ .Values.redis.port | default 7401 }}{{ end }}
{{- end }}

{{- define "lockkeeper.scheme" -}}
{{ if include "lockkeeper.hasTls" . }}HTTPS{{ else }}HTTP{{ end }}
{{- end }}
