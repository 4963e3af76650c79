{{- $name := include "lockkeeper.name" . }}
{{- $live := dict }}
{{- if .Release.IsUpgrade }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- $annotations := .metadata.annotations | default dict }}
{{- $isOfRelease := eq (get $annotations "meta.helm.sh/release-name") $.Release.Name }}
{{- $isOfChart := eq (get $annotations "lockkeeper/chart" | default $.Chart.Name) $.Chart.Name }}
{{- if and $isOfRelease $isOfChart (eq (get (.metadata.labels | default dict) "app.kubernetes.io/name") "lockkeeper") }}{{ $live = . }}{{ end }}
{{- end }}
{{- end }}

{{- if $live }}
{{- if ne $live.metadata.name $name }}
{{- fail (printf "this would rename the StatefulSet %s to %s, whose nodes would have empty volumes; set fullnameOverride=%s" $live.metadata.name $name $live.metadata.name) }}
{{- end }}
{{- $isRollingOut := ne (toString ($live.status).currentRevision) (toString ($live.status).updateRevision) }}
{{- $created := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-created" $name) }}
{{- if and $created (or $isRollingOut (contains (printf "\"%s-created\"" $name) (toJson $live.spec.template.spec.volumes))) }}
# Pods of 0.9.0 cannot start without it. The first upgrade after their rollout deletes it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-created
  labels: {{- include "lockkeeper.labels" . | nindent 4 }}
data:
  cluster-{{ include "lockkeeper.clusterId" . | sha256sum | trunc 8 }}: "true"
{{- end }}
{{- end }}
