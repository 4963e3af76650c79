{{- if (.Values.backup).schedule }}
{{- if not .Values.backup.volume }}{{ fail "set backup.volume to the volume for the backups" }}{{ end }}
{{- $hasTls := include "lockkeeper.hasTls" . }}
{{- $addresses := list }}
{{- range $k := until (int .Values.nodes) }}
{{- $addresses = append $addresses (printf "%s:7101" (include "lockkeeper.host" (list $ (add1 $k)))) }}
{{- end }}
{{- $directory := printf "/backups/%s" (include "lockkeeper.clusterId" .) -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "lockkeeper.jobPrefix" . }}-backup
  labels: {{- include "lockkeeper.jobLabels" . | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      # A job that hangs would prevent all later ones.
      activeDeadlineSeconds: 3600
      template:
        metadata:
          labels: {{- include "lockkeeper.jobLabels" . | nindent 12 }}
        spec:
          {{- include "lockkeeper.jobPod" . | nindent 10 }}
          containers:
            - name: backup
              {{- include "lockkeeper.container" . | nindent 14 }}
              args: [backup, --keep, "{{ .Values.backup.keep | default 24 | int }}", {{ quote $directory }}]
              env:
                - { name: LOCKKEEPER_ADDRESSES, value: {{ join "," $addresses | quote }} }
                {{- if $hasTls }}
                - { name: LOCKKEEPER_TLS, value: /etc/lockkeeper/tls }
                {{- end }}
              resources: {{- toYaml .Values.resources | nindent 16 }}
              volumeMounts:
                - { name: backups, mountPath: /backups }
                {{- if $hasTls }}
                - { name: tls, mountPath: /etc/lockkeeper/tls, readOnly: true }
                {{- end }}
          volumes:
            - name: backups
              {{- toYaml .Values.backup.volume | nindent 14 }}
            {{- if $hasTls }}
            {{- $secret := .Values.backup.tlsSecret | default (include "lockkeeper.issuedSecret" (list . "backup")) }}
            - name: tls
              secret:
                secretName: {{ required "set backup.tlsSecret to a Secret with a client certificate for backups" $secret }}
                defaultMode: 0440
            {{- end }}
{{- end }}
