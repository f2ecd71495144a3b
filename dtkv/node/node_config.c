#include "dtkv/node/node_config.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_word.h"
#include "dtkv/node/node_console.h"
#include "dtkv/node/node_listen.h"
#include "dtkv/node/node_members.h"
#include "dtkv/node/node_value.h"
#include "raft/node/raft_lanes.h"
#include "transport/protocol/protocol_endpoint.h"
#include "transport/protocol/protocol_settings.h"

enum { VALUE_BYTES_MAX = 8192 };

static const char *const s_placements[] = {"auto", "compact", "spread", NULL};
static const char *const s_disks[] = {"auto", "io_uring", "thread", NULL};
static const char *const s_no_yes[] = {"no", "yes", NULL};
static const char *const s_insecure[] = {"warn", "no", "yes", NULL};
static const char *const s_plain[] = {"none", "clients", "all", NULL};
static const char *const s_formats[] = {"text", "json", NULL};
static const char *const s_levels[] = {"debug", "info", "warn", "error", NULL};

enum {
    SET_DATA_DIR,
    SET_SERVICE,
    SET_REPLICATE,
    SET_CLUSTER_KEY,
    SET_INSECURE,
    SET_ALLOW_PLAIN,
    SET_ADMIN_SOCKET,
    SET_MEMBERS,
    SET_OBSERVERS,
    SET_JOIN,
    SET_ELECTION_TIMEOUT,
    SET_HEARTBEAT,
    SET_SLEEP_AFTER,
    SET_READ_LEASE,
    SET_NODE_ID,
    SET_CLUSTER_ID,
    SET_GROUPS,
    SET_PLACEMENT,
    SET_IO_THREADS,
    SET_DISK,
    SET_SEGMENT_BYTES,
    SET_SNAPSHOT_AFTER,
    SET_CATCH_UP_RATE,
    SET_IN_FLIGHT_MAX,
    SET_CLIENT_IN_FLIGHT_MAX,
    SET_CLIENT_WRITES_MAX,
    SET_CLIENT_WATCH_BYTES_MAX,
    SET_SESSIONS_MAX,
    SET_MEMORY_MAX,
    SET_HISTORY_BYTES_MAX,
    SET_HISTORY_BYTES_TOTAL,
    SET_WATCHES_MAX,
    SET_MAX_CLIENTS,
    SET_STOP_TIMEOUT,
    SET_AUDIT_FILE,
    SET_LOG_LEVEL,
    SET_LOG_FORMAT,
    SET_LOG_FILE,
    SET_PID_FILE,
    SET_METRICS,
    SET_CONSOLE,
    SET_SLOW_REQUEST,
    SET_ZONE,
    SET_SEED,
    SET_ADVERTISE_PEER,
    SET_ADVERTISE_SERVICE,
    SET_BACKUP_DIR,
    SET_BACKUP_EVERY,
    SET_BACKUP_KEEP,
    SET_BACKUP_ENCRYPT_TO,
    SET_METRICS_TOPIC_SERIES,
    SET_CONSOLE_CERT,
    SET_CONSOLE_KEY,
    SET_CONSOLE_PREFIX,
    SET_CONSOLE_HOSTS,
    SET_CONSOLE_WATCHES_MAX,
    SETTINGS
};

_Static_assert((int) SETTINGS <= NODE_SETTINGS_MAX, "room for all");

const int node_settings_count = SETTINGS;

#define KIB UINT64_C (1024)
#define MIB (1024 * KIB)

