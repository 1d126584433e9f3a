{{- if .Values.migration.enabled -}}
{{- /* A hook runs before the chart's other objects exist, so it has none of the settings. */ -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "reconciler.name" . }}-migrate
  labels: {{- include "reconciler.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  backoffLimit: 2
  ttlSecondsAfterFinished: 86400 # its log names the backups that need a grant
  template:
    metadata:
      labels:
        {{- include "reconciler.labels" . | nindent 8 }}
        app.kubernetes.io/component: migration
    spec:
      {{- include "reconciler.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: migrate
          {{- include "reconciler.container" . | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          args: [migrate, up{{ if .Values.migration.withReference }}, --with-reference{{ end }}]
          env:
            - {name: RECONCILER_POSTGRES_MIGRATE_URL_FILE, value: /run/reconciler/owner/postgres.migrate_url}
          volumeMounts:
            - {name: owner, mountPath: /run/reconciler/owner, readOnly: true}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - name: owner
          secret:
            secretName: {{ .Values.migration.secretName | quote }}
            defaultMode: 0440
            items:
              - {key: postgres.migrate_url, path: postgres.migrate_url}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
{{- end }}
