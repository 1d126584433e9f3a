{{- if .Values.alertRules.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "reconciler.name" . }}
  labels: {{ merge (include "reconciler.labels" . | fromYaml) .Values.alertRules.labels | toJson }}
spec: {{- .Files.Get "files/alerts.yaml" | required "files/alerts.yaml is missing: copy deploy/prometheus/alerts.yaml there" | nindent 2 }}
{{- end }}
