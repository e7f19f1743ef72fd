# The guide to these values is docs/operating/helm.md.

# The number of members. Change it here, not with `kubectl scale`.
replicas: 3
# Further pods that keep running while their members are removed. Only for a scale-down with kubectl or a Flux Kustomization.
surplusReplicas: 0

# Both are fixed at installation.
nameOverride: "" # replaces "quorate" in names and labels
fullnameOverride: "" # the name of the StatefulSet and of the client Service
commonLabels: {} # for all resources and pods
commonAnnotations: {} # for all resources

image:
  repository: quorate # from `./dev package image`; push it to your registry
  tag: "" # empty: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []

# A release in quotes, such as "0.8". While it is set, the cluster keeps that release's formats, so `helm rollback` can return to it.
# Set it with the upgrade, and clear it to finish the upgrade: docs/operating/upgrades.md.
maxClusterVersion: ""

# raft, multipaxos or zab. Fixed at installation.
consensus: raft

# etcd's API is always served on port 2379, because the `quorate` commands use it.
etcd:
  compaction:
    mode: periodic # or revision
    retention: 1h # "0" keeps all history
  # A Secret with a key for root and for each user, whose value is the password. Setting it enables authentication.
  passwordsSecret: ""
  # For example: [{name: app, permissions: [{type: readwrite, prefix: /app/}]}]
  users: []

# Which of these APIs are enabled is fixed at installation.
zookeeper:
  enabled: false # port 2181, or 2281 with TLS
  jaasSecret: "" # a Secret with the key jaas.conf, which lists the SASL users

tikv:
  raw: false # port 20160
  txn: false # port 21160

# TLS for all APIs and between the members. Whether it is on, and the Secret's name, are fixed at installation.
tls:
  # A Secret with tls.crt, tls.key and ca.crt. With certManager.issuerRef it may be empty, and cert-manager creates it.
  secret: ""
  certManager:
    issuerRef: {} # for example {name: my-ca, kind: ClusterIssuer}
  requireClientCertificates: false

# More flags of `quorate serve`.
extraArgs: []
# For the members' pods, in the formats of Kubernetes.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# See docs/operating/hardware.md.
resources:
  requests: {cpu: "1", memory: 2Gi}
storage: # fixed at installation; to grow a volume, edit its claim
  size: 10Gi
  className: "" # empty: the default class

# Pods are spread over zones and nodes as far as possible. If this is true, two never share a node.
requireSeparateNodes: false
# For several pods on each large node: they must be spread evenly over at least this many nodes. 0: no requirement.
minNodes: 0
affinity: {} # the rules that spread the pods are added to it
nodeSelector: {}
tolerations: []
priorityClassName: ""
# A deleted pod keeps serving this long, until all nodes have taken it out of the Service. Ignored before Kubernetes 1.30.
shutdownDelaySeconds: 3
podLabels: {}
podAnnotations: {}
# The image's default user is root, which these pods refuse. On OpenShift, which assigns its own IDs, set all three to null.
podSecurityContext:
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
clusterDomain: cluster.local # fixed at installation

# For all Jobs, including backups. They share nodeSelector, tolerations and podSecurityContext with the members.
jobs:
  resources:
    requests: {cpu: 100m, memory: 128Mi}
  annotations: {}
  podLabels: {}
  podAnnotations: {}
  affinity: {}

# Its token is never mounted.
serviceAccount:
  create: false
  name: "" # empty: the StatefulSet's name if it is created, otherwise the namespace's default
  annotations: {}

# The Service for clients.
service:
  type: ClusterIP
  annotations: {}

# Admits only the chart's own pods to the peer port.
networkPolicy:
  enabled: false
  clients: [] # who may use the APIs, as in a rule's `from`; empty: anyone
  monitoring: [] # likewise for the metrics port

serviceMonitor:
  enabled: false
  labels: {}

backup:
  continuous: false # runs `quorate backup run`, so that any moment can be restored
  schedule: "" # or single backups, as in a CronJob, for example "0 * * * *"
  maxAge: 25h # with a schedule: an older backup raises an alert
  claim: "" # the repository: an existing PersistentVolumeClaim
  repository: "" # or s3://BUCKET/PREFIX
  env: [] # for S3: AWS_ACCESS_KEY_ID and the other variables, as in a container
  encryptionSecret: "" # a Secret with the key `key`
  extraArgs: [] # for example --services=etcd
  keep: 24
  zookeeperLoginSecret: "" # a Secret with the key login (NAME:PASSWORD) that may back up the tree, and change members and users; empty: generated

restore:
  claim: "" # the PersistentVolumeClaim with the backups; empty: backup.repository
  folder: "" # a backup's ID, or latest; empty: no restore
  extraArgs: [] # for example --to-time=2027-01-04T12:00:00Z

# Whether the cluster is the standby of a running etcd, on port 2479. restore.folder then names the follower's seed.
standby: false

# Whether Helm itself applies the chart, and runs its hooks. null: true unless the chart is rendered without a cluster.
helmHooks: null
# Whether a Job may create an empty cluster, if all pods are empty. null: from `helm install` until that has succeeded once.
# With Argo CD, Kustomize or `helm template`, set it to true for the first sync, and then to false.
bootstrap: null
# Whether an upgrade waits until surplus members are removed, before it stops their pods.
waitForRemoval: true
# After a majority of the volumes was lost: POD/ID, as the pods' logs give it.
forceNewCluster: ""