static const node_setting_t s_settings[SETTINGS] = {
    [SET_DATA_DIR] = {"data-dir", KIND_PATH, "./data", 0, 0, NULL,
                      "Directory for all of the node's data. It is created if it does not exist."},
    [SET_SERVICE] = {"service", KIND_ENDPOINT, "tcp://127.0.0.1:9332", 0, 1, NULL,
                     "Endpoint for clients. tcp://*:9332 listens on all interfaces; use that only "
                     "with a cluster key or on a trusted network."},
    [SET_REPLICATE] =
        {"replicate", KIND_ENDPOINT, "", 0, 0, NULL,
         "Endpoint for other nodes, like tcp://10.0.0.1:9331. Empty: the node runs alone."},
    [SET_CLUSTER_KEY] =
        {"cluster-key", KIND_PATH, "", 0, 0, NULL,
         "File with the cluster key, the same on every node. If it is set, connections from "
         "clients and nodes are encrypted. Create the file with `dtctl key new-cluster`. Empty: "
         "no encryption."},
    [SET_INSECURE] =
        {"insecure", KIND_CHOICE, "warn", 0, 0, s_insecure,
         "What to do if other machines can reach the node and there is no cluster key. warn: log a "
         "warning; no: refuse to start; yes: start without a warning."},
    [SET_ALLOW_PLAIN] =
        {"allow-plain", KIND_CHOICE, "none", 0, 0, s_plain,
         "Who may connect without encryption although there is a cluster key, while encryption is "
         "being turned on. all: other nodes and clients; clients: only clients; none: nobody. A "
         "running node can only be changed to allow less."},
    [SET_ADMIN_SOCKET] = {"admin-socket", KIND_PATH, "", 0, 0, NULL,
                          "Unix socket through which root and the node's user can administer the "
                          "node without a client key. Empty: admin.sock in data-dir."},
    [SET_MEMBERS] = {"members", KIND_MEMBERS, "", 0, 0, NULL,
                     "Initial voters of a new group, as `1=PEER,SERVICE 2=PEER,SERVICE ...`: each "
                     "node's id, peer endpoint and client endpoint. Empty: only this node."},
    [SET_OBSERVERS] =
        {"observers", KIND_MEMBERS, "", 0, 0, NULL,
         "Initial observers (non-voting replicas) of a new group, in the same format as the "
         "setting `members`."},
    [SET_JOIN] = {"join", KIND_CHOICE, "no", 0, 0, s_no_yes,
                  "Whether the node joins an existing cluster. yes: the node creates no groups and "
                  "waits to be added to the cluster whose nodes are listed in the setting "
                  "`members`. no: the node starts new groups with the configured members."},
    [SET_SEED] = {"seed", KIND_ENDPOINT, "", 0, 0, NULL,
                  "Join the cluster of the node at this peer endpoint, like tcp://10.0.0.1:9331. "
                  "The node learns the cluster id and the members there and stores them, so "
                  "restarts need no seed. It hosts no group until `dtctl node add` gives it some."},
    [SET_ADVERTISE_PEER] =
        {"advertise-peer", KIND_ENDPOINT, "", 0, 0, NULL,
         "Address at which other nodes reach this one, if that is not `replicate`: for a wildcard, "
         "NAT or a proxy. It replaces any address that the cluster has for this node."},
    [SET_ADVERTISE_SERVICE] =
        {"advertise-service", KIND_ENDPOINT, "", 0, 0, NULL,
         "Address to which clients are redirected for this node, if that is not `service`. It "
         "replaces any address that the cluster has for this node."},
    [SET_ELECTION_TIMEOUT] = {"election-time", KIND_DURATION, "1s", 50, 60000, NULL,
                              "Election timeout: the minimum time without hearing from the leader "
                              "before a new election starts."},
    [SET_HEARTBEAT] =
        {"heartbeat", KIND_DURATION, "100ms", 5, 6000, NULL,
         "Interval between the leader's heartbeats. It must be at most a third of election-time."},
    [SET_SLEEP_AFTER] = {"sleep-after", KIND_DURATION, "3s", 0, 86400000, NULL,
                         "A group that has had no requests for this long stops sending heartbeats "
                         "until the next request. 0s: groups always send heartbeats."},
    [SET_READ_LEASE] =
        {"read-lease", KIND_CHOICE, "yes", 0, 0, protocol_read_leases,
         "Which replicas may hold a read lease, which lets them serve linearizable reads without "
         "contacting other nodes. yes: the leader and any replica that serves many reads; leader: "
         "only the leader; no: none, so every such read checks with a quorum."},
    [SET_NODE_ID] = {"node-id", KIND_NUMBER, "1", 1, UINT32_MAX, NULL,
                     "Id of this node, unique in the cluster."},
    [SET_CLUSTER_ID] = {"cluster-id", KIND_NUMBER, "0", 0, UINT64_MAX, NULL,
                        "Id of the cluster, the same on every node. 0: choose a random id when the "
                        "data directory is created (only for a node that starts alone)."},
    [SET_GROUPS] = {"groups", KIND_GROUPS, "1", 1, UINT32_MAX, NULL,
                    "Raft groups that this node hosts, like 1,5,100-199. The first is the default "
                    "group. none: start without groups and wait for `dtctl group add`."},
    [SET_PLACEMENT] = {"placement", KIND_CHOICE, "auto", 1, RAFT_LANES_MAX, s_placements,
                       "How work is divided among threads. compact: one thread for everything; "
                       "spread: one thread per subsystem; a number: that many threads for groups; "
                       "auto: choose by the number of processors and groups."},
    [SET_IO_THREADS] =
        {"io-threads", KIND_NUMBER, "0", 0, NODE_IO_THREADS_MAX, NULL,
         "Number of ZeroMQ threads that carry and encrypt client traffic. The node also starts "
         "half as many threads for traffic between nodes. 0: choose by the number of processors; "
         "with fewer than 8 processors, no separate thread is used for unencrypted connections."},
    [SET_DISK] = {"disk", KIND_CHOICE, "auto", 0, 0, s_disks,
                  "How the Raft log is written: io_uring, thread (blocking calls on a separate "
                  "thread), or auto (io_uring if the kernel allows it)."},
    [SET_SEGMENT_BYTES] = {"segment-size", KIND_SIZE, "64MiB", 64 * KIB, 1024 * MIB, NULL,
                           "Maximum size of one file of the Raft log. It must be a multiple of "
                           "4KiB. A new log starts with a file of 64KiB."},
    [SET_SNAPSHOT_AFTER] = {"snapshot-after", KIND_SIZE, "512MiB", 64 * KIB, 1024 * 1024 * MIB,
                            NULL,
                            "Maximum amount of Raft log that a group writes between two snapshots. "
                            "A group with little data takes snapshots more often."},
    [SET_CATCH_UP_RATE] = {"catch-up-rate", KIND_SIZE, "64MiB", MIB, 1024 * 1024 * MIB, NULL,
                           "Rate limit, in bytes per second, for data sent to lagging nodes. All "
                           "snapshot transfers share one limit. Log entries are limited to the "
                           "same rate, separately for each node. If necessary, the limit for log "
                           "entries is raised to 1.5 times the rate at which the log grows."},
    [SET_CLIENT_IN_FLIGHT_MAX] =
        {"client-in-flight-max", KIND_NUMBER, "0", 0, 10000000, NULL,
         "Maximum number of unanswered requests per client. All connections with the same client "
         "key count as one client. Without client keys, each connection counts as a client. 0: "
         "only in-flight-max applies."},
    [SET_CLIENT_WRITES_MAX] = {"client-writes-max", KIND_NUMBER, "0", 0, 10000000, NULL,
                               "Maximum number of writes per second for each client. Further "
                               "writes are answered with BUSY. 0: no limit."},
    [SET_CLIENT_WATCH_BYTES_MAX] =
        {"client-watch-bytes-max", KIND_SIZE, "0", 0, 1024 * 1024 * MIB, NULL,
         "Memory limit for the watches of one principal, in all groups on this node. Without "
         "access rules, the limit applies to each connection. 0: only the client's share of "
         "memory-max applies."},
    [SET_IN_FLIGHT_MAX] = {"in-flight-max", KIND_NUMBER, "200000", 1, 10000000, NULL,
                           "Maximum number of unanswered requests on this node. Further requests "
                           "are answered with BUSY."},
    [SET_SESSIONS_MAX] = {"sessions-max", KIND_NUMBER, "100000", 1, 1000000, NULL,
                          "Maximum number of sessions per group. It must be the same on every node, or "
                          "replicas diverge when the lower limit is reached."},
    [SET_MEMORY_MAX] =
        {"memory-max", KIND_SIZE, "0", 0, 1024 * 1024 * MIB, NULL,
         "Memory limit for the data and watches of all groups. Above this limit, only "
         "removals and small writes are accepted. 0: about half of the memory of the machine or "
         "container."},
    [SET_HISTORY_BYTES_MAX] = {"history-bytes-max", KIND_SIZE, "16MiB", 0, 1024 * 1024 * MIB, NULL,
                               "Memory limit for each group's history of recent changes. Watches "
                               "are served from this history. 0: no history and no watches."},
    [SET_HISTORY_BYTES_TOTAL] =
        {"history-bytes-total", KIND_SIZE, "64MiB", 64 * KIB, 1024 * 1024 * MIB, NULL,
         "Memory limit for the histories of all groups together. It is divided equally among the "
         "groups that receive writes, and each gets at least 64KiB. If a group's history-bytes-max "
         "is larger than this limit, the group instead gets its history-bytes-max divided by the "
         "number of groups that receive writes."},
    [SET_WATCHES_MAX] = {"watches-max", KIND_NUMBER, "1000000", 0, 100000000, NULL,
                         "Maximum number of watches per group on this node. Clients with few "
                         "watches may exceed it by a quarter, so that one client cannot lock the "
                         "others out."},
    [SET_MAX_CLIENTS] = {"max-clients", KIND_NUMBER, "10000", 1, 100000, NULL,
                         "Number of client connections for which the node reserves file "
                         "descriptors."},
    [SET_STOP_TIMEOUT] = {"stop-timeout", KIND_DURATION, "30s", 100, 600000, NULL,
                          "Maximum time for a graceful shutdown."},
    [SET_AUDIT_FILE] = {"audit-file", KIND_PATH, "", 0, 0, NULL,
                        "File for the audit log, which has one JSON line for each write. Read it "
                        "with `dtctl audit`. Empty: no audit log."},
    [SET_LOG_LEVEL] = {"log-level", KIND_CHOICE, "info", 0, 0, s_levels,
                       "Lowest level that is logged: debug, info, warn or error."},
    [SET_LOG_FORMAT] = {"log-format", KIND_CHOICE, "text", 0, 0, s_formats,
                        "Format of log lines: text, or json (one object per line)."},
    [SET_LOG_FILE] = {"log-file", KIND_PATH, "", 0, 0, NULL,
                      "File for log lines. Empty: standard error."},
    [SET_PID_FILE] = {"pid-file", KIND_PATH, "", 0, 0, NULL,
                      "File to write the process id to. Empty: none."},
    [SET_METRICS] = {"metrics", KIND_ENDPOINT, "", 0, 2, NULL,
                     "HTTP endpoint for monitoring, like tcp://127.0.0.1:9333. It serves /metrics, "
                     "/livez and /readyz. Empty: disabled."},
    [SET_CONSOLE] = {"console", KIND_ENDPOINT, "", 0, 2, NULL,
                     "Endpoint for the web console and the HTTP API, like tcp://127.0.0.1:9334. An "
                     "address that other machines can reach needs console-cert. Empty: disabled."},
    [SET_SLOW_REQUEST] =
        {"slow-request", KIND_DURATION, "100ms", 0, 3600000, NULL,
         "Log requests that take longer than this, with the time spent in each stage (at most one "
         "line per second). `dtctl slow` lists slow requests. 0s: do not log slow requests."},
    [SET_ZONE] = {"zone", KIND_NAME, "", 0, NODE_ZONE_BYTES_MAX, NULL,
                  "Failure domain of this node, such as a rack or an availability zone: up to 63 "
                  "letters, digits, '-', '_' and '.'. Plans spread the replicas of each group over "
                  "the zones. Empty: the node is in no zone."},
    [SET_BACKUP_DIR] = {"backup-dir", KIND_PATH, "", 0, 0, NULL,
                        "Directory to which this node writes backups of the whole cluster on a "
                        "schedule. It must be outside data-dir. Empty: no scheduled backups."},
    [SET_BACKUP_EVERY] = {"backup-every", KIND_DURATION, "1d", 1000, UINT64_C (366) * 86400000, NULL,
                          "Interval between scheduled backups."},
    [SET_BACKUP_KEEP] = {"backup-keep", KIND_NUMBER, "7", 1, 1000, NULL,
                         "Number of scheduled backups to keep. An older backup is removed only "
                         "after a newer one is complete."},
    [SET_BACKUP_ENCRYPT_TO] = {"backup-encrypt-to", KIND_TEXT, "", 0, 0, NULL,
                               "Public keys to encrypt scheduled backups to, separated by commas. "
                               "Empty: the backups are not encrypted."},
    [SET_METRICS_TOPIC_SERIES] = {"metrics-topic-series", KIND_NUMBER, "0", 0, 100000, NULL,
        "Maximum number of series in /metrics for individual topics and consumers. Their names are then visible without a client key. 0: only totals for each group."},
    [SET_CONSOLE_CERT] = {"console-cert", KIND_PATH, "", 0, 0, NULL,
                          "PEM file with the console's TLS certificate, followed by any "
                          "intermediates. It is read again when it changes. Empty: plain HTTP."},
    [SET_CONSOLE_KEY] = {"console-key", KIND_PATH, "", 0, 0, NULL,
                         "PEM file with the private key of console-cert."},
    [SET_CONSOLE_PREFIX] = {"console-prefix", KIND_TEXT, "", 0, 0, NULL,
                            "Path under which a proxy offers the console, like /dongting. The "
                            "console accepts URLs with and without it."},
    [SET_CONSOLE_HOSTS] = {"console-hosts", KIND_TEXT, "", 0, 0, NULL,
                           "Host names, separated by commas, that a console without TLS accepts in "
                           "the header Host, in addition to localhost."},
    [SET_CONSOLE_WATCHES_MAX] = {"console-watches-max", KIND_NUMBER, "32", 1, 4096, NULL,
                                 "Most open watches at the console. Each takes a thread, a "
                                 "connection and up to 1 MiB, beyond memory-max."},
};

