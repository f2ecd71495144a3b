#include "dtkv/cli/shell/dtctl_flags.h"

#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/dtctl.h"

const dtctl_flag_t dtctl_global_flags[] = {
    {"endpoint", 'e', "ADDRESS",
     "node to connect to: HOST, HOST:PORT or tcp://HOST:PORT (default: 127.0.0.1:9332)", true},
    {"key", 0, "FILE",
     "client key file, or `none` (default: ~/.config/dongting/key if a key is needed)", false},
    {"group", 'g', "NUMBER", "raft group to use (default: the node's first group)", false},
    {"timeout", 't', "DURATION", "request timeout, such as 500ms, 5s or 2m (default: 5s)", false},
    {"output", 'o', "FORMAT", "output format: simple, table or json (default: simple)", false},
    {"hex", 0, NULL, "show names and values in hexadecimal", false},
    {"consistency", 0, "MODE",
     "read consistency: linearizable, readindex or stale (default: linearizable)", false},
    {"max-age", 0, "DURATION", "allow stale reads of data that is at most this old", false},
    {"min-index", 0, "INDEX", "make reads wait until the node has applied the log up to this index",
     false},
    {"guard", 0, "LOCK=TOKEN",
     "write only if the lock LOCK is still held with the fencing token TOKEN", true},
    {"session", 0, "ID", "send writes in session ID; needed to create or change keys that it owns",
     false},
    {"no-color", 0, NULL, "do not use colours on a terminal", false},
    {"help", 'h', NULL, "show help", false},
    {0},
};

#define S_FLAG_PARENTS                                                                             \
    {                                                                                              \
        "parents", 'p', NULL, "create missing parent directories", false                           \
    }
#define S_FLAG_PREVIOUS                                                                            \
    {                                                                                              \
        "previous", 0, NULL, "also show the previous value", false                                 \
    }
#define S_FLAG_TRACE                                                                               \
    {                                                                                              \
        "trace", 0, NULL, "show where the time went, from connecting to the reply", false          \
    }
#define S_FLAG_TABS                                                                                \
    {                                                                                              \
        "tabs", 0, NULL, "read the input as a tab-separated table", false                          \
    }
#define S_FLAG_FILE                                                                                \
    {                                                                                              \
        "file", 'f', "FILE", "read the value from a file", false                                   \
    }
#define S_FLAG_RECURSIVE(text)                                                                     \
    {                                                                                              \
        "recursive", 'R', NULL, text, false                                                        \
    }
#define S_FLAG_LONG                                                                                \
    {                                                                                              \
        "long", 'l', NULL, "show metadata: size, version, index, time", false                      \
    }
#define S_FLAG_SKIP_OK                                                                             \
    {                                                                                              \
        "skip-ok", 0, NULL, "exit with code 0 even if files were skipped", false                   \
    }

#define S_FLAG_TTL                                                                                 \
    {                                                                                              \
        "ttl", 0, "DURATION", "make the key expire after this time, such as 500ms, 30s or 5m",     \
            false                                                                                  \
    }

#define S_FLAG_OWNED                                                                               \
    {                                                                                              \
        "owned", 0, NULL,                                                                          \
            "make the session in --session own the key; the key is removed when it ends", false    \
    }
#define S_FLAG_TAKE_OVER                                                                           \
    {                                                                                              \
        "take-over", 0, NULL,                                                                      \
            "like --owned, even if another session of the same principal owns the key", false      \
    }
#define S_FLAG_CONVERT                                                                             \
    {                                                                                              \
        "convert", 0, NULL,                                                                        \
            "allow a permanent key to become temporary (--ttl, --owned), or the reverse", false    \
    }
#define S_FLAG_PREFIX(text)                                                                        \
    {                                                                                              \
        "prefix", 0, "TEXT", text, false                                                           \
    }
#define S_FLAG_FROM_NAME                                                                           \
    {                                                                                              \
        "from", 0, "NAME", "include only children whose names sort at or after this name", false   \
    }
#define S_FLAG_TO_NAME                                                                             \
    {                                                                                              \
        "to", 0, "NAME", "include only children whose names sort before this name", false          \
    }

