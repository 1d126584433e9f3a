{{- /* `helm upgrade --reuse-values` from an older chart has no consumer section. */ -}}
{{- if (.Values.consumer).enabled -}}
{{- if not (and (hasKey .Values.consumer "replicas") .Values.consumer.secret) -}}
  {{- fail "the consumer's default values are missing: upgrade with --reset-then-reuse-values instead of --reuse-values" -}}
{{- end -}}
{{- $name := printf "%s-consumer" (include "reconciler.name" . | trunc 54) -}}
{{- $consumer := .Values.consumer -}}
{{- $settings := include "reconciler.consumer.settings" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "reconciler.labels" . | nindent 4 }}
data:
  consumer.yaml: |
    {{- $settings | nindent 4 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "reconciler.labels" . | nindent 4 }}
spec:
  replicas: {{ $consumer.replicas }}
  {{- /* A pod with new topics or tags refuses to start beside the old ones. */}}
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- include "reconciler.consumer.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "reconciler.consumer.selector" . | nindent 8 }}
      annotations: {{ merge (dict "checksum/settings" (sha256sum $settings)) $consumer.podAnnotations | toJson }}
    spec:
      {{- include "reconciler.pod" . | nindent 6 }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "reconciler.consumer.selector" . | nindent 14 }}
      containers:
        - name: consumer
          {{- include "reconciler.container" . | nindent 10 }}
          resources: {{ toJson $consumer.resources }}
          args: [--config, /run/reconciler/settings/consumer.yaml, consume]
          env:
            {{- include "reconciler.env" $consumer | trim | nindent 12 }}
          ports:
            - {name: metrics, containerPort: 8648}
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 2
            failureThreshold: 60
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            timeoutSeconds: 5
          volumeMounts:
            {{- include "reconciler.mounts" $consumer | nindent 12 }}
      volumes:
        - name: settings
          configMap: {name: {{ $name }}}
        {{- include "reconciler.volumes" $consumer | trim | nindent 8 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "reconciler.labels" . | nindent 4 }}
spec:
  selector: {{- include "reconciler.consumer.selector" . | nindent 4 }}
  ports:
    - {name: metrics, port: 8648, targetPort: metrics}
{{- end }}
