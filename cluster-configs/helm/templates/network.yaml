{{- define "lockkeeper.service" -}}
selector: {{- include "lockkeeper.labels" . | nindent 2 }}
{{- with (.Values.service).ipFamilyPolicy }}
ipFamilyPolicy: {{ . }}
{{- end }}
{{- with (.Values.service).ipFamilies }}
ipFamilies: {{ toJson . }}
{{- end }}
ports:
  - { name: client, port: 7101, targetPort: client }
  {{- with include "lockkeeper.redisPort" . }}
  - { name: redis, port: {{ . }}, targetPort: redis }
  {{- end }}
{{- end }}

{{- define "lockkeeper.hasNetworkPolicy" -}}
{{ if ne (toString (.Values.networkPolicy).enabled) "false" }}true{{ end }}
{{- end }}

{{- define "lockkeeper.networkPolicy" -}}
{{- /* Helm merges maps, so the default label is still there when others are given. */}}
{{- $monitoring := .Values.monitoringNamespaceLabels | default dict }}
{{- if eq (get $monitoring "kubernetes.io/metadata.name") "monitoring" }}
{{- $monitoring = omit $monitoring "kubernetes.io/metadata.name" | default $monitoring }}
{{- end -}}
podSelector:
  matchLabels: {{- include "lockkeeper.labels" . | nindent 4 }}
policyTypes: [Ingress]
ingress:
  - ports: [{ port: client }{{ if include "lockkeeper.redisPort" . }}, { port: redis }{{ end }}]
    from:
      - podSelector:
          matchLabels: {{- toYaml .Values.clientPodLabels | nindent 12 }}
      - podSelector:
          matchLabels: {{- include "lockkeeper.jobLabels" . | nindent 12 }}
      {{- with (.Values.networkPolicy).clients }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
  - ports: [{ port: client }, { port: peer }]
    from:
      - podSelector:
          matchLabels: {{- include "lockkeeper.labels" . | nindent 12 }}
  - ports: [{ port: admin }]
    from:
      - namespaceSelector:
          matchLabels: {{- toYaml $monitoring | nindent 12 }}
{{- end -}}

# Gives each node a name of its own. Nodes need it before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "lockkeeper.name" . }}-nodes
  labels: {{- include "lockkeeper.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  {{- include "lockkeeper.service" . | nindent 2 }}
    - { name: peer, port: 7201, targetPort: peer }
    - { name: admin, port: 7301, targetPort: admin }
---
# For clients: any node that is ready. It gives them the addresses of the others.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "lockkeeper.name" . }}
  labels: {{- include "lockkeeper.labels" . | nindent 4 }}
  {{- with (.Values.service).annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ (.Values.service).type | default "ClusterIP" }}
  {{- include "lockkeeper.service" . | nindent 2 }}
{{- if include "lockkeeper.hasNetworkPolicy" . }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "lockkeeper.name" . }}
  labels: {{- include "lockkeeper.labels" . | nindent 4 }}
spec:
  {{- include "lockkeeper.networkPolicy" . | nindent 2 }}
{{- end }}