int node_complain (node_complaint_t *why, const char *format, ...)
{
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (why->text, sizeof why->text, format, arguments);
    va_end (arguments);
    return DT_ERR_USAGE;
}

// DATA_DIR, as the environment has it, is data-dir.
static char s_fold (char c)
{
    return c == '_' ? '-' : (char) tolower ((unsigned char) c);
}

int node_setting_find (const char *name, size_t bytes)
{
    for (int i = 0; i < SETTINGS; i++) {
        const char *known = s_settings[i].name;
        size_t same = 0;
        while (same < bytes && known[same] && s_fold (name[same]) == known[same]) {
            same++;
        }
        if (same == bytes && !known[same]) {
            return i;
        }
    }
    return -1;
}

const char *node_setting_near (const char *name, size_t bytes)
{
    const char *names[SETTINGS + 1] = {0};
    char folded[64] = "";
    for (int i = 0; i < SETTINGS; i++) {
        names[i] = s_settings[i].name;
    }
    for (size_t i = 0; i < bytes && i + 1 < sizeof folded; i++) {
        folded[i] = s_fold (name[i]);
    }
    return dt_word_nearest (folded, names);
}

bool node_setting_is_live (int at)
{
    return at == SET_LOG_LEVEL || at == SET_SLOW_REQUEST || at == SET_IN_FLIGHT_MAX ||
           at == SET_CLIENT_IN_FLIGHT_MAX || at == SET_CLIENT_WRITES_MAX || at == SET_CATCH_UP_RATE ||
           at == SET_CLIENT_WATCH_BYTES_MAX || at == SET_ALLOW_PLAIN;
}

