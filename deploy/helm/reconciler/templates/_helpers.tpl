{{/* Short enough for the suffixes -migrate and -gateway. */}}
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
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}

{{/* The next three take the values of the daemon, the gateway or the consumer. */}}
{{- define "reconciler.env" -}}
{{- range .secret.settings }}
- {name: RECONCILER_{{ . | upper | replace "." "_" }}_FILE, value: /run/reconciler/secrets/{{ . }}}
{{- end }}
{{- range $name, $value := .env }}
- {{ toJson (dict "name" $name "value" $value) }}
{{- end }}
{{- end }}

{{- define "reconciler.mounts" -}}
- {name: settings, mountPath: /run/reconciler/settings, readOnly: true}
{{- if .secret.settings }}
- {name: secrets, mountPath: /run/reconciler/secrets, readOnly: true}
{{- end }}
{{- if (.tls).secretName }}
- {name: tls, mountPath: /run/reconciler/tls, readOnly: true}
{{- end }}
{{- range .extraVolumeMounts }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{- define "reconciler.volumes" -}}
{{- with .secret.settings }}
- name: secrets
  secret:
    secretName: {{ $.secret.name | quote }}
    defaultMode: 0440
    items:
      {{- range . }}
      - {key: {{ . }}, path: {{ . }}}
      {{- end }}
{{- end }}
{{- with (.tls).secretName }}
- name: tls
  secret: {secretName: {{ quote . }}, defaultMode: 0440}
{{- end }}
{{- range .extraVolumes }}
- {{ toJson . }}
{{- end }}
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

{{- define "reconciler.gateway.selector" -}}
{{ include "reconciler.labels" . }}
app.kubernetes.io/component: gateway
{{- end }}

{{/* gateway.yaml. The service must send what the daemon would resend, so it starts from the daemon's settings, without the logins. */}}
{{- define "reconciler.gateway.settings" -}}
{{- $daemon := deepCopy (.Values.settings | default dict) }}
{{- $settings := pick $daemon "log" }}
{{- with ($daemon.scanner).send_grace }}
  {{- $_ := set $settings "scanner" (dict "send_grace" .) }}
{{- end }}
{{- range $name, $store := pick $daemon "redis" "rocketmq" }}
  {{- $store = omit ($store | default dict) "username" "password" "password_file" "access_key" "secret_key" "secret_key_file" }}
  {{- with $store.sentinel }}
    {{- $_ := set $store "sentinel" (pick . "master") }}
  {{- end }}
  {{- with $store.tls }}
    {{- $_ := set $store "tls" (omit . "cert_file" "key_file") }}
  {{- end }}
  {{- $_ := set $settings $name $store }}
{{- end }}
{{- $settings = mergeOverwrite $settings (deepCopy (.Values.gateway.settings | default dict)) }}
{{- $gateway := $settings.gateway | default dict }}
{{- if not $gateway.token_sha256 }}
  {{- fail "gateway.settings.gateway.token_sha256 is empty: set it to the hash that `reconciler config token` prints" }}
{{- end }}
{{- $_ := set $gateway "listen" ":8644" }}
{{- $_ = set $gateway "metrics_listen" ":8645" }}
{{- if .Values.gateway.tls.secretName }}
  {{- $_ = set $gateway "tls_cert_file" "/run/reconciler/tls/tls.crt" }}
  {{- $_ = set $gateway "tls_key_file" "/run/reconciler/tls/tls.key" }}
{{- else if not (or $gateway.tls_cert_file $gateway.allow_plain_http) }}
  {{- fail "the gateway's token would go over the network in the clear: set gateway.tls.secretName, or on a private network gateway.settings.gateway.allow_plain_http" }}
{{- end }}
{{- toPrettyJson (set $settings "gateway" $gateway) }}
{{- end }}

{{- define "reconciler.consumer.selector" -}}
{{ include "reconciler.labels" . }}
app.kubernetes.io/component: consumer
{{- end }}

{{/* consumer.yaml. It must consume in the groups that the daemon watches, so it starts from the daemon's settings, without the login. */}}
{{- define "reconciler.consumer.settings" -}}
{{- $daemon := deepCopy (.Values.settings | default dict) }}
{{- $settings := pick $daemon "log" }}
{{- $_ := set $settings "rocketmq" (omit ($daemon.rocketmq | default dict) "access_key" "secret_key" "secret_key_file") }}
{{- with $settings.rocketmq.tls }}
  {{- $_ := set $settings.rocketmq "tls" (omit . "cert_file" "key_file") }}
{{- end }}
{{- $listen := dict "consumer" (dict "metrics_listen" ":8648") }}
{{- toPrettyJson (mergeOverwrite $settings (deepCopy (.Values.consumer.settings | default dict)) $listen) }}
{{- end }}
