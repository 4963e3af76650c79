{{/* What the pods of nodes and of jobs have in common. */}}

{{/* Takes defaults as YAML, and fields that replace them. A field that is null is removed. */}}
{{- define "lockkeeper.merged" -}}
{{- $result := fromYaml (first .) }}
{{- range $key, $value := last . | default dict }}
{{- $_ := set $result $key $value }}
{{- if kindIs "invalid" $value }}{{ $_ = unset $result $key }}{{ end }}
{{- end }}
{{- toYaml $result }}
{{- end }}

{{- define "lockkeeper.podSecurity" -}}
{{- $defaults := "{ runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }" -}}
securityContext: {{- include "lockkeeper.merged" (list $defaults (.Values.podSpec).securityContext) | nindent 2 }}
{{- end }}

{{- define "lockkeeper.container" -}}
{{- $defaults := "{ allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }" -}}
image: {{ .Values.image.repository }}:{{ include "lockkeeper.text" .Values.image.tag }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {{- include "lockkeeper.merged" (list $defaults .Values.containerSecurityContext) | nindent 2 }}
{{- end }}

{{- define "lockkeeper.jobPod" -}}
restartPolicy: Never
automountServiceAccountToken: false
enableServiceLinks: false
{{ include "lockkeeper.podSecurity" . }}
{{- with pick (.Values.podSpec | default dict) "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" "serviceAccountName" }}
{{ toYaml . }}
{{- end }}
{{- end }}
