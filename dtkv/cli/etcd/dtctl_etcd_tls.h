// dtctl_etcd_tls - checks a client's files for TLS before it connects, because libcurl does not say what
// is wrong with them.

#ifndef DTCTL_ETCD_TLS_H
#define DTCTL_ETCD_TLS_H

#include "dtkv/cli/etcd/dtctl_etcd.h"

// False, after a message with the file and the cause, if a file cannot be used. The contents are checked
// only if libcurl uses OpenSSL. libcurl must be installed.
bool dtctl_etcd_check_tls (const dtctl_etcd_options_t *options);

#endif // DTCTL_ETCD_TLS_H