const dtctl_flag_t dtctl_path_flags[] = {
    {"null", 0, NULL, "end each result with a NUL byte instead of a line feed", false},
    {0},
};
const dtctl_flag_t dtctl_put_flags[] = {
    S_FLAG_FILE,
    S_FLAG_PARENTS,
    S_FLAG_PREVIOUS,
    S_FLAG_TTL,
    S_FLAG_OWNED,
    S_FLAG_TAKE_OVER,
    S_FLAG_CONVERT,
    {"keep-ttl", 0, NULL, "replace the value of a temporary key and keep its expiry", false},
    {"attach", 0, "ID",
     "remove the key when this session ends; other clients can still change the key", false},
    {"sequential", 's', NULL, "append an increasing 20-digit number to the key", false},
    S_FLAG_TRACE,
    {0},
};
const dtctl_flag_t dtctl_parents_flags[] = {S_FLAG_PARENTS, {0}};
const dtctl_flag_t dtctl_member_flags[] = {
    {"peer", 0, "ENDPOINT",
     "address at which other nodes reach the new node, such as tcp://HOST:9331", false},
    {"service", 0, "ENDPOINT",
     "address at which clients reach the new node, such as tcp://HOST:9332", false},
    {"observer", 0, NULL, "add: keep the node as an observer, which does not vote", false},
    {"force", 0, NULL,
     "proceed even if the node has not caught up or the group would lose its quorum", false},
    {"prepare", 0, NULL, "only start the change; then run `config commit` or `config abort`",
     false},
    {"dry-run", 'n', NULL, "only show the old and new membership", false},
    {0},
};
const dtctl_flag_t dtctl_backup_flags[] = {
    {"encrypt-to", 0, "KEY", "save: encrypt to this public key, or to the one in this key file",
     true},
    {"decrypt-with", 0, "FILE", "verify, restore: the key file that opens an encrypted backup",
     false},
    {"to", 0, "PATH", "restore: write the subtree to PATH instead of its original path", false},
    {"dry-run", 'n', NULL, "restore: only show what would change", false},
    {"keep-new", 0, NULL, "restore: keep keys that are not in the backup, and existing topics",
     false},
    {"keys-only", 0, NULL, "restore: leave out topics and their messages", false},
    {"yes", 'y', NULL, "restore: do not ask for confirmation", false},
    {0},
};
const dtctl_flag_t dtctl_snapshot_flags[] = {
    {"all", 0, NULL, "save: back up every group of the cluster", false},
    {"decrypt-with", 0, "FILE", "status, restore: the key file that opens an encrypted backup",
     false},
    {"to", 0, "PATH", "restore: write the subtree to PATH instead of its original path", false},
    {"dry-run", 'n', NULL, "restore: only show what would change", false},
    {"keep-new", 0, NULL, "restore: keep keys that are not in the backup", false},
    {"keys-only", 0, NULL, "leave out topics and their messages, instead of failing", false},
    {"yes", 'y', NULL, "restore: do not ask for confirmation", false},
    {0},
};
const dtctl_flag_t dtctl_group_flags[] = {
    {"voters", 0, "IDS",
     "add: ids of the voting nodes, such as 1,2,3 (default: the same as in --group)", false},
    {"observers", 0, "IDS",
     "add: the nodes that are observers (non-voting replicas) of the new group", false},
    {"waiting", 0, "IDS",
     "add: nodes that host the group but become members only after `member add`", false},
    {"node", 0, "NODE",
     "a node that the cluster does not know, such as 4=tcp://HOST:9331,tcp://HOST:9332", true},
    {"snapshot", 0, NULL, "with rm, make the group read-only and take a last snapshot on each node",
     false},
    {"on", 0, "IDS",
     "restart, rm: act only on these nodes (restart default: where the group failed)", false},
    {"force", 0, NULL, "rm: give up a lost group and its data; try revive first", false},
    {"all", 0, NULL, "revive: every group that has lost its quorum", false},
    {"yes", 'y', NULL, "rm --force, revive: do not ask for confirmation", false},
    {"dry-run", 'n', NULL, "only show what would be done on each node", false},
    {0},
};
const dtctl_flag_t dtctl_config_flags[] = {
    {"dry-run", 'n', NULL, "only show the old and new membership", false},
    {0},
};
const dtctl_flag_t dtctl_lock_flags[] = {
    {"shared", 0, NULL, "take a shared lock, which other clients with --shared can also hold",
     false},
    {"semaphore", 0, "NUMBER",
     "let this many clients hold the lock at once; all must give the same number", false},
    {"wait", 'w', "DURATION",
     "wait at most this long for the lock; 0ms: do not wait (default: no limit)", false},
    {"lease", 0, "DURATION",
     "release the lock this long after dtctl stops renewing it (default: 10s)", false},
    {"value", 0, "TEXT", "text that other clients can read while you wait for or hold the lock",
     false},
    {"list", 0, NULL, "only list the clients that hold or wait for the lock", false},
    S_FLAG_PARENTS,
    {0},
};
const dtctl_flag_t dtctl_elect_flags[] = {
    {"value", 0, "TEXT", "the name of this candidate", false},
    {"observe", 0, NULL,
     "print the current leader and each new leader, without becoming a candidate", false},
    {"wait", 'w', "DURATION", "give up if not elected within this time (default: no limit)", false},
    {"lease", 0, "DURATION",
     "end the leadership this long after dtctl stops renewing it (default: 10s)", false},
    S_FLAG_PARENTS,
    {0},
};
const dtctl_flag_t dtctl_session_flags[] = {
    {"ttl", 0, "DURATION",
     "open: the session expires after this long without a keepalive (default: 60s)", false},
    {"id", 0, "NUMBER",
     "open: derive the session id from this number; fail if that session is open", false},
    {"long", 'l', NULL, "ls: show the keys that each session owns", false},
    {"limit", 0, "NUMBER", "ls: show at most this many sessions", false},
    {0},
};
const dtctl_flag_t dtctl_key_flags[] = {
    {"cluster", 0, "FILE",
     "new: the cluster key that the client will trust (a key file or a public key)", false},
    {"name", 0, "TEXT", "new: the name of the key's owner", false},
    {"force", 0, NULL, "new, new-cluster: overwrite an existing file; the key in it is lost",
     false},
    {"switch", 0, NULL, "rotate: make the nodes start using the new key", false},
    {"finish", 0, NULL, "rotate: remove the old key", false},
    {0},
};
const dtctl_flag_t dtctl_access_flags[] = {
    {"role", 0, NULL, "treat NAME as a role, not a principal", false},
    {"open", 0, NULL, "init: let clients without a registered key keep their current access",
     false},
    {"name", 0, "TEXT", "init: the administrator's name (default: admin)", false},
    {"cluster", 0, "FILE|KEY", "init: the cluster key to trust if a new client key file is created",
     false},
    {"force", 0, NULL, "init: replace the client key in FILE with a new one; the old key is lost",
     false},
    {0},
};
const dtctl_flag_t dtctl_topic_flags[] = {
    {"keep", 0, "DURATION", "add, set: delete messages that are older than this", false},
    {"max-bytes", 0, "SIZE", "add, set: limit the size of the topic", false},
    {"max-messages", 0, "NUMBER", "add, set: limit the number of messages", false},
    {"until-consumed", 0, "yes|no", "add, set: delete messages that all consumers have read",
     false},
    {"refuse-when-full", 0, "yes|no", "add, set: at a limit, refuse messages and delete none",
     false},
    {"source", 0, "PATH", "add, set: make the topic a change feed of this key or directory", false},
    {"no-source", 0, NULL, "set: make a change feed an ordinary topic again", false},
    {"partitions", 0, "NUMBER", "add: create this many partitions, at most 256", false},
    {"groups", 0, "IDS", "add: put the partitions into these groups in turn, such as 2,3,4", false},
    {"message-key", 'k', "TEXT", "partition: the key to look up", false},
    {"before", 0, "PLACE", "trim: the first message to keep", false},
    {"yes", 'y', NULL, "rm: do not ask for confirmation", false},
    {0},
};

