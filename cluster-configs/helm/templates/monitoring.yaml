{{- define "lockkeeper.prometheusMetadata" -}}
name: {{ include "lockkeeper.name" . }}
labels: {{- include "lockkeeper.merged" (list (include "lockkeeper.labels" .) .Values.prometheusLabels) | nindent 2 }}
{{- end }}

{{- $cluster := include "lockkeeper.clusterId" . }}
{{- if .Values.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "lockkeeper.prometheusMetadata" . | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "lockkeeper.labels" . | nindent 6 }}
  # The alerts expect the job "lockkeeper", and the label "cluster" on `up` as on the metrics of the nodes.
  jobLabel: app.kubernetes.io/name
  endpoints:
    - port: admin
      scheme: {{ include "lockkeeper.scheme" . | lower }}
      honorLabels: true
      relabelings:
        - { action: replace, targetLabel: cluster, replacement: {{ quote $cluster }} }
      {{- if include "lockkeeper.hasTls" . }}
      {{- $secret := .Values.tls.metricsSecret | default (include "lockkeeper.issuedSecret" (list . "metrics")) }}
      {{- $_ := required "set tls.metricsSecret to a Secret with a client certificate for Prometheus" $secret }}
      tlsConfig:
        # Prometheus connects to IP addresses, which the certificates do not have.
        serverName: {{ include "lockkeeper.name" . }}
        ca: { secret: { name: {{ $secret }}, key: ca.crt } }
        cert: { secret: { name: {{ $secret }}, key: tls.crt } }
        keySecret: { name: {{ $secret }}, key: tls.key }
      {{- end }}
{{- end }}
{{- if .Values.prometheusRule }}
{{- if not .Values.serviceMonitor }}{{ fail "prometheusRule needs serviceMonitor=true, whose labels the alerts use" }}{{ end }}
{{- /* Each release has the rules, so they select only the series of its own cluster. */}}
{{- $rules := .Files.Get "alerts.yaml" | fromYaml }}
{{- range $rules.groups }}
{{- range .rules }}
{{- $expr := regexReplaceAll `\b(lockkeeper_\w+|nodejs_\w+|up)\b(\{([^}]*)\})?` .expr (printf `${1}{cluster=%q,${3}}` $cluster) }}
{{- $_ := set . "expr" (replace ",}" "}" $expr) }}
{{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "lockkeeper.prometheusMetadata" . | nindent 2 }}
spec:
  {{- toYaml $rules | nindent 2 }}
{{- end }}