static int s_rank_plain (const char *value)
{
    int rank = 0;
    while (s_plain[rank] && strcmp (s_plain[rank], value) != 0) {
        rank++;
    }
    return rank;
}

// No request over the network may reopen a node to unencrypted connections.
int node_setting_check_change (int at, const char *running, const char *wanted,
                               node_complaint_t *why)
{
    if (at != SET_ALLOW_PLAIN || s_rank_plain (wanted) <= s_rank_plain (running)) {
        return 0;
    }
    return node_complain (why,
                          "allow-plain cannot be changed from %s to %s at run time, because that "
                          "would allow more: change the configuration, then restart the node",
                          running, wanted);
}

// Two lists of members as one; NULL: they name the same nodes, or are none.
static char *s_join_members (const char *first, const char *second)
{
    raft_config_t *members = dt_zalloc (1, sizeof *members);
    size_t bytes = strlen (first) + strlen (second) + 2;
    char *both = dt_malloc (bytes);
    const char *at, *why;
    snprintf (both, bytes, "%s %s", first, second);
    if (node_members_parse (both, false, members, &at, &why) != 0) {
        free (both);
        both = NULL;
    }
    free (members);
    return both;
}

int node_setting_set (node_texts_t *texts, int at, const char *value, node_source_t source,
                      node_complaint_t *why)
{
    if (strlen (value) > VALUE_BYTES_MAX) {
        return node_complain (why, "%s: the value is longer than %d bytes", s_settings[at].name,
                              VALUE_BYTES_MAX);
    }
    char *before = texts->values[at];
    char *both = NULL;
    if (before && s_settings[at].kind == KIND_MEMBERS && texts->sources[at] == source) {
        both = s_join_members (before, value);
    }
    free (before);
    texts->values[at] = both ? both : dt_strdup (value);
    texts->sources[at] = source;
    return 0;
}

