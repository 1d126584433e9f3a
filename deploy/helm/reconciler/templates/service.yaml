apiVersion: v1
kind: Service
metadata:
  name: {{ include "reconciler.name" . }}
  labels: {{- include "reconciler.labels" . | nindent 4 }}
spec:
  selector: {{- include "reconciler.selector" . | nindent 4 }}
  ports:
    - {name: admin, port: 8642, targetPort: admin}
