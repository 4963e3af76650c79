{{- $name := printf "%s-created" .Release.Name }}
{{- $account := printf "%s-join" (.Release.Name | trunc 45 | trimSuffix "-") }}

{{- define "lockkeeper.joinPod" -}}
{{- $ := first . -}}
{{- $access := dict "serviceAccountName" (last .) "automountServiceAccountToken" true -}}
metadata:
  labels: {{- include "lockkeeper.jobLabels" $ | nindent 4 }}
spec:
  {{- include "lockkeeper.merged" (list (include "lockkeeper.jobPod" $) $access) | nindent 2 }}
  containers:
    - name: join
      {{- include "lockkeeper.container" $ | nindent 6 }}
      command:
        - node
        - --input-type=module
        - --eval
        - |
          {{- $.Files.Get "note-created.mjs" | trim | nindent 10 }}
      env:
        - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
        - { name: RELEASE, value: {{ quote $.Release.Name }} }
        - { name: KEY, value: {{ include "lockkeeper.createdKey" $ }} }
        - { name: NODE_EXTRA_CA_CERTS, value: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt }
      resources:
        requests: { cpu: 10m, memory: 64Mi }
        limits: { memory: 128Mi{{ with (($.Values.resources).limits).cpu }}, cpu: {{ . }}{{ end }} }
{{- end -}}

# Once this has the key of the cluster, nodes with empty volumes create no other. An upgrade keeps the key that the job has added.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "lockkeeper.labels" . | nindent 4 }}
{{- if .Values.join }}
data:
  {{ include "lockkeeper.createdKey" . }}: "true"
{{- else if ne (toString .Values.autoJoin) "false" }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $account }}
  labels: {{- include "lockkeeper.jobLabels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $account }}
  labels: {{- include "lockkeeper.jobLabels" . | nindent 4 }}
rules:
  - { apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ .Release.Name }}], verbs: [get] }
  - { apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}], verbs: [patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $account }}
  labels: {{- include "lockkeeper.jobLabels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $account }} }
subjects: [{ kind: ServiceAccount, name: {{ $account }}, namespace: {{ quote .Release.Namespace }} }]
---
{{- $pod := include "lockkeeper.joinPod" (list . $account) }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $account }}-{{ print .Release.Revision $pod | sha256sum | trunc 8 }}
  labels: {{- include "lockkeeper.jobLabels" . | nindent 4 }}
spec:
  template:
    {{- $pod | nindent 4 }}
{{- end }}
