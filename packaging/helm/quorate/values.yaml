# The guide to these values is docs/operating/helm.md.

# The number of members. Change it with `helm upgrade`, not with `kubectl scale`.
replicas: 3

image:
  repository: quorate # from `./dev package image`; push it to your registry
  tag: "" # empty: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []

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

zookeeper:
  enabled: false # port 2181, or 2281 with TLS
  jaasSecret: "" # a Secret with the key jaas.conf, which lists the SASL users

tikv:
  raw: false # port 20160
  txn: false # port 21160

# TLS for all APIs and between the members. It is either on or off from installation.
tls:
  # A Secret with tls.crt, tls.key and ca.crt. With certManager.issuerRef it may be empty, and cert-manager creates it.
  secret: ""
  certManager:
    issuerRef: {} # for example {name: my-ca, kind: ClusterIssuer}
  requireClientCertificates: false

# More flags of `quorate serve`.
extraArgs: []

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
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
# On OpenShift, set the three IDs to null.
podSecurityContext:
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
clusterDomain: cluster.local

serviceMonitor:
  enabled: false
  labels: {}

backup:
  schedule: "" # as in a CronJob, for example "0 * * * *"; empty: no backups
  claim: "" # an existing PersistentVolumeClaim
  keep: 24
  zookeeperLoginSecret: "" # a Secret with the key login (NAME:PASSWORD), if the ACL of / is restricted

restore:
  claim: "" # the PersistentVolumeClaim with the backups
  folder: "" # for example 20261229T170000Z; empty: no restore
  api: etcd # or zookeeper, or tikv
  bumpRevision: 1000000000 # makes etcd's watchers notice the restore; 0: keep the revision

# Whether a Job may create an empty cluster, if all pods are empty. null: from `helm install` until that has succeeded once.
bootstrap: null
# Whether an upgrade waits until surplus members are removed, before it stops their pods.
waitForRemoval: true
# After a majority of the volumes was lost: POD/ID, as the pods' logs give it.
forceNewCluster: ""
