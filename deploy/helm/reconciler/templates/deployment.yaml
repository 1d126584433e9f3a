{{- $scheme := .Values.tls.secretName | empty | ternary "HTTP" "HTTPS" -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "reconciler.name" . }}
  labels: {{- include "reconciler.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels: {{- include "reconciler.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "reconciler.selector" . | nindent 8 }}
      annotations: {{ merge (dict "checksum/settings" (include "reconciler.settings" . | sha256sum)) .Values.podAnnotations | toJson }}
    spec:
      {{- include "reconciler.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "reconciler.selector" . | nindent 14 }}
      containers:
        - name: reconciler
          {{- include "reconciler.container" . | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          args: [--config, /run/reconciler/settings/config.yaml, run]
          env:
            {{- include "reconciler.env" .Values | trim | nindent 12 }}
          envFrom: {{ toJson .Values.envFrom }}
          ports:
            - {name: admin, containerPort: 8642}
          startupProbe:
            httpGet: {path: /servingz, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 2
            failureThreshold: 60
          {{- /* Not /readyz: it would take the console out of the Service while Redis, PostgreSQL or RocketMQ is down. */}}
          readinessProbe:
            httpGet: {path: /servingz, port: admin, scheme: {{ $scheme }}}
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: admin, scheme: {{ $scheme }}}
            timeoutSeconds: 5
          volumeMounts:
            {{- include "reconciler.mounts" .Values | nindent 12 }}
      volumes:
        - name: settings
          configMap: {name: {{ include "reconciler.name" . }}}
        {{- include "reconciler.volumes" .Values | trim | nindent 8 }}
