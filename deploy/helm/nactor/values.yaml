# No image is published. Build one from deploy/Containerfile, and push it to your registry.
image:
  repository: nactor
  tag: "" # empty: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# cluster or standalone. It cannot be changed later.
mode: cluster
# Nodes of a cluster. Scaling restarts no other pod. Scaling in must keep more than half of them.
replicas: 3
# An upgrade that would lose the quorum is refused. The number of a revision, as in that error, lets
# this one revision through; true lets all through.
skipQuorumCheck: false

# The chart creates no Secret, and reads none.
clusterKey:
  existingSecret: "" # empty: the name of the StatefulSet. A standalone server needs none
  key: cluster-key

auth:
  # Turns authentication on. Its keys are token-key (base64 of at least 32 bytes) and
  # admin-password (the initial password of the user nacos).
  existingSecret: ""
  # Without authentication, also serve clients that have public addresses, as Nacos does.
  allowPublic: false

tls:
  # Turns TLS on, for HTTP and gRPC. Its keys are tls.crt and tls.key. A renewal needs no restart.
  existingSecret: ""
  allowPlaintext: false # true: also accept clients without TLS

# Answers DNS queries for services, without a login, on port 53 of the Service RELEASE-dns: see docs/dns.md.
dns:
  enabled: false
  clusterIP: "" # a fixed address for CoreDNS to forward to. Empty: Kubernetes picks one

database:
  # A JDBC URL, such as jdbc:mysql://mysql:3306/nacos. Empty: embedded storage.
  # Changing it moves no data: see docs/backup.md.
  url: ""
  existingSecret: "" # its keys are username and password

# Each node's volume, also with a database. Kubernetes does not let an upgrade change these.
# From 5Gi it also keeps the logs, which otherwise end with the pod.
persistence:
  size: 10Gi
  storageClass: "" # empty: the default class

# The Services of a Nacos that this release has replaced, and the cluster IP for each of its pods'
# names. The command remove writes them: see docs/kubernetes-migration.md.
aliases: {}

# For the Prometheus Operator. The job is called nactor, as deploy/monitoring/alerts.yaml expects.
serviceMonitor:
  enabled: false
  labels: {}
  # With TLS. Empty: verify the name SERVICE.NAMESPACE.svc against ca.crt of tls.existingSecret.
  tlsConfig: {}

resources:
  requests: {cpu: 500m, memory: 512Mi}
  limits: {memory: 1Gi}
# Empty: user, group and fsGroup 10001. OpenShift assigns its own: set {runAsNonRoot: true}.
podSecurityContext: {}
nodeSelector: {}
tolerations: []
# Such as {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule}.
# Without a labelSelector, a constraint applies to the pods of this release.
topologySpreadConstraints: []
priorityClassName: ""
podAnnotations: {}

# Any other setting of docs/settings.md, such as {name: NACTOR_LOG_LEVEL, value: debug}.
extraEnv: []
# Files that such settings name, such as the CA of a database.
extraVolumes: []
extraVolumeMounts: []