// --- values --------------------------------------------------------------------------------------

static int s_compare_ids (const void *a, const void *b)
{
    uint32_t one = *(const uint32_t *) a;
    uint32_t other = *(const uint32_t *) b;
    return (one > other) - (one < other);
}

static int s_check_groups (const node_config_t *self, node_complaint_t *why)
{
    size_t bytes = self->groups_count * sizeof self->groups[0];
    uint32_t *sorted = dt_memdup (self->groups, bytes);
    qsort (sorted, self->groups_count, sizeof sorted[0], s_compare_ids);
    int rc = 0;
    for (size_t i = 1; rc == 0 && i < self->groups_count; i++) {
        if (sorted[i] == sorted[i - 1]) {
            rc = node_complain (why, "groups: %u is listed twice", sorted[i]);
        }
    }
    free (sorted);
    return rc;
}

// Add one id, or those of a range like 1-1000.
static int s_parse_group (node_config_t *self, char *part, node_complaint_t *why)
{
    const node_setting_t *setting = &s_settings[SET_GROUPS];
    static const char example[] = "1 or 1,2,3 or 1-100";
    uint64_t first = 0;
    uint64_t last = 0;
    char *rest = strchr (part, '-');
    if (rest) {
        *rest++ = 0;
    }
    int rc = node_value_number (setting, part, example, &first, why);
    if (rc == 0) {
        rc = node_value_number (setting, rest ? rest : part, example, &last, why);
    }
    if (rc == 0 && last < first) {
        rc = node_complain (why, "groups: the range %s-%s ends before it begins", part, rest);
    } else if (rc == 0 && last - first >= NODE_GROUPS_MAX - self->groups_count) {
        rc = node_complain (why, "groups: a node can host at most %d groups", NODE_GROUPS_MAX);
    }
    for (uint64_t id = first; rc == 0 && id <= last; id++) {
        self->groups[self->groups_count++] = (uint32_t) id;
    }
    return rc;
}

static int s_parse_groups (node_config_t *self, const char *text, node_complaint_t *why)
{
    if (strcasecmp (text, "none") == 0) {
        return 0;
    }
    char *copy = dt_strdup (text);
    char *place = copy;
    char *part;
    int rc = 0;
    while (rc == 0 && (part = strsep (&place, ", \t"))) {
        rc = *part ? s_parse_group (self, part, why) : 0;
    }
    free (copy);
    if (rc == 0 && self->groups_count == 0) {
        rc = node_complain (
            why, "groups: '%s' lists no group; write `none` to start without groups", text);
    }
    return rc == 0 ? s_check_groups (self, why) : rc;
}