const dtctl_flag_t dtctl_publish_flags[] = {
    S_FLAG_FILE,
    {"nil", 0, NULL, "publish one message that has no value", false},
    {"message-key", 'k', "TEXT", "the key of each message", false},
    {"header", 'H', "NAME=VALUE", "a header of each message; repeat the flag for more", true},
    {"input", 0, "FORMAT", "format of the lines: text, raw or json", false},
    {"delay", 0, "DURATION", "publish the messages after this time", false},
    {"at", 0, "TIME", "publish the messages at this time, such as 2031-05-01T09:00:00Z", false},
    {"producer", 0, "NAME", "skip what was published under this name, and continue there", false},
    {0},
};

const dtctl_flag_t dtctl_timer_flags[] = {
    {"delay", 0, "DURATION", "set, move: fire after this time", false},
    {"at", 0, "TIME", "set, move: fire at this time, such as 2031-05-01T09:00:00Z", false},
    {"keep-existing", 0, NULL, "set: if the timer exists, leave it as it is", false},
    {"file", 'f', "FILE", "set: read the value from a file", false},
    {"nil", 0, NULL, "set: the message has no value", false},
    {"message-key", 'k', "TEXT", "the message's key, which also selects the partition", false},
    {"input", 0, "FORMAT", "set: the format of the lines, text (default) or raw", false},
    {"header", 'H', "NAME=VALUE", "set: a header of the message; repeat the flag for more", true},
    {0},
};

