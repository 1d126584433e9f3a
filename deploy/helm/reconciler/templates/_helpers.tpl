{{/* Short enough for the suffix -migrate. */}}
{{- define "reconciler.name" -}}
{{- contains .Chart.Name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name .Chart.Name) | trunc 55 | trimSuffix "-" -}}
{{- end }}

{{- define "reconciler.labels" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The instances, without the migration's pod. */}}
{{- define "reconciler.selector" -}}
{{ include "reconciler.labels" . }}
app.kubernetes.io/component: daemon
{{- end }}

{{- define "reconciler.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile: {type: RuntimeDefault}
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- end }}

{{- define "reconciler.container" -}}
image: "{{ required "image.repository is empty: push the release's image to your registry, and name it here" .Values.image.repository }}:{{ required "image.tag is empty: name the release" .Values.image.tag }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
resources: {{ toJson .Values.resources }}
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}

{{/* config.yaml. It goes through JSON, which writes a large number such as an activity's id without an exponent. */}}
{{- define "reconciler.settings" -}}
{{- $settings := deepCopy (.Values.settings | default dict) }}
{{- $admin := $settings.admin | default dict }}
{{- $name := include "reconciler.name" . }}
{{- $service := printf "%s.%s" $name .Release.Namespace }}
{{- $hosts := list $name $service (printf "%s.svc" $service) (printf "%s.svc.cluster.local" $service) }}
{{- $_ := set $admin "allowed_hosts" (concat $hosts ($admin.allowed_hosts | default list)) }}
{{- $_ = set $admin "listen" ":8642" }}
{{- $_ = set $admin "allow_remote" true }}
{{- if .Values.tls.secretName }}
  {{- $_ = set $admin "tls_cert_file" "/run/reconciler/tls/tls.crt" }}
  {{- $_ = set $admin "tls_key_file" "/run/reconciler/tls/tls.key" }}
{{- else if $admin.tls_cert_file }}
  {{- fail "use tls.secretName in place of settings.admin.tls_cert_file, so that the probes speak TLS too" }}
{{- else if and (or $admin.read_token_sha256 $admin.change_token_sha256) (not ($admin.trusted_proxy | default dict).addresses) }}
  {{- fail "tokens would go over the network in the clear: set tls.secretName, or settings.admin.public_url and settings.admin.trusted_proxy.addresses" }}
{{- end }}
{{- toPrettyJson (set $settings "admin" $admin) }}
{{- end }}
