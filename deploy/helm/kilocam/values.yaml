# docs/how-to/kubernetes.md explains the installation.

image:
  # Required: the image that you built from deploy/Dockerfile.
  repository: ""
  # Default: appVersion of the chart.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Secrets that exist in the namespace. Restart the pods after you change one.
secrets:
  # The file of `kilocam keys create`.
  keyFile: {name: kilocam, key: keys.json}
  # postgresql://user:password@host/name
  database: {name: kilocam, key: database-url}
  # The address of each [[database.shard]] of the settings, such as
  # {east: {name: kilocam, key: east-url}}.
  shards: {}
  # Addresses of read replicas in the same form; `home` is that of `database`.
  readReplicas: {}
  # nats://user:password@host:4222
  queue: {name: kilocam, key: queue-url}
  # Credentials for storage.cold. Without a name, none are passed.
  store: {name: "", accessKey: access-key, secretKey: secret-key}
  # A whole settings file, in place of `settings`.
  settings: {name: "", key: kilocam.toml}

# The settings file of all pods (TOML). The chart overrides http.listen, metrics.listen,
# machine.name, machine.labels, machine.recorders, storage.max_size and what the secrets contain.
settings: ""

# More variables for all pods, such as KILOCAM_MAIL__SECRET from a secret. A variable with the name
# of one of the chart's replaces it, such as KILOCAM_STORAGE__MAX_SIZE.
extraEnv: []
# A service account, for the credentials of a cloud's object store. Kilocam never calls Kubernetes.
serviceAccountName: ""

models:
  # An existing PersistentVolumeClaim (ReadWriteMany) for models that you add in the web UI. Without
  # it, each pod downloads its own, and again when it is replaced.
  claim: ""

# Each role also takes nodeSelector, tolerations, affinity, podAnnotations, priorityClassName,
# extraVolumes and extraVolumeMounts. `kilocam plan` estimates processes, cores and disks.
recorder:
  replicas: 2
  # Recorder processes in each pod. One uses one core at most.
  processes: 1
  # Labels to which cameras can be pinned, such as site=harbour.
  labels: []
  # Footage may fill 95 % of it, or of the largest size that the claim has had.
  volume: {size: 500Gi, storageClass: ""}
  resources:
    requests: {cpu: 500m, memory: 768Mi}

control:
  # One acts, the others wait.
  replicas: 2
  resources:
    requests: {cpu: 100m, memory: 384Mi}

analyst:
  # Without autoscaling. A pod uses the cores and memory of its node, up to resources.limits.
  replicas: 1
  resources:
    requests: {cpu: "2", memory: 2Gi}
  autoscaling:
    # none; keda (needs KEDA and monitoring.serviceMonitor); hpa (needs an adapter that serves
    # kilocam_analyse_backlog_windows as a metric of pods).
    kind: none
    minReplicas: 1
    maxReplicas: 8
    # Waiting windows for each pod, above which pods are added. 1000 are about half a minute of work.
    backlogWindows: 1000
    # For keda, such as http://prometheus-operated.monitoring:9090.
    prometheusUrl: ""

api:
  replicas: 2
  # Networks of your ingress controller, whose X-Forwarded-For counts. Required with an ingress.
  trustedProxies: []
  service: {type: ClusterIP, port: 8000}
  # Adds the port 8554 with the RTSP restream to the service, by TCP only.
  restream: false
  resources:
    requests: {cpu: 500m, memory: 640Mi}

# Enable it for outputs, from the web UI or from a [[stream]] in the settings.
outputs:
  enabled: false
  resources:
    requests: {cpu: 100m, memory: 384Mi}

ingress:
  enabled: false
  className: ""
  host: ""
  # Secret with the certificate. Without it, the page is served by http.
  tlsSecret: ""
  # Requests have up to 8 MiB. For ingress-nginx: nginx.ingress.kubernetes.io/proxy-body-size: 10m
  # To import larger video files, set it to "0", and .../proxy-request-buffering to "off".
  annotations: {}

# Closes the ports for footage and metrics to other pods. The lists take peers of a NetworkPolicy.
networkPolicy:
  enabled: false
  # Such as [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}].
  metricsFrom: []
  # Machines of this installation outside of the release, such as [{ipBlock: {cidr: 10.1.0.0/24}}].
  footageFrom: []

# For the Prometheus Operator.
monitoring:
  serviceMonitor: false
  interval: 15s
  # --set-file monitoring.alertRules=deploy/prometheus/alerts.yml
  alertRules: ""
  # Labels by which your Prometheus selects both.
  labels: {}