const dtctl_flag_t dtctl_read_flags[] = {
    {"from", 0, "PLACE", "where to start (default: first)", false},
    {"follow", 'f', NULL, "wait for new messages", false},
    {"consumer", 0, "NAME", "start at this consumer's position, and save the new position", false},
    {"count", 'n', "NUMBER", "stop after this many messages", false},
    {"long", 'l', NULL, "show offset, time, key, headers and value, separated by tabs", false},
    {0},
};

const dtctl_flag_t dtctl_work_flags[] = {
    {"consumer", 0, "NAME", "the name of the queue (required)", false},
    {"parallel", 0, "NUMBER", "run up to this many commands at once (default: 1)", false},
    {"lease", 0, "DURATION", "use this lease instead of the queue's", false},
    {"job-timeout", 0, "DURATION", "stop a command after this time, and fail its job", false},
    {"drain", 0, NULL, "exit when the queue has no unfinished message", false},
    {"count", 'n', "NUMBER", "exit after running the command this many times", false},
    {"json-input", 0, NULL, "pass the whole message, as dtctl read -o json prints it", false},
    {"txn", 0, NULL, "commit the command's output together with the acknowledgement", false},
    {0},
};

const dtctl_flag_t dtctl_queue_flags[] = {
    {"from", 0, "PLACE", "add: where to start (default: first)", false},
    {"lease", 0, "DURATION", "add, set: how long a silent worker keeps a job (default: 30s)",
     false},
    {"max-attempts", 0, "NUMBER", "add, set: attempts of a job; 0: no limit (default: 5)", false},
    {"backoff", 0, "DURATION", "add, set: first retry delay, which doubles (default: 1s)", false},
    {"max-backoff", 0, "DURATION", "add, set: longest retry delay (default: 1h)", false},
    {"max-open", 0, "NUMBER", "add, set: most jobs that are open at once (default: 10000)", false},
    {"order-by-key", 0, "yes|no", "add, set: run the jobs of each key in order (default: no)",
     false},
    {"values", 'v', NULL, "jobs, dead: also print the messages", false},
    {"all", 0, NULL, "redrive, discard: all dead letters", false},
    {"yes", 'y', NULL, "rm, seek, discard: do not ask for confirmation", false},
    {0},
};

const dtctl_flag_t dtctl_token_flags[] = {
    {"ttl", 0, "DURATION", "new: how long the token is valid, such as 12h or 30d", false},
    {"name", 0, "NAME", "new: a name that says what the token is for", false},
    {"cluster", 0, "FILE", "new: a key file of the cluster, if you use the admin socket", false},
    {0},
};