static int s_add_members (node_config_t *self, const node_texts_t *texts, int at,
                          node_complaint_t *why)
{
    const char *place = NULL;
    const char *reason = NULL;
    int rc =
        node_members_parse (texts->values[at], at == SET_OBSERVERS, self->members, &place, &reason);
    return rc == 0 ? 0 : node_complain (why, "%s: '%.60s': %s", s_settings[at].name, place, reason);
}

// Whether other nodes and clients can be told to go there.
static bool s_is_address (const char *endpoint)
{
    size_t bytes = strlen (endpoint);
    return bytes <= RAFT_ENDPOINT_BYTES_MAX && protocol_endpoint_is_address (endpoint, bytes);
}

// The rest of such a node's settings come from the seed (node_seed.h).
static int s_convert_seed (const node_config_t *self, node_complaint_t *why)
{
    if (self->members->nodes_count > 0) {
        return node_complain (why, "seed: a node with a seed learns the members from it; remove "
                                   "either `seed`, or the settings `members` and `observers`");
    }
    if (!self->join) {
        return node_complain (why, "seed: a node with a seed always joins, but `join` is set to "
                                   "no; remove one of the two settings");
    }
    if (!*self->replicate) {
        return node_complain (why, "replicate: give this node an endpoint for other nodes, like "
                                   "tcp://127.0.0.1:9331");
    }
    if (!s_is_address (self->seed) || strcmp (self->seed, self->replicate) == 0) {
        return node_complain (why,
                              "seed: %s is not the address of another node; use the setting "
                              "`replicate` of a node that is in the cluster already",
                              self->seed);
    }
    return 0;
}

static int s_convert_advertised (node_config_t *self, const node_texts_t *texts,
                                 node_complaint_t *why)
{
    self->advertise_peer = dt_strdup (texts->values[SET_ADVERTISE_PEER]);
    self->advertise_service = dt_strdup (texts->values[SET_ADVERTISE_SERVICE]);
    for (int i = SET_ADVERTISE_PEER; i <= SET_ADVERTISE_SERVICE; i++) {
        const char *endpoint = texts->values[i];
        if (*endpoint && !s_is_address (endpoint)) {
            return node_complain (why,
                                  "%s: other machines cannot connect to %s; give a host and a "
                                  "port, like tcp://10.0.0.1:9331, in at most 95 bytes",
                                  s_settings[i].name, endpoint);
        }
        if (*endpoint && !*self->replicate) {
            return node_complain (why, "%s: a node without the setting `replicate` runs alone, and "
                                  "announces no address", s_settings[i].name);
        }
    }
    return 0;
}

// Who begins a new group: the members named, or this node alone.
static int s_convert_cluster (node_config_t *self, const node_texts_t *texts,
                              const uint64_t *numbers, node_complaint_t *why)
{
    self->node_id = (uint32_t) numbers[SET_NODE_ID];
    self->cluster_id = numbers[SET_CLUSTER_ID];
    self->replicate = dt_strdup (texts->values[SET_REPLICATE]);
    self->join = numbers[SET_JOIN] == 1;
    self->election_timeout_ms = (uint32_t) numbers[SET_ELECTION_TIMEOUT];
    self->heartbeat_ms = (uint32_t) numbers[SET_HEARTBEAT];
    self->members = dt_zalloc (1, sizeof *self->members);
    if (self->heartbeat_ms * 3 > self->election_timeout_ms) {
        return node_complain (why, "heartbeat: must be at most a third of election-time, because "
                                   "otherwise one lost heartbeat could start an election");
    }
    int rc = s_convert_advertised (self, texts, why);
    rc = rc ? rc : s_add_members (self, texts, SET_MEMBERS, why);
    if (rc == 0) {
        rc = s_add_members (self, texts, SET_OBSERVERS, why);
    }
    if (rc != 0) {
        return rc;
    }
    bool named = self->members->voters.count > 0;
    self->names_members = named;
    self->names_groups = texts->sources[SET_GROUPS] != NODE_SOURCE_DEFAULT;
    self->seed = dt_strdup (texts->values[SET_SEED]);
    if (*self->seed) {
        return s_convert_seed (self, why);
    }
    if (!named && self->members->observers.count > 0) {
        return node_complain (
            why, "observers: this setting requires the setting `members`, which lists the voters");
    }
    if (self->join && !named) {
        return node_complain (
            why,
            "join: the setting `members` must list the nodes of the cluster that this node joins");
    }
    if (self->join && raft_config_is_member (self->members, self->node_id)) {
        return node_complain (
            why, "join: node %u (node-id) is listed in `members`, but a joining node must not be",
            self->node_id);
    }
    if ((named || self->join) && !*self->replicate) {
        return node_complain (why, "replicate: give this node an endpoint for other nodes, like "
                                   "tcp://127.0.0.1:9331");
    }
    if ((named || self->join) && self->cluster_id == 0) {
        return node_complain (
            why, "cluster-id: set the same number, other than 0, on all nodes of the cluster");
    }
    if (named && !self->join && !raft_config_is_member (self->members, self->node_id)) {
        return node_complain (
            why, "members: node %u (node-id) is not in the list; add it, or set `join` to yes",
            self->node_id);
    }
    if (!named && !self->join) {
        raft_node_info_t me = {.id = self->node_id};
        raft_node_list_add (&self->members->voters, self->node_id);
        const char *peer = *self->advertise_peer ? self->advertise_peer : self->replicate;
        const char *service =
            *self->advertise_service ? self->advertise_service : texts->values[SET_SERVICE];
        if (s_is_address (peer) && s_is_address (service)) {
            strcpy (me.peer, peer);
            strcpy (me.service, service);
            raft_config_describe (self->members, &me);
        }
    }
    return 0;
}

