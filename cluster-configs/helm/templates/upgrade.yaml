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
{{- end }}