const dtctl_flag_t dtctl_quota_flags[] = {
    {"keys", 0, "NUMBER", "set: maximum number of keys and directories (default: no limit)", false},
    {"bytes", 0, "SIZE",
     "set: maximum total size of names and values, such as 64MiB (default: no limit)", false},
    {"disk", 0, "SIZE", "set: the maximum size of the messages of all topics", false},
    {"warn", 0, "PERCENT",
     "set: mark the quota `near` (nearly full) at this percentage used (default: 80)", false},
    {"near", 0, NULL, "show: list only quotas that are full or nearly full", false},
    {0},
};
const dtctl_flag_t dtctl_watch_flags[] = {
    {"initial", 'i', NULL,
     "print the existing keys first, then a line that marks their end, then changes", false},
    {"from", 0, "INDEX",
     "start after this index, which must still be in the history (default: now)", false},
    {"depth", 0, "WHAT",
     "what to watch: subtree (default), children (direct children) or node (only PATH)", false},
    S_FLAG_PREFIX ("include only children whose names begin with TEXT, and their subtrees"),
    {"only", 0, "CHANGE", "report only this kind of change: put or remove", false},
    {"keys-only", 'k', NULL, "show only names, without values", false},
    {"previous", 0, NULL, "also show the previous value", false},
    {"latest", 0, NULL, "skip a change if a newer change to the same key is already known", false},
    {"restart", 0, NULL, "if changes were missed, start again from the current state", false},
    {"progress", 0, NULL, "while nothing changes, print the current index every second", false},
    {"count", 'n', "NUMBER",
     "exit after this many changes; changes made by one write are all printed", false},
    {"wait", 'w', "DURATION",
     "exit after this time, with code 4 if fewer than --count changes have arrived", false},
    {"together", 0, NULL, "run the command once for all pending changes, not once per change",
     false},
    {"list", 0, NULL, "list the watches on this node and their lag, instead of watching", false},
    {0},
};
const dtctl_flag_t dtctl_unlock_flags[] = {
    {"force", 0, NULL, "confirm that you want to take the lock from its holder", false},
    {"token", 0, "NUMBER", "release the lock only if the holder has this fencing token", false},
    {0},
};
const dtctl_flag_t dtctl_get_flags[] = {
    S_FLAG_LONG,
    {"at", 0, "INDEX", "read the state at this index, which must still be in the history", false},
    S_FLAG_TRACE,
    {0},
};
const dtctl_flag_t dtctl_audit_flags[] = {
    {"file", 'f', "FILE", "an audit file to read (see the node setting audit-file)", false},
    {"since", 0, "WHEN", "start of the period: an age (2h, 3d) or a UTC time (2026-01-31T23:59)",
     false},
    {"until", 0, "WHEN", "end of the period, in the same form as --since", false},
    {"who", 0, "WHO", "show only the actions of this principal (user), given by name or number",
     false},
    {"operation", 0, "NAME", "show only this operation, such as put or remove", false},
    {0},
};
const dtctl_flag_t dtctl_apply_flags[] = {
    {"to", 0, "PATH", "the directory in the store that is to hold the file's content", false},
    {"prune", 0, NULL, "also remove the keys that the file does not have", false},
    {"allow-empty", 0, NULL, "let --prune remove everything if the file is empty", false},
    {"dry-run", 'n', NULL, "only show the changes, and a token for --expect", false},
    {"keys-only", 'k', NULL, "in a dry run, show only names, without values", false},
    {"expect", 0, "TOKEN", "fail if the subtree or the changes differ from that dry run", false},
    {"message", 'm', "TEXT", "the reason for the change, at most 1024 bytes", false},
    {"schema", 0, "FILE", "check the resulting subtree against this JSON Schema", false},
    {"format", 0, "FORMAT", "the format of the file (default: by its name)", false},
    {0},
};
const dtctl_flag_t dtctl_diff_flags[] = {
    {"file", 'f', "FILE", "compare with this file or directory; - is standard input", false},
    {"format", 0, "FORMAT", "the format of the file (default: by its name)", false},
    {"ignore-extra", 0, NULL, "ignore the keys that the file does not have", false},
    {"keys-only", 'k', NULL, "show only names, without values", false},
    {0},
};
const dtctl_flag_t dtctl_revert_flags[] = {
    {"undo", 0, NULL, "take back only the write at INDEX; needs kept versions", false},
    {"skip-lost", 0, NULL, "leave keys as they are if their version is no longer kept", false},
    {"remove-moved", 0, NULL, "with --undo: remove keys that were moved in; do not move them back",
     false},
    {"message", 'm', "TEXT", "the reason for the change, which dtctl log shows", false},
    {"dry-run", 'n', NULL, "only show what would be done", false},
    {0},
};
const dtctl_flag_t dtctl_mkdir_flags[] = {
    S_FLAG_PARENTS,   S_FLAG_PREVIOUS, S_FLAG_TTL, S_FLAG_OWNED,
    S_FLAG_TAKE_OVER, S_FLAG_CONVERT,  {0}};
