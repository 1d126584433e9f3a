{{- /* `helm upgrade --reuse-values` from an older chart has no gateway section. */ -}}
{{- if (.Values.gateway).enabled -}}
{{- $name := printf "%s-gateway" (include "reconciler.name" .) -}}
{{- $gateway := .Values.gateway -}}
{{- $settings := include "reconciler.gateway.settings" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "reconciler.labels" . | nindent 4 }}
data:
  gateway.yaml: |
    {{- $settings | nindent 4 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "reconciler.labels" . | nindent 4 }}
spec:
  replicas: {{ $gateway.replicas }}
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels: {{- include "reconciler.gateway.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "reconciler.gateway.selector" . | nindent 8 }}
      annotations: {{ merge (dict "checksum/settings" (sha256sum $settings)) $gateway.podAnnotations | toJson }}
    spec:
      {{- include "reconciler.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ $gateway.terminationGracePeriodSeconds }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "reconciler.gateway.selector" . | nindent 14 }}
      containers:
        - name: gateway
          {{- include "reconciler.container" . | nindent 10 }}
          resources: {{ toJson $gateway.resources }}
          args: [--config, /run/reconciler/settings/gateway.yaml, gateway]
          env:
            {{- include "reconciler.env" $gateway | trim | nindent 12 }}
          ports:
            - {name: api, containerPort: 8644}
            - {name: metrics, containerPort: 8645}
          {{- /* The metrics port has no connection limit, so a crowd cannot fail the probes. */}}
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 2
            failureThreshold: 60
          {{- /* A pod that Redis has never accepted must not replace one that sells. */}}
          readinessProbe:
            httpGet: {path: "/readyz?strict", port: metrics}
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            timeoutSeconds: 5
          volumeMounts:
            {{- include "reconciler.mounts" $gateway | nindent 12 }}
      volumes:
        - name: settings
          configMap: {name: {{ $name }}}
        {{- include "reconciler.volumes" $gateway | trim | nindent 8 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "reconciler.labels" . | nindent 4 }}
spec:
  selector: {{- include "reconciler.gateway.selector" . | nindent 4 }}
  ports:
    - {name: api, port: 8644, targetPort: api}
    - {name: metrics, port: 8645, targetPort: metrics}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "reconciler.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "reconciler.gateway.selector" . | nindent 6 }}
{{- end }}
