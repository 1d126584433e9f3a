apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "reconciler.name" . }}
  labels: {{- include "reconciler.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow # an instance that cannot start must not hold up a node's drain
  selector:
    matchLabels: {{- include "reconciler.selector" . | nindent 6 }}
