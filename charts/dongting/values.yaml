# docs/operate/HELM.md explains how to install, grow and back up the cluster.

# For a parent chart's `condition`. If this is false, the chart creates nothing.
enabled: true
# The name of the StatefulSet and the Services. Empty: the name of the release. Do not change it afterwards.
fullnameOverride: ""

# Required. The image that you built from the Containerfile, such as registry.example.com/dongting:0.8.0.
image: ""
imagePullSecrets: []

# Required. A Secret with the files cluster.key and, if the gateway is enabled, gateway.key.
keySecret: ""

# The number of Pods. Each is one node, and its ordinal is its node id.
replicas: 3
# The first nodes create the cluster. Do not change these two values afterwards.
initialMembers: 3
clusterId: 1
# If this is true, no node restores a backup. Set it once a restored cluster runs.
created: false
# Other node ids for Pods, such as {"2": 102}. A Pod that has lost its volume needs one only with settings.rejoin=no.
replaced: {}
# Hold a rolling update while a Pod is down. This needs the right to create a ValidatingAdmissionPolicy and its binding.
updateGuard: true

clusterDomain: cluster.local
storage:
  size: 20Gi
  className: "" # empty: the default class
  # Of the volume claims. Do not change them afterwards.
  labels: {}
  annotations: {}

# Further settings of dtd, such as {memory-max: 8GiB}. See docs/reference/SETTINGS.md. A new cluster needs initial-admin
# and initial-gateway, because the nodes serve no clients until there are access rules.
settings: {}
# Empty: requests of 250m processors and 512Mi, and no limits. Set a memory limit: a node may fill half of it with data.
resources: {}
# Further variables of the node's container, as in a Pod.
env: []
envFrom: []
# Further volumes, and where the node's container mounts them, such as one for backup-dir.
extraVolumes: []
extraVolumeMounts: []
# The user and group of the containers. With `auto`, the platform assigns them, as OpenShift does. Do not change it
# afterwards, because a node's files belong to its user.
userId: 10001

# The web console and the HTTP API, on port 9334.
console:
  # A Secret with the files tls.crt and tls.key. Empty: no console.
  tlsSecret: ""
# The simple ZeroMQ interface, on port 9335. The cluster key encrypts it.
zeromq:
  enabled: false

# Create the cluster from a backup. A Pod that has data ignores this.
restore:
  # The file or directory within the volume. Empty: no restore.
  path: ""
  # A volume that every Pod can read, such as {persistentVolumeClaim: {claimName: backups}}.
  volume: {}
  # A Secret with the file backup.key, if the backup is encrypted.
  keySecret: ""
  # Accept a backup that is doubtful or damaged.
  salvage: false

gateway:
  enabled: true
  # A Secret with the files tls.crt and tls.key. It is required unless plain is true.
  tlsSecret: ""
  # Accept only clients whose certificates are signed by the file ca.crt in that Secret.
  clientCertificates: true
  # Serve without TLS. Without client certificates, a gateway needs etcd's authentication, or {insecure: yes} below.
  plain: false
  # Further settings of dtetcd, such as {auto-compaction-retention: 1h}.
  settings: {}
  # Empty: requests of 100m processors and 128Mi, and no limits.
  resources: {}
  env: []
  envFrom: []

# Of all objects and Pods, except the volume claims.
commonLabels: {}
commonAnnotations: {}
podLabels: {}
podAnnotations: {}
# Of the Service for clients.
service:
  labels: {}
  annotations: {}

# A ServiceMonitor for the Prometheus operator, with the jobs dongting and dongting-etcd.
serviceMonitor:
  enabled: false
  labels: {}
  interval: "" # empty: Prometheus's default

# No two Pods run on the same machine, unless this has a podAntiAffinity. `podAntiAffinity: {}` turns the rule off.
affinity: {}
# By default, the Pods are spread over the zones where possible. A constraint without labelSelector selects these Pods.
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""