static int s_convert_backup (node_config_t *self, const node_texts_t *texts, const uint64_t *numbers,
                             node_complaint_t *why)
{
    self->backup_dir = dt_strdup (texts->values[SET_BACKUP_DIR]);
    self->backup_encrypt_to = dt_strdup (texts->values[SET_BACKUP_ENCRYPT_TO]);
    self->backup_every_ms = numbers[SET_BACKUP_EVERY];
    self->backup_keep = (uint32_t) numbers[SET_BACKUP_KEEP];
    // Values are compared, and not sources, because the output of --print-config gives every setting.
    for (int i = SET_BACKUP_EVERY; !*self->backup_dir && i <= SET_BACKUP_ENCRYPT_TO; i++) {
        if (strcmp (texts->values[i], s_settings[i].preset) != 0) {
            return node_complain (why, "%s: no backups are taken unless backup-dir is set too",
                                  s_settings[i].name);
        }
    }
    return 0;
}

// What node_setting_is_live names.
static void s_convert_live (node_config_t *self, const uint64_t *numbers)
{
    self->log_level = (dt_log_level_t) numbers[SET_LOG_LEVEL];
    self->allow_plain = (node_plain_t) numbers[SET_ALLOW_PLAIN];
    self->slow_ms = numbers[SET_SLOW_REQUEST];
    self->in_flight_max = numbers[SET_IN_FLIGHT_MAX];
    self->client_shares.in_flight_max = numbers[SET_CLIENT_IN_FLIGHT_MAX];
    self->client_shares.writes_max = numbers[SET_CLIENT_WRITES_MAX];
    self->client_watch_bytes_max = numbers[SET_CLIENT_WATCH_BYTES_MAX];
    self->catch_up_rate = numbers[SET_CATCH_UP_RATE];
}

static int s_convert_console (node_config_t *self, const node_texts_t *texts, node_complaint_t *why)
{
    self->console_cert = dt_strdup (texts->values[SET_CONSOLE_CERT]);
    self->console_key = dt_strdup (texts->values[SET_CONSOLE_KEY]);
    self->console_prefix = dt_strdup (texts->values[SET_CONSOLE_PREFIX]);
    self->console_hosts = dt_strdup (texts->values[SET_CONSOLE_HOSTS]);
    return node_console_check (self, why);
}

