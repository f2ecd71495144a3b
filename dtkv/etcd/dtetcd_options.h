// dtetcd_options - the settings of dtetcd, and where they come from.
//
// Precedence, highest first: flag (--root DIR), environment (DTETCD_ROOT), configuration file
// (root = DIR), default.

#ifndef DTETCD_OPTIONS_H
#define DTETCD_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_env.h"
#include "dtkv/etcd/rpc/etcd_request_limits.h"
#include "dtkv/etcd/rpc/etcd_version.h"
#include "dtkv/etcd/store/etcd_retention.h"

// X (member, name, default, help) for every setting.
#define DTETCD_SETTINGS(X)                                                                         \
    X (listen, "listen", "http://127.0.0.1:2379",                                                  \
       "URLs to serve clients on, separated by commas. An https:// URL requires the setting "      \
       "`cert`.")                                                                                  \
    X (listen_metrics, "listen-metrics", "",                                                       \
       "URLs that serve only /health, /livez, /readyz and /metrics, separated by commas. An "      \
       "http:// URL needs no client certificate.")                                                 \
    X (advertise, "advertise", "",                                                                 \
       "URL that clients use to reach this gateway. Empty: derived from the setting "              \
       "`listen`.")                                                                                \
    X (endpoint, "endpoint", "tcp://127.0.0.1:9332",                                               \
       "Client endpoints of the cluster's nodes, separated by commas, nearest first.")             \
    X (key, "key", "",                                                                             \
       "File with the gateway's client key, if the cluster requires one. Create it with `dtctl "   \
       "key new`.")                                                                                \
    X (root, "root", "etcd", "Directory in the store that holds the etcd keys.")                   \
    X (group, "group", "",                                                                         \
       "Raft group that holds the keys, leases and users. Empty: the first group.")                \
    X (cert, "cert", "",                                                                           \
       "File with the TLS certificate for https, followed by its intermediate certificates.")      \
    X (cert_key, "cert-key", "", "File with the private key of the TLS certificate.")              \
    X (client_ca, "client-ca", "",                                                                 \
       "File with CA certificates. If set, clients must present a certificate signed by one of "   \
       "them.")                                                                                    \
    X (auth, "auth", "optional",                                                                   \
       "optional: serve clients without a login until `etcdctl auth enable` is run, as far as "    \
       "`insecure` allows; required: refuse clients unless etcd's authentication is enabled.")     \
    X (insecure, "insecure", "no",                                                                 \
       "no: if other machines can connect without a client certificate, clients must log in. "     \
       "yes: they need not while etcd's authentication is disabled. warn: the same as no.")        \
    X (etcd_version, "etcd-version", ETCD_VERSION,                                                 \
       "Version of etcd to report to clients, 3.4.0 or later. It does not change which calls are " \
       "served.")                                                                                  \
    X (auto_compaction_mode, "auto-compaction-mode", "periodic",                                   \
       "What auto-compaction-retention measures. periodic: the age of changes; revision: their "   \
       "number.")                                                                                  \
    X (auto_compaction_retention, "auto-compaction-retention", "0",                                \
       "History to keep when compacting automatically: a number of hours or a duration like "      \
       "30m, or a number of changes. 0: no automatic compaction.")                                 \
    X (max_txn_ops, "max-txn-ops", "128",                                                          \
       "Most comparisons in a transaction, and most operations in each of its branches. The "      \
       "cluster takes at most 33333.")                                                             \
    X (max_request_bytes, "max-request-bytes", "1572864",                                          \
       "Size of the largest request that a client may send, at least 1KiB. The cluster takes "     \
       "at most 8MiB, and 4MiB in one value.")                                                     \
    X (log_level, "log-level", "info", "Lowest level that is logged: debug, info, warn or error.")

typedef struct {
#define DTETCD_MEMBER(member, ...) char *member; // owned, never NULL once read
    DTETCD_SETTINGS (DTETCD_MEMBER)
#undef DTETCD_MEMBER
    etcd_version_t reported;       // The setting `etcd-version`, parsed.
    uint32_t group_id;             // The setting `group`, parsed; 0 if it is empty.
    etcd_request_limits_t limits;  // The settings `max-...`, as far as the cluster can take them.
    uint64_t asked_txn_operations; // The setting `max-txn-ops`, parsed.
    etcd_retention_t retention;    // The settings `auto-compaction-...`, parsed.
    bool help, version;            // print and exit
} dtetcd_options_t;

// Log a warning for each setting that cannot take full effect.
void dtetcd_options_warn (const dtetcd_options_t *self, const dt_env_t *env);

// Read all sources. DT_ERR_USAGE: a setting is wrong; the reason is on standard error.
int dtetcd_options_read (dtetcd_options_t *self, int argc, char **argv);

void dtetcd_options_help (void);

void dtetcd_options_deinit (dtetcd_options_t *self);

#endif // DTETCD_OPTIONS_H
