# docs/HELM.md explains how to install, grow and back up the cluster.

# Required. The image that you built from the Containerfile, such as registry.example.com/dongting:0.4.0.
image: ""
imagePullSecrets: []

# Required. A Secret with the files cluster.key and, if the gateway is enabled, gateway.key.
keySecret: ""

# The number of Pods. Each is one node, and its ordinal is its node id.
replicas: 3
# The first nodes create the cluster. Do not change these two values afterwards.
initialMembers: 3
clusterId: 1
# Set this to true once the cluster runs. Nodes that lose their volumes then cannot create a new, empty cluster.
created: false
# New node ids for Pods that have lost their volumes, such as {"2": 102}.
replaced: {}

clusterDomain: cluster.local
storage:
  size: 20Gi
  className: "" # empty: the default class

# Further settings of dtd, such as {memory-max: 8GiB}. See docs/SETTINGS.md.
settings: {}
resources: {}

gateway:
  enabled: true
  # A Secret with the files tls.crt and tls.key. It is required unless plain is true.
  tlsSecret: ""
  # Accept only clients whose certificates are signed by the file ca.crt in that Secret.
  clientCertificates: true
  # Serve without TLS, to everyone who can reach the Pods.
  plain: false
  # Further settings of dtetcd.
  settings: {}
  resources: {}

# By default, no two Pods run on the same machine.
affinity: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