const dtctl_flag_t dtctl_remove_flags[] = {
    {"recursive", 'r', NULL, "remove a directory and everything in it", false},
    {"yes", 'y', NULL, "do not ask for confirmation", false},
    {"dry-run", 'n', NULL, "only count what would be removed", false},
    S_FLAG_PREFIX ("include only children whose names begin with TEXT"),
    S_FLAG_FROM_NAME,
    S_FLAG_TO_NAME,
    {0},
};
const dtctl_flag_t dtctl_list_flags[] = {
    S_FLAG_RECURSIVE ("list the whole subtree, not only direct children"),
    S_FLAG_LONG,
    {"values", 'v', NULL, "show values, escaped to stay on one line", false},
    {"keys-only", 'k', NULL,
     "show only names; this is the fastest listing, but it does not mark directories", false},
    {"count-only", 'c', NULL, "print only the number of entries", false},
    {"limit", 0, "NUMBER", "show at most this many entries", false},
    S_FLAG_PREFIX ("include only children whose names begin with TEXT"),
    S_FLAG_FROM_NAME,
    S_FLAG_TO_NAME,
    {"reverse", 0, NULL, "list in reverse order", false},
    {"at", 0, "INDEX", "read the state at this index, which must still be in the history", false},
    {0},
};
const dtctl_flag_t dtctl_tree_flags[] = {
    {"depth", 'L', "NUMBER", "show at most this many levels", false},
    {0},
};
const dtctl_flag_t dtctl_mount_flags[] = {
    S_FLAG_PARENTS,
    {"replace", 0, NULL, "if PATH is a directory that is not empty, remove everything in it",
     false},
    {"repair", 0, NULL, "if two groups have a copy of PATH, keep GROUP's and remove the other",
     false},
    {"force", 0, NULL, "with --repair: remove the other copy even if it is still in use", false},
    {0},
};
const dtctl_flag_t dtctl_unmount_flags[] = {
    {"remove", 0, NULL, "remove everything in the subtree", false},
    {"force", 0, NULL, "do not contact the mounted group; use this if the group no longer exists",
     false},
    {0},
};
const dtctl_flag_t dtctl_cas_flags[] = {
    {"value", 0, "VALUE", "condition: the key has this value", false},
    {"version", 0, "NUMBER", "condition: the key has this version", false},
    {"index", 0, "NUMBER", "condition: the key was last changed at this index", false},
    {"absent", 0, NULL, "condition: the key does not exist", false},
    {"remove", 0, NULL, "remove the key instead of setting it", false},
    S_FLAG_FILE,
    S_FLAG_PARENTS,
    S_FLAG_PREVIOUS,
    {0},
};
const dtctl_flag_t dtctl_batch_flags[] = {
    {"atomic", 0, NULL,
     "apply all lines or none; the file must have only put lines or only rm lines", false},
    S_FLAG_TABS,
    S_FLAG_PARENTS,
    {0},
};
const dtctl_flag_t dtctl_transaction_flags[] = {
    {"file", 'f', "FILE", "read the transaction from a file", false},
    {"dry-run", 'n', NULL, "only parse the transaction and print how it was understood", false},
    S_FLAG_TABS,
    {0},
};
const dtctl_flag_t dtctl_import_flags[] = {
    {"to", 0, "PATH", "the directory in the store to import into", false},
    {"links", 0, "HOW", "what to do with symbolic links: keep, follow or skip (default: keep)",
     false},
    {"max-file-size", 0, "SIZE",
     "skip files larger than this, such as 64KiB (default: the value size limit)", false},
    {"acked-log", 0, "FILE", "append the name of each key to FILE once its write is acknowledged",
     false},
    S_FLAG_SKIP_OK,
    {0},
};
const dtctl_flag_t dtctl_import_etcd_flags[] = {
    {"to", 0, "ENDPOINT", "the destination (default: http://127.0.0.1:2379)", false},
    {"replace", 0, NULL,
     "allow a non-empty destination, and remove any keys there that the source lacks", false},
    {"once", 0, NULL, "exit as soon as the destination has caught up with the source", false},
    {"ca", 0, "FILE", "trust only these CA certificates (default: the system's)", false},
    {"cert", 0, "FILE", "client certificate, for servers that require one", false},
    {"cert-key", 0, "FILE",
     "private key of the client certificate (default: read from the --cert file)", false},
    {"from-ca", 0, "FILE", "like --ca, for the source only", false},
    {"from-cert", 0, "FILE", "like --cert, for the source only", false},
    {"from-cert-key", 0, "FILE", "private key of --from-cert", false},
    {"to-ca", 0, "FILE", "like --ca, for the destination only", false},
    {"to-cert", 0, "FILE", "like --cert, for the destination only", false},
    {"to-cert-key", 0, "FILE", "private key of --to-cert", false},
    {0},
};
const dtctl_flag_t dtctl_export_flags[] = {
    {"format", 0, "FORMAT", "print one document in this format; see dtctl apply --help", false},
    {"no-types", 0, NULL, "with --format: write all values as text, and lists as maps", false},
    {"links", 0, "HOW", "what to do with symbolic links: keep or skip (default: keep)", false},
    S_FLAG_SKIP_OK,
    {0},
};
const dtctl_flag_t dtctl_debug_flags[] = {
    {"node", 0, "NODE", "also contact this node: 4=tcp://HOST:9331,tcp://HOST:9332", true},
    {0},
};
const dtctl_flag_t dtctl_node_flags[] = {
    {"empty", 0, NULL, "add: admit the node, but move no replicas to it", false},
    {"replicas", 0, "NUMBER", "add: also make it a voter of each group with fewer voters than this",
     false},
    {"shrink", 0, NULL, "drain, remove: drop the replicas that no other node can take", false},
    {"dry-run", 'n', NULL, "only show the steps, and the failures tolerated before and after",
     false},
    {"no-wait", 0, NULL, "start the plan, print its id and exit", false},
    {"wait", 'w', "DURATION", "stop waiting after this time, with exit code 7 (default: no limit)",
     false},
    {"all", 0, NULL,
     "settings, set: every node of the cluster, or of --group; ls: include removed nodes", false},
    {"keep", 0, NULL, "set: keep the new value when the node restarts", false},
    {"node", 0, "NODE", "with --all, also contact this node: 4=tcp://HOST:9331,tcp://HOST:9332",
     true},
    {0},
};
const dtctl_flag_t dtctl_slow_flags[] = {
    {"count", 'c', "NUMBER", "show at most this many requests (default: 20)", false},
    {"node", 0, "NODE", "also contact this node: 4=tcp://HOST:9331,tcp://HOST:9332", true},
    {0},
};
const dtctl_flag_t dtctl_ping_flags[] = {
    {"count", 'c', "NUMBER", "send this many pings, one per second (default: 1)", false},
    {0},
};

const dtctl_flag_t dtctl_complete_flags[] = {
    {"raw", 0, NULL, "also print names that contain spaces or quotes; the shell must escape them",
     false},
    {"line", 0, "LINE",
     "print completions for LINE, the text of a bash command line up to the cursor", false},
    {"breaks", 0, "CHARACTERS",
     "with --line: the characters at which bash splits words (COMP_WORDBREAKS)", false},
    {0},
};
