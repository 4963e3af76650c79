{{/* Takes the root and a purpose. Empty without cert-manager. */}}
{{- define "lockkeeper.issuedSecret" -}}
{{ if ((first .).Values.tls.certManager).enabled }}{{ include "lockkeeper.name" (first .) }}-{{ last . }}-tls{{ end }}
{{- end }}

{{/* The beginning of a Certificate. Takes the root, its purpose, and "peer" or "client" for its issuer. */}}
{{- define "lockkeeper.certificate" -}}
{{- $ := first . }}
{{- $purpose := index . 1 }}
{{- $own := dict "kind" "Issuer" "name" (printf "%s-%s-authority" (include "lockkeeper.name" $) (last .)) -}}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "lockkeeper.name" $ }}-{{ $purpose }}
  labels: {{- include "lockkeeper.labels" $ | nindent 4 }}
spec:
  secretName: {{ include "lockkeeper.issuedSecret" (list $ $purpose) }}
  issuerRef: {{ get $.Values.tls.certManager (printf "%sIssuer" (last .)) | default $own | toJson }}
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  commonName: {{ include "lockkeeper.name" $ }}-{{ $purpose }}
{{- end }}

{{- with .Values.tls.certManager }}
{{- if .enabled }}
{{- $name := include "lockkeeper.name" $ }}
{{- if $.Values.tls.secret }}{{ fail "set tls.secret or tls.certManager.enabled, not both" }}{{ end }}
{{- if and .peerIssuer (deepEqual .peerIssuer .clientIssuer) }}{{ fail "peerIssuer and clientIssuer must differ, or a client could connect as a node" }}{{ end }}
{{- range $port, $issuer := dict "peer" .peerIssuer "client" .clientIssuer }}
{{- if not $issuer }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-{{ $port }}-self-signed
  labels: {{- include "lockkeeper.labels" $ | nindent 4 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-{{ $port }}-authority
  labels: {{- include "lockkeeper.labels" $ | nindent 4 }}
spec:
  secretName: {{ $name }}-{{ $port }}-authority
  issuerRef: { kind: Issuer, name: {{ $name }}-{{ $port }}-self-signed }
  isCA: true
  commonName: {{ $name }}-{{ $port }}-ca
  duration: 87600h
  # With the same key, certificates stay valid when the authority is renewed.
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-{{ $port }}-authority
  labels: {{- include "lockkeeper.labels" $ | nindent 4 }}
spec:
  ca: { secretName: {{ $name }}-{{ $port }}-authority }
{{- end }}
{{- end }}
---
# The certificates name all seven possible nodes, so that a resize needs no new ones.
{{ include "lockkeeper.certificate" (list $ "peer" "peer") }}
  usages: [digital signature, server auth, client auth]
  uris:
    {{- range $k := until 7 }}
    - lockkeeper://{{ include "lockkeeper.clusterId" $ }}/node/{{ add1 $k }}
    {{- end }}
---
{{ include "lockkeeper.certificate" (list $ "client" "client") }}
  usages: [digital signature, server auth, client auth]
  subject: { organizations: [node] }
  ipAddresses: [127.0.0.1, "::1"]
  dnsNames:
    - localhost
    - {{ $name }}
    - {{ $name }}.{{ $.Release.Namespace }}
    - {{ $name }}.{{ $.Release.Namespace }}.svc
    - {{ $name }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
    {{- range $k := until 7 }}
    - {{ include "lockkeeper.host" (list $ (add1 $k)) }}
    {{- end }}
    {{- range .dnsNames }}
    - {{ quote . }}
    {{- end }}
{{- $needs := dict "admin" true "metrics" (and $.Values.serviceMonitor (not $.Values.tls.metricsSecret)) "backup" (and ($.Values.backup).schedule (not $.Values.backup.tlsSecret)) }}
{{- range $role, $isNeeded := $needs }}
{{- if $isNeeded }}
---
{{ include "lockkeeper.certificate" (list $ $role "client") }}
  usages: [digital signature, client auth]
  subject: { organizations: [{{ $role }}] }
{{- end }}
{{- end }}
{{- end }}
{{- end }}
