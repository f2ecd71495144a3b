// etcd_version - the etcd that the gateway says it is.
//
// Three plain numbers, or Patroni fails. Kubernetes asks a watch for its progress only from 3.4.31 on,
// where a progress answer is a promise (as it is here).

#ifndef ETCD_VERSION_H
#define ETCD_VERSION_H

#define ETCD_VERSION         "3.4.31"
#define ETCD_VERSION_CLUSTER "3.4.0"

#endif // ETCD_VERSION_H
