{{- if not .Values.clusterId }}{{ fail "set clusterId to a name that no other cluster has or had" }}{{ end }}
{{- if not (or .Values.tls.secret .Values.insecure) }}{{ fail "set tls.secret, or insecure=true in a network that you trust" }}{{ end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "lockkeeper.labels" . | nindent 4 }}
data:
  {{- if .Values.join }}
  join: "true"
  {{- end }}
  lockkeeper.yaml: |
    cluster:
      id: {{ quote .Values.clusterId }}
    nodes:
    {{- range $k := until (int .Values.nodes) }}
    {{- $host := printf "%s-%d.%s-nodes.%s.svc.%s" $.Release.Name (add1 $k) $.Release.Name $.Release.Namespace $.Values.clusterDomain }}
      - id: {{ add1 $k }}
        peer: {{ $host }}:7201
        client: {{ $host }}:7101
        admin: 0.0.0.0:7301
        listen: { peer: 0.0.0.0:7201, client: 0.0.0.0:7101 }
        data: /data/node
        {{- if $.Values.tls.secret }}
        tls: /etc/lockkeeper/tls
        {{- end }}
    {{- end }}
