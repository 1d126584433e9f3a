# See "On Kubernetes" in docs/adopt/installation.md.

# Where you have pushed the image of the release. Both are needed. Quote the tag: YAML reads 1.10 as the number 1.1.
image:
  repository: ""
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The lease lets one instance work. The others stand by, and serve the console too.
replicas: 2

# The content of config.yaml, without secrets. A change restarts the instances, one after the other.
# The chart sets admin.listen and admin.allow_remote, and adds the Service's names to admin.allowed_hosts.
settings: {}

# Environment variables of the instances, such as HTTPS_PROXY for calls to chat services. envFrom is as in a pod.
env: {}
envFrom: []

# A Secret of yours. Each key is named after the setting that it holds, and reaches the daemon as a file.
secret:
  name: reconciler
  settings: [postgres.url]

# `reconciler migrate up`, before each installation and upgrade. If it fails, the instances stay as they are.
migration:
  enabled: true
  # A Secret with the key postgres.migrate_url: the login of the schema's owner. The instances never get it.
  secretName: reconciler-owner
  # Also schema shop, the reference order side.
  withReference: false

# A Secret of the type kubernetes.io/tls, if the daemon itself is to speak TLS. A renewal needs no restart.
# Tokens need either this or settings.admin.trusted_proxy.
tls:
  secretName: ""

# These two need the Prometheus Operator. Its selectors may ask for labels.
serviceMonitor:
  enabled: false
  labels: {}
  # With tls.secretName: how Prometheus verifies the certificate.
  tlsConfig: {}
alertRules:
  enabled: false
  labels: {}

# Enough for 10,000 recent sales: see "Resource requirements" in docs/adopt/installation.md.
resources:
  requests: {cpu: 100m, memory: 256Mi}

# For the instances and the migration, such as the certificate of PostgreSQL's authority.
extraVolumes: []
extraVolumeMounts: []
nodeSelector: {}
tolerations: []

podAnnotations: {}
# Longer than run.stop_timeout and the 30 s that may follow it.
terminationGracePeriodSeconds: 60
