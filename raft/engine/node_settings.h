// node_settings - every setting of a node, one row each.
//
// A row makes the field of node_config_t, the flag, the variable, the key in the file, the help and
// the entry in docs/reference/SETTINGS.md. To add a setting, append a row and use its field. A rule
// that involves several settings goes into node_config.c.
//
// X (type, field, "name", KIND, "default", "help", ...)
//
//     type     `char *` is an owned text, which may be empty. Any other type holds a number: bytes
//              for a size, milliseconds for a duration, and the position in its list for a choice.
//     name     A setting with the name of a group's setting is that one's default: read it from the
//              group, not from the field.
//     KIND     How the value is read: a KIND_... of node_value.h.
//     ...      The optional fields of node_setting_t, by name. Only a number can be live.

#ifndef NODE_SETTINGS_H
#define NODE_SETTINGS_H

// clang-format off
#define NODE_SETTINGS(X) \
    X (char *, data_dir, "data-dir", PATH, "./data", \
       "Directory for all of the node's data. It is created if it does not exist.") \
    X (char *, service, "service", ENDPOINT, "tcp://127.0.0.1:9332", \
       "Endpoint for clients. tcp://*:9332 listens on all interfaces; that needs the setting " \
       "`cluster-key` or `insecure`.", .high = 1) \
    X (char *, replicate, "replicate", ENDPOINT, "", \
       "Endpoint for other nodes, like tcp://10.0.0.1:9331. Empty: the node runs alone.") \
    X (char *, cluster_key, "cluster-key", PATH, "", \
       "File with the cluster key, the same on every node. If it is set, connections from clients and " \
       "nodes are encrypted. Create the file with `dtctl key new-cluster`. Empty: no encryption.") \
    X (node_insecure_t, insecure, "insecure", CHOICE, "no", \
       "no: the node refuses to start if other machines can reach it without a cluster key, and with a " \
       "cluster key it serves only its admin socket until there are access rules. yes: everyone who " \
       "reaches such a node has full access. warn: the same as no.", \
       .choices = CHOICES ("no", "yes", "warn")) \
    X (node_plain_t, allow_plain, "allow-plain", CHOICE, "none", \
       "Who may connect without encryption although there is a cluster key, while encryption is being " \
       "turned on. all: other nodes and clients; clients: only clients; none: nobody. A running node can " \
       "only be changed to allow less.", .choices = CHOICES ("none", "clients", "all"), .is_live = true) \
    X (char *, admin_socket, "admin-socket", PATH, "", \
       "Unix socket through which root and the node's user can administer the node without a client key. " \
       "Empty: admin.sock in data-dir.") \
    X (char *, members_text, "members", MEMBERS, "", \
       "Initial voters of a new group, as `1=PEER,SERVICE 2=PEER,SERVICE ...`: each node's id, peer " \
       "endpoint and client endpoint. Empty: only this node.") \
    X (char *, observers_text, "observers", MEMBERS, "", \
       "Initial observers (non-voting replicas) of a new group, in the same format as the setting " \
       "`members`.") \
    X (bool, join, "join", CHOICE, "no", \
       "Whether the node joins an existing cluster. yes: the node creates no groups and waits to be " \
       "added to the cluster whose nodes are listed in the setting `members`. no: the node starts new " \
       "groups with the configured members.", .choices = CHOICES ("no", "yes")) \
    X (uint32_t, election_timeout_ms, "election-time", DURATION, "1s", \
       "Election timeout: the minimum time without hearing from the leader before a new election starts.", \
       .low = 50, .high = 60000) \
    X (uint32_t, heartbeat_ms, "heartbeat", DURATION, "100ms", \
       "Interval between the leader's heartbeats. It must be at most a third of election-time.", \
       .low = 5, .high = 6000) \
    X (uint64_t, sleep_after_ms, "sleep-after", DURATION, "3s", \
       "A group that has had no requests for this long stops sending heartbeats until the next request. " \
       "0s: groups always send heartbeats.", .high = 86400000) \
    X (uint32_t, read_lease, "read-lease", CHOICE, "yes", \
       "Which replicas may hold a read lease, which lets them serve linearizable reads without " \
       "contacting other nodes. yes: the leader and any replica that serves many reads; leader: only the " \
       "leader; no: none, so every such read checks with a quorum.", .choices = protocol_read_leases) \
    X (uint32_t, node_id, "node-id", NUMBER, "1", \
       "Id of this node, unique in the cluster.", .low = 1, .high = UINT32_MAX) \
    X (uint64_t, cluster_id, "cluster-id", NUMBER, "0", \
       "Id of the cluster, the same on every node. 0: choose a random id when the data directory is " \
       "created (only for a node that starts alone).", .high = UINT64_MAX) \
    X (char *, groups_text, "groups", GROUPS, "1", \
       "Raft groups that this node hosts, like 1,5,100-199. The first is the default group. none: start " \
       "without groups and wait for `dtctl group add`.", .low = 1, .high = UINT32_MAX) \
    X (node_placement_t, placement, "placement", CHOICE, "auto", \
       "How work is divided among threads. compact: one thread for everything; spread: one thread per " \
       "subsystem; a number: that many threads for groups; auto: choose by the number of processors and " \
       "groups.", .low = 1, .high = RAFT_LANES_MAX, .choices = CHOICES ("auto", "compact", "spread")) \
    X (uint32_t, io_threads, "io-threads", NUMBER, "0", \
       "Number of ZeroMQ threads that carry and encrypt client traffic. The node also starts half as " \
       "many threads for traffic between nodes. 0: choose by the number of processors; with fewer than 8 " \
       "processors, no separate thread is used for unencrypted connections.", .high = NODE_IO_THREADS_MAX) \
    X (node_disk_t, disk, "disk", CHOICE, "auto", \
       "How the Raft log is written: io_uring, thread (blocking calls on a separate thread), or auto " \
       "(io_uring if the kernel allows it).", .choices = CHOICES ("auto", "io_uring", "thread")) \
    X (uint32_t, journal, "journal", CHOICE, "auto", \
       "When groups share their syncs in one journal: auto (while several of them wait for a slow disk), " \
       "always or never.", .choices = CHOICES ("auto", "always", "never")) \
    X (uint64_t, segment_bytes, "segment-size", SIZE, "64MiB", \
       "Maximum size of one file of the Raft log. It must be a multiple of 4KiB. A new log starts with a " \
       "file of 64KiB. No write can be larger than one file.", .low = 64 * KIB, .high = 1024 * MIB) \
    X (uint64_t, snapshot_after, "snapshot-after", SIZE, "512MiB", \
       "Maximum amount of Raft log that a group writes between two snapshots. A group with little data " \
       "takes snapshots more often.", .low = 64 * KIB, .high = 1024 * 1024 * MIB) \
    X (uint64_t, catch_up_rate, "catch-up-rate", SIZE, "64MiB", \
       "Rate limit, in bytes per second, for data sent to lagging nodes. All snapshot transfers share " \
       "one limit. Log entries are limited to the same rate, separately for each node. If necessary, the " \
       "limit for log entries is raised to 1.5 times the rate at which the log grows.", \
       .low = MIB, .high = 1024 * 1024 * MIB, .is_live = true) \
    X (uint64_t, in_flight_max, "in-flight-max", NUMBER, "200000", \
       "Maximum number of unanswered requests on this node. Further requests are answered with BUSY.", \
       .low = 1, .high = 10000000, .is_live = true) \
    X (uint64_t, client_in_flight_max, "client-in-flight-max", NUMBER, "0", \
       "Maximum number of unanswered requests per client. A client is a client key, or a connection " \
       "that has none. To limit a principal, use dtctl limit. 0: only " \
       "in-flight-max applies.", .high = 10000000, .is_live = true) \
    X (uint64_t, client_writes_max, "client-writes-max", NUMBER, "0", \
       "Maximum number of writes per second for each client. Further writes are answered with BUSY. 0: " \
       "no limit.", .high = 10000000, .is_live = true) \
    X (uint64_t, client_watch_bytes_max, "client-watch-bytes-max", SIZE, "0", \
       "Memory limit for the watches of one principal, in all groups on this node. Without access rules, " \
       "the limit applies to each connection. 0: only the client's share of memory-max applies.", \
       .high = 1024 * 1024 * MIB, .is_live = true) \
    X (uint64_t, sessions_max, "sessions-max", NUMBER, "100000", \
       "Maximum number of sessions that a group starts with. The group then keeps its limit, which " \
       "`dtctl group set` changes.", .low = 1, .high = 1000000) \
    X (uint64_t, memory_max, "memory-max", SIZE, "0", \
       "Memory limit for the data and watches of all groups. Above this limit, only removals and small " \
       "writes are accepted. 0: about half of the memory of the machine or container.", \
       .high = 1024 * 1024 * MIB) \
    X (uint64_t, history_bytes_max, "history-bytes-max", SIZE, "16MiB", \
       "Memory limit for each group's history of recent changes. Watches are served from this history. " \
       "0: no history and no watches.", .high = 1024 * 1024 * MIB) \
    X (uint64_t, history_bytes_total, "history-bytes-total", SIZE, "64MiB", \
       "Memory limit for the histories of all groups together. It is divided equally among the groups " \
       "that receive writes, and each gets at least 64KiB. If a group's history-bytes-max is larger than " \
       "this limit, the group instead gets its history-bytes-max divided by the number of groups that " \
       "receive writes.", .low = 64 * KIB, .high = 1024 * 1024 * MIB) \
    X (uint64_t, watches_max, "watches-max", NUMBER, "1000000", \
       "Maximum number of watches per group on this node. Clients with few watches may exceed it by a " \
       "quarter, so that one client cannot lock the others out.", .high = 100000000) \
    X (uint64_t, max_clients, "max-clients", NUMBER, "10000", \
       "Number of client connections for which the node reserves file descriptors.", \
       .low = 1, .high = 100000) \
    X (uint64_t, stop_timeout_ms, "stop-timeout", DURATION, "30s", \
       "Maximum time for a graceful shutdown.", .low = 100, .high = 600000) \
    X (char *, audit_file, "audit-file", PATH, "", \
       "File for the audit log, which has one JSON line for each write. Read it with `dtctl audit`. " \
       "Empty: no audit log.") \
    X (dt_log_level_t, log_level, "log-level", CHOICE, "info", \
       "Lowest level that is logged: debug, info, warn or error.", \
       .choices = CHOICES ("debug", "info", "warn", "error"), .is_live = true) \
    X (bool, log_json, "log-format", CHOICE, "text", \
       "Format of log lines: text, or json (one object per line).", .choices = CHOICES ("text", "json")) \
    X (char *, log_file, "log-file", PATH, "", \
       "File for log lines. Empty: standard error.") \
    X (char *, pid_file, "pid-file", PATH, "", \
       "File to write the process id to. Empty: none.") \
    X (char *, metrics, "metrics", ENDPOINT, "", \
       "HTTP endpoint for monitoring, like tcp://127.0.0.1:9333. It serves /metrics, /livez and /readyz. " \
       "Empty: disabled.", .high = 2) \
    X (char *, console, "console", ENDPOINT, "", \
       "Endpoint for the web console and the HTTP API, like tcp://127.0.0.1:9334. An address that other " \
       "machines can reach needs console-cert. Empty: disabled.", .high = 2) \
    X (uint64_t, slow_ms, "slow-request", DURATION, "100ms", \
       "Log requests that take longer than this, with the time spent in each stage (at most one line per " \
       "second). `dtctl slow` lists slow requests. 0s: do not log slow requests.", \
       .high = 3600000, .is_live = true) \
    X (char *, zone, "zone", NAME, "", \
       "Failure domain of this node, such as a rack or an availability zone: up to 63 letters, digits, " \
       "'-', '_' and '.'. Plans spread the replicas of each group over the zones. Empty: the node is in " \
       "no zone.", .high = NODE_ZONE_BYTES_MAX) \
    X (char *, seed, "seed", ENDPOINT, "", \
       "Join the cluster of the node at this peer endpoint, like tcp://10.0.0.1:9331. The node learns " \
       "the cluster id and the members there and stores them, so restarts need no seed. It hosts no " \
       "group until `dtctl node add` gives it some.") \
    X (bool, rejoin, "rejoin", CHOICE, "no", \
       "Whether a node that has lost its disk replaces itself. yes: with an empty data directory, dtd " \
       "first asks the other nodes. A former member comes back with a new id, and a new cluster is " \
       "created only when all initial members run. Set it on all nodes, and keep `node-id` below " \
       "1000000.", .choices = CHOICES ("no", "yes")) \
    X (char *, advertise_peer, "advertise-peer", ENDPOINT, "", \
       "Address at which other nodes reach this one, if that is not `replicate`: for a wildcard, NAT or " \
       "a proxy. It replaces any address that the cluster has for this node.") \
    X (char *, advertise_service, "advertise-service", ENDPOINT, "", \
       "Address to which clients are redirected for this node, if that is not `service`. It replaces any " \
       "address that the cluster has for this node.") \
    X (char *, backup_dir, "backup-dir", PATH, "", \
       "Directory to which this node writes backups of the whole cluster on a schedule. It must be " \
       "outside data-dir. Empty: no scheduled backups.") \
    X (uint64_t, backup_every_ms, "backup-every", DURATION, "1d", \
       "Interval between scheduled backups.", .low = 1000, .high = UINT64_C (366) * 86400000) \
    X (uint64_t, backup_log_every_ms, "backup-log-every", DURATION, "10s", \
       "Interval at which the log of all groups is copied to backup-dir, so that a restore can reach " \
       "any moment between backups. 0: only backups are taken.", .high = 3600000) \
    X (uint32_t, backup_keep, "backup-keep", NUMBER, "7", \
       "Number of scheduled backups to keep. An older backup is removed only after a newer one is " \
       "complete.", .low = 1, .high = 1000) \
    X (char *, backup_upload, "backup-upload", TEXT, "", \
       "Shell command that gets each scheduled backup as a tar stream on its standard input, and its " \
       "name in $DONGTING_BACKUP. If it fails, the node raises an alarm and tries again.") \
    X (bool, backup_upload_log, "backup-upload-log", CHOICE, "no", \
       "Whether `backup-upload` also gets each new piece of the log. yes: the command must store every " \
       "stream under its whole name, or a piece would replace a backup.", .choices = CHOICES ("no", "yes")) \
    X (char *, backup_encrypt_to, "backup-encrypt-to", TEXT, "", \
       "Public keys to encrypt scheduled backups to, separated by commas. Empty: the backups are not " \
       "encrypted.") \
    X (uint32_t, metrics_topic_series, "metrics-topic-series", NUMBER, "0", \
       "Maximum number of series in /metrics for individual topics and consumers. Their names are then " \
       "visible without a client key. 0: only totals for each group.", .high = 100000) \
    X (char *, console_cert, "console-cert", PATH, "", \
       "PEM file with the console's TLS certificate, followed by any intermediates. It is read again " \
       "when it changes. Empty: plain HTTP.") \
    X (char *, console_key, "console-key", PATH, "", \
       "PEM file with the private key of console-cert.") \
    X (char *, console_prefix, "console-prefix", TEXT, "", \
       "Path under which a proxy offers the console, like /dongting. The console accepts URLs with and " \
       "without it.") \
    X (char *, console_hosts, "console-hosts", TEXT, "", \
       "Host names, separated by commas, that a console without TLS accepts in the header Host, in " \
       "addition to localhost.") \
    X (uint32_t, console_watches_max, "console-watches-max", NUMBER, "10000", \
       "Most open watches of one principal at the console, or of all clients if there are no access " \
       "rules. Memory and the open file limit may allow fewer.", .low = 1, .high = 1000000) \
    X (uint64_t, reserve_bytes, "disk-reserve", SIZE, "128MiB", \
       "Disk space that the node sets aside, so that it can take snapshots and remove data when the disk " \
       "is full. It is at most a sixteenth of the disk. Below 32MiB, you may have to free space by hand.", \
       .low = MIB, .high = 1024 * 1024 * MIB) \
    X (uint64_t, past_age_ms, "past-age", DURATION, "1d", \
       "How long the node keeps old snapshots and log entries, so that you can read and revert to any " \
       "moment in that time. 0: it keeps only what it needs for a restart.", \
       .high = UINT64_C (3660) * 86400000) \
    X (uint64_t, past_bytes_max, "past-bytes-max", SIZE, "0", \
       "Most disk space for the past of all groups on this node. The oldest part gives way, also when the " \
       "disk runs short. 0: 4GiB, or a tenth of the disk if that is less.", .high = 1024 * 1024 * 1024 * MIB) \
    X (uint64_t, machine_stack_bytes, "machine-stack", SIZE, "0", \
       "Stack for the state machines of a program that embeds the node. It takes memory only as far as " \
       "it is used. 0: as much as a new thread gets, which is usually 8MiB.", .high = 64 * MIB) \
    X (bool, shares_machine_thread, "machine-thread", CHOICE, "own", \
       "Where the state machines of a program that embeds the node run. own: on a separate thread, one for " \
       "each thread of groups, so that a slow call delays no heartbeat; shared: where `placement` puts " \
       "the store, which is faster, but a slow call can cause elections.", .choices = CHOICES ("own", "shared")) \
    X (bool, adjusts_process, "adjust-process", CHOICE, "yes", \
       "Whether the node may raise the limit of open files. With no, an embedded node also leaves " \
       "signal handlers, the environment and czmq's defaults as they are.", .choices = CHOICES ("no", "yes")) \
    X (char *, zmq_api, "zmq-api", ENDPOINT, "", \
       "Endpoint for the simple ZeroMQ interface, like tcp://127.0.0.1:9335. An address that other " \
       "machines can reach needs cluster-key. Empty: disabled.", .high = 2) \
    X (char *, create_permit, "create-permit", PATH, "", \
       "An empty file that lets the node create its cluster once, as `dtd --create` does. The node " \
       "deletes it once it has data. Empty: none.") \
    X (char *, initial_admin, "initial-admin", TEXT, "", \
       "Public key of the first administrator. While the cluster has no access rules, the node serves " \
       "only its admin socket, and creates the principal `admin` with this key. Set it on all nodes. " \
       "Empty: `dtctl access init` creates the first administrator.") \
    X (char *, initial_gateway, "initial-gateway", TEXT, "", \
       "Public key of the etcd gateways. The principal `gateway` is created with it, together with " \
       "initial-admin, and gets the permissions that a gateway needs.")
// clang-format on

#endif // NODE_SETTINGS_H