static int s_convert (node_config_t *self, node_texts_t *texts, node_complaint_t *why)
{
    uint64_t numbers[SETTINGS] = {0};
    for (int i = 0; i < SETTINGS; i++) {
        int rc = node_value_read (&s_settings[i], &texts->values[i], &numbers[i], why);
        if (rc != 0) {
            return rc;
        }
        const char *name = s_settings[i].name;
        int of_groups = protocol_setting_find (name, strlen (name));
        if (of_groups >= 0) {
            group_settings_give (&self->presets, (group_setting_t) of_groups, numbers[i]);
        }
    }
    if (numbers[SET_SEGMENT_BYTES] % 4096 != 0) {
        return node_complain (why, "segment-size must be a multiple of 4KiB");
    }
    int rc = s_parse_groups (self, texts->values[SET_GROUPS], why);
    if (rc == 0) {
        rc = s_convert_cluster (self, texts, numbers, why);
    }
    if (rc == 0) {
        rc = s_convert_backup (self, texts, numbers, why);
    }
    if (rc != 0) {
        return rc;
    }
    self->data_dir = dt_strdup (texts->values[SET_DATA_DIR]);
    self->service = dt_strdup (texts->values[SET_SERVICE]);
    self->cluster_key = dt_strdup (texts->values[SET_CLUSTER_KEY]);
    snprintf (self->zone, sizeof self->zone, "%s", texts->values[SET_ZONE]);
    self->insecure = (node_insecure_t) numbers[SET_INSECURE];
    self->admin_socket = dt_strdup (texts->values[SET_ADMIN_SOCKET]);
    self->audit_file = dt_strdup (texts->values[SET_AUDIT_FILE]);
    self->log_file = dt_strdup (texts->values[SET_LOG_FILE]);
    self->pid_file = dt_strdup (texts->values[SET_PID_FILE]);
    self->metrics = dt_strdup (texts->values[SET_METRICS]);
    self->metrics_topic_series = (uint32_t) numbers[SET_METRICS_TOPIC_SERIES];
    self->console = dt_strdup (texts->values[SET_CONSOLE]);
    self->console_watches_max = (uint32_t) numbers[SET_CONSOLE_WATCHES_MAX];
    rc = s_convert_console (self, texts, why);
    if (rc != 0) {
        return rc;
    }
    bool lanes = numbers[SET_PLACEMENT] >= NODE_VALUE_NUMBER;
    self->placement = lanes ? NODE_PLACEMENT_LANES : (node_placement_t) numbers[SET_PLACEMENT];
    self->lanes = lanes ? (uint32_t) (numbers[SET_PLACEMENT] - NODE_VALUE_NUMBER) : 0;
    self->io_threads = (uint32_t) numbers[SET_IO_THREADS];
    self->disk = (node_disk_t) numbers[SET_DISK];
    self->segment_bytes = numbers[SET_SEGMENT_BYTES];
    self->sessions_max = numbers[SET_SESSIONS_MAX];
    self->memory_max = numbers[SET_MEMORY_MAX];
    self->history_bytes_total = numbers[SET_HISTORY_BYTES_TOTAL];
    self->watches_max = numbers[SET_WATCHES_MAX];
    self->max_clients = numbers[SET_MAX_CLIENTS];
    self->stop_timeout_ms = numbers[SET_STOP_TIMEOUT];
    self->log_json = numbers[SET_LOG_FORMAT] == 1;
    s_convert_live (self, numbers);
    return 0;
}

int node_setting_read (int at, char **text, node_complaint_t *why)
{
    uint64_t number;
    return node_value_read (&s_settings[at], text, &number, why);
}

void node_config_adjust (node_config_t *self, node_texts_t *texts)
{
    uint64_t numbers[SETTINGS] = {0};
    for (int i = 0; i < SETTINGS; i++) {
        node_complaint_t why;
        int rc = node_setting_is_live (i)
                     ? node_value_read (&s_settings[i], &texts->values[i], &numbers[i], &why)
                     : 0;
        dt_assert (rc == 0);
    }
    s_convert_live (self, numbers);
}

// A seed changes two defaults. They are changed in the texts, so that printed settings can be read
// again with the same meaning.
static const char *s_default (const node_texts_t *texts, int at)
{
    const char *seed = texts->values[SET_SEED];
    bool has_seed = seed && seed[strspn (seed, " \t\r\n\"'")];
    if (has_seed && at == SET_JOIN) {
        return "yes";
    }
    return has_seed && at == SET_GROUPS ? "none" : s_settings[at].preset;
}

int node_config_load (node_config_t *self, node_texts_t *texts, node_complaint_t *why)
{
    *self = (node_config_t){0};
    int rc = 0;
    for (int i = 0; rc == 0 && i < SETTINGS; i++) {
        if (!texts->values[i]) {
            rc = node_setting_set (texts, i, s_default (texts, i), NODE_SOURCE_DEFAULT, why);
        }
    }
    return rc == 0 ? s_convert (self, texts, why) : rc;
}

void node_config_deinit (node_config_t *self)
{
    free (self->data_dir);
    free (self->service);
    free (self->replicate);
    free (self->admin_socket);
    free (self->cluster_key);
    free (self->members);
    free (self->seed);
    free (self->advertise_peer);
    free (self->advertise_service);
    free (self->backup_dir);
    free (self->backup_encrypt_to);
    free (self->audit_file);
    free (self->log_file);
    free (self->pid_file);
    free (self->metrics);
    free (self->console);
    free (self->console_cert);
    free (self->console_key);
    free (self->console_prefix);
    free (self->console_hosts);
    *self = (node_config_t){0};
}

void node_texts_deinit (node_texts_t *self)
{
    for (int i = 0; i < SETTINGS; i++) {
        free (self->values[i]);
        self->values[i] = NULL;
    }
}

const char *node_setting_name (int at)
{
    return s_settings[at].name;
}

const char *node_setting_help (int at)
{
    return s_settings[at].help;
}

const char *node_setting_preset (int at)
{
    return s_settings[at].preset;
}
