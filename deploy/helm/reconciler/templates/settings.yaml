apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "reconciler.name" . }}
  labels: {{- include "reconciler.labels" . | nindent 4 }}
data:
  config.yaml: |
    {{- include "reconciler.settings" . | nindent 4 }}
