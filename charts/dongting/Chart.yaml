apiVersion: v2
name: dongting
description: A Dongting cluster, with a gateway for etcd's API beside each node
type: application
version: 0.8.0
appVersion: "0.8.0"
kubeVersion: ">=1.31.0-0" # for ordinals that start at 1
