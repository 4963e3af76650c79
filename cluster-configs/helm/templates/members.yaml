{{/* The pod of `lockkeeper members sync`. Takes the root and more arguments. */}}
{{- define "lockkeeper.syncPod" -}}
{{- $ := first . -}}
metadata:
  labels: {{- include "lockkeeper.jobLabels" $ | nindent 4 }}
  # Before an upgrade, the ConfigMap still has the old nodes.
  annotations:
    lockkeeper.yaml: |
      {{- include "lockkeeper.config" $ | nindent 6 }}
spec:
  {{- include "lockkeeper.jobPod" $ | nindent 2 }}
  containers:
    - name: sync
      {{- include "lockkeeper.container" $ | nindent 6 }}
      args: {{ concat (list "members" "sync" "--config" "/etc/lockkeeper/config/lockkeeper.yaml") (rest .) | toJson }}
      resources:
        requests: { cpu: 100m, memory: 128Mi }
        limits: { memory: 256Mi{{ with (($.Values.resources).limits).cpu }}, cpu: {{ . }}{{ end }} }
      {{- if include "lockkeeper.hasTls" $ }}
      env:
        - { name: LOCKKEEPER_TLS, value: /etc/lockkeeper/tls }
      {{- end }}
      volumeMounts:
        - { name: config, mountPath: /etc/lockkeeper/config, readOnly: true }
        {{- if include "lockkeeper.hasTls" $ }}
        - { name: tls, mountPath: /etc/lockkeeper/tls, readOnly: true }
        {{- end }}
  volumes:
    - name: config
      downwardAPI:
        items: [{ path: lockkeeper.yaml, fieldRef: { fieldPath: "metadata.annotations['lockkeeper.yaml']" } }]
    {{- if include "lockkeeper.hasTls" $ }}
    # The certificate of a node as a client, whose role may change the members.
    - name: tls
      secret:
        secretName: {{ $.Values.tls.secret | default (include "lockkeeper.issuedSecret" (list $ "client")) }}
        defaultMode: 0440
        {{- if $.Values.tls.secret }}
        items:
          {{- range list "ca.crt" "tls.crt" "tls.key" }}
          - { key: 1-client-{{ . }}, path: {{ . }} }
          {{- end }}
        {{- end }}
    {{- end }}
{{- end }}

{{- $prefix := include "lockkeeper.jobPrefix" . }}
{{- $pod := include "lockkeeper.syncPod" (list . "--timeout" "1h") }}
{{- $events := "pre-upgrade,pre-rollback" -}}

# Makes new pods voters. It is not a post-upgrade hook, because `helm --wait` runs those when all pods are ready, and only voters are.
apiVersion: batch/v1
kind: Job
metadata:
  # A Job runs once and can't be changed, so each revision has its own.
  name: {{ $prefix }}-members-{{ print .Release.Revision $pod | sha256sum | trunc 8 }}
  labels: {{- include "lockkeeper.jobLabels" . | nindent 4 }}
spec:
  template:
    {{- $pod | nindent 4 }}
---
# Refuses a rollout that would cost the majority, and removes members before their pods are deleted.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $prefix }}-rollout-check
  labels: {{- include "lockkeeper.jobLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    {{- include "lockkeeper.syncPod" (list . "--before-rollout" "--timeout" (.Values.rolloutCheckTimeout | default "20s")) | nindent 4 }}
{{- if and .Values.clientPodLabels (include "lockkeeper.hasNetworkPolicy" .) }}
---
# The policy that is in force before the upgrade may not admit that job.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $prefix }}-rollout-check
  labels: {{- include "lockkeeper.jobLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
spec:
  {{- include "lockkeeper.networkPolicy" . | nindent 2 }}
{{- end }}
