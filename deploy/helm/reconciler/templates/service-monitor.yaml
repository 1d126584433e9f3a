{{- if .Values.serviceMonitor.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "reconciler.name" . }}
  labels: {{ merge (include "reconciler.labels" . | fromYaml) .Values.serviceMonitor.labels | toJson }}
spec:
  selector:
    matchLabels: {{- include "reconciler.labels" . | nindent 6 }}
  endpoints:
    - port: admin
      path: /metrics
      {{- if .Values.tls.secretName }}
      scheme: https
      tlsConfig: {{ toJson .Values.serviceMonitor.tlsConfig }}
      {{- end }}
    {{- if or (.Values.gateway).enabled (.Values.consumer).enabled }}
    - port: metrics
      path: /metrics
    {{- end }}
{{- end }}
