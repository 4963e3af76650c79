# Gives each node a name of its own. Nodes need it before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  labels: {{- include "lockkeeper.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "lockkeeper.labels" . | nindent 4 }}
  ports:
    - { name: client, port: 7101, targetPort: client }
    - { name: peer, port: 7201, targetPort: peer }
    - { name: admin, port: 7301, targetPort: admin }
---
# For clients: any node that is ready. It gives them the addresses of the others.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "lockkeeper.labels" . | nindent 4 }}
spec:
  selector: {{- include "lockkeeper.labels" . | nindent 4 }}
  ports:
    - { name: client, port: 7101, targetPort: client }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "lockkeeper.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "lockkeeper.labels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: client }]
      from:
        - podSelector:
            matchLabels: {{- toYaml .Values.clientPodLabels | nindent 14 }}
    - ports: [{ port: client }, { port: peer }]
      from:
        - podSelector:
            matchLabels: {{- include "lockkeeper.labels" . | nindent 14 }}
    - ports: [{ port: admin }]
      from:
        - namespaceSelector:
            matchLabels: {{- toYaml .Values.monitoringNamespaceLabels | nindent 14 }}
{{- if .Values.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "lockkeeper.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "lockkeeper.labels" . | nindent 6 }}
  # The alerts expect the job "lockkeeper".
  jobLabel: app.kubernetes.io/name
  endpoints:
    - port: admin
      scheme: {{ include "lockkeeper.scheme" . | lower }}
      {{- if .Values.tls.secret }}
      {{- $secret := required "set tls.metricsSecret to a Secret with a client certificate for Prometheus" .Values.tls.metricsSecret }}
      tlsConfig:
        # Prometheus connects to IP addresses, which the certificates do not have.
        serverName: {{ .Release.Name }}
        ca: { secret: { name: {{ $secret }}, key: ca.crt } }
        cert: { secret: { name: {{ $secret }}, key: tls.crt } }
        keySecret: { name: {{ $secret }}, key: tls.key }
      {{- end }}
{{- end }}
