#include "dtkv/cli/shell/dtctl_flags.h"

#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/dtctl.h"

const dtctl_flag_t dtctl_global_flags[] = {
    {"endpoint", 'e', "ADDRESS", "node to ask: HOST:PORT, HOST or tcp://HOST:PORT (127.0.0.1:9332)",
     true},
    {"key", 0, "FILE",
     "key for nodes that encrypt, or none (~/.config/dongting/key where a node wants one)", false},
    {"group", 'g', "NUMBER", "raft group (the node's first)", false},
    {"timeout", 't', "DURATION", "how long to wait: 500ms, 5s, 2m (5s)", false},
    {"output", 'o', "FORMAT", "simple, table or json (simple)", false},
    {"hex", 0, NULL, "show names and values as hexadecimal digits", false},
    {"consistency", 0, "MODE", "of reads: linearizable, readindex or stale (linearizable)", false},
    {"max-age", 0, "DURATION", "stale reads, of a state that old at most", false},
    {"min-index", 0, "INDEX", "a read waits until this index is applied", false},
    {"guard", 0, "LOCK=TOKEN", "writes happen only while this grant of a lock lasts", true},
    {"session", 0, "ID", "writes are on behalf of this session, which may own what they touch",
     false},
    {"no-color", 0, NULL, "no colours on a terminal", false},
    {"help", 'h', NULL, "show help", false},
    {0},
};

#define S_FLAG_PARENTS                                                                             \
    {                                                                                              \
        "parents", 'p', NULL, "create missing directories above", false                            \
    }
#define S_FLAG_PREVIOUS                                                                            \
    {                                                                                              \
        "previous", 0, NULL, "show the value that was there before", false                         \
    }
#define S_FLAG_TRACE                                                                               \
    {                                                                                              \
        "trace", 0, NULL, "show where the time went: queue, disk, quorum, apply", false            \
    }
#define S_FLAG_TABS                                                                                \
    {                                                                                              \
        "tabs", 0, NULL, "the lines are rows of a table with tabs", false                          \
    }
#define S_FLAG_FILE                                                                                \
    {                                                                                              \
        "file", 'f', "FILE", "take the value from a file", false                                   \
    }
#define S_FLAG_RECURSIVE(text)                                                                     \
    {                                                                                              \
        "recursive", 'R', NULL, text, false                                                        \
    }
#define S_FLAG_LONG                                                                                \
    {                                                                                              \
        "long", 'l', NULL, "show meta data: size, version, index, time", false                     \
    }
#define S_FLAG_SKIP_OK                                                                             \
    {                                                                                              \
        "skip-ok", 0, NULL, "skipped files are no failure (exit code 0)", false                    \
    }

#define S_FLAG_TTL                                                                                 \
    {                                                                                              \
        "ttl", 0, "DURATION", "it goes by itself after that time: 500ms, 30s, 5m", false           \
    }

#define S_FLAG_OWNED                                                                               \
    {                                                                                              \
        "owned", 0, NULL, "it goes with the session that --session names", false                   \
    }
#define S_FLAG_CONVERT                                                                             \
    {                                                                                              \
        "convert", 0, NULL, "make a permanent one temporary (--ttl, --owned), or the reverse",     \
            false                                                                                  \
    }
#define S_FLAG_PREFIX(text)                                                                        \
    {                                                                                              \
        "prefix", 0, "TEXT", text, false                                                           \
    }
#define S_FLAG_FROM_NAME                                                                           \
    {                                                                                              \
        "from", 0, "NAME", "only children from this name on", false                                \
    }
#define S_FLAG_TO_NAME                                                                             \
    {                                                                                              \
        "to", 0, "NAME", "only children before this name", false                                   \
    }

const dtctl_flag_t dtctl_put_flags[] = {
    S_FLAG_FILE,
    S_FLAG_PARENTS,
    S_FLAG_PREVIOUS,
    S_FLAG_TTL,
    S_FLAG_OWNED,
    S_FLAG_CONVERT,
    {"keep-ttl", 0, NULL, "of a temporary key replace the value only", false},
    {"attach", 0, "ID", "it goes with that session, but is everybody's to change", false},
    {"sequential", 's', NULL, "append a rising number of 20 digits to the key", false},
    S_FLAG_TRACE,
    {0},
};
const dtctl_flag_t dtctl_parents_flags[] = {S_FLAG_PARENTS, {0}};
const dtctl_flag_t dtctl_member_flags[] = {
    {"peer", 0, "ENDPOINT", "of a new node, for other nodes: tcp://HOST:9331", false},
    {"service", 0, "ENDPOINT", "of a new node, for clients: tcp://HOST:9332", false},
    {"observer", 0, NULL, "add: it stays an observer, without a vote", false},
    {"force", 0, NULL, "even if it has not caught up, or no quorum would be alive", false},
    {"prepare", 0, NULL, "only begin: config commit goes on, config abort goes back", false},
    {"dry-run", 'n', NULL, "only show the configurations before and after", false},
    {0},
};
const dtctl_flag_t dtctl_snapshot_flags[] = {
    {"all", 0, NULL, "save: every group of the node", false},
    {"to", 0, "PATH", "restore: to another place", false},
    {"dry-run", 'n', NULL, "restore: only show what would change", false},
    {"keep-new", 0, NULL, "restore: what is not in the backup stays", false},
    {"yes", 'y', NULL, "restore: do not ask", false},
    {0},
};
const dtctl_flag_t dtctl_group_flags[] = {
    {"voters", 0, "IDS", "add: its voters, like 1,2,3 (those of the group of --group)", false},
    {"observers", 0, "IDS", "add: its observers", false},
    {"waiting", 0, "IDS", "add: nodes that get it and wait for `member add`", false},
    {"node", 0, "NODE", "where another node is: 4=tcp://HOST:9331,tcp://HOST:9332", true},
    {"snapshot", 0, NULL, "rm: make it read-only and have each node take a snapshot before", false},
    {"on", 0, "IDS",
     "restart: on these nodes (where it has failed); rm: only what is left over there", false},
    {"dry-run", 'n', NULL, "only show what would be done on which node", false},
    {0},
};
const dtctl_flag_t dtctl_config_flags[] = {
    {"dry-run", 'n', NULL, "only show the members before and after", false},
    {0},
};
const dtctl_flag_t dtctl_lock_flags[] = {
    {"shared", 0, NULL, "together with others that ask for it so", false},
    {"semaphore", 0, "NUMBER", "so many may hold it; all must name the same", false},
    {"wait", 'w', "DURATION", "wait at most so long in the queue; 0ms: do not (for ever)", false},
    {"lease", 0, "DURATION", "others may have it that long after this program is gone (10s)",
     false},
    {"value", 0, "TEXT", "readable by others, while waiting and holding", false},
    {"list", 0, NULL, "only show who holds the lock and who waits", false},
    S_FLAG_PARENTS,
    {0},
};
const dtctl_flag_t dtctl_elect_flags[] = {
    {"value", 0, "TEXT", "who this candidate is", false},
    {"observe", 0, NULL, "print who leads, now and whenever it is another one", false},
    {"wait", 'w', "DURATION", "give up if it does not lead by then (never)", false},
    {"lease", 0, "DURATION", "others may lead that long after this program is gone (10s)", false},
    S_FLAG_PARENTS,
    {0},
};
const dtctl_flag_t dtctl_session_flags[] = {
    {"ttl", 0, "DURATION", "open: it ends when it was not kept alive for so long (60s)", false},
    {"id", 0, "NUMBER", "open: with an id made of it, which no other session may have", false},
    {"long", 'l', NULL, "ls: show the keys that each session owns", false},
    {"limit", 0, "NUMBER", "ls: at most so many sessions", false},
    {0},
};
const dtctl_flag_t dtctl_key_flags[] = {
    {"cluster", 0, "FILE", "new: the cluster's file, or its public key", false},
    {"name", 0, "TEXT", "new: whose key it is", false},
    {"force", 0, NULL, "new, new-cluster: replace a file that is there; its key is lost", false},
    {"switch", 0, NULL, "rotate: have nodes present the new key", false},
    {"finish", 0, NULL, "rotate: remove the old key", false},
    {0},
};
const dtctl_flag_t dtctl_access_flags[] = {
    {"role", 0, NULL, "NAME is a role, which principals are given", false},
    {"open", 0, NULL, "init: whoever is no principal goes on as before", false},
    {"name", 0, "TEXT", "init: of the administrator (admin)", false},
    {"cluster", 0, "FILE|KEY", "init: the cluster's key, for a new key file", false},
    {"force", 0, NULL, "init: a new key in the place of that in the file, which is lost", false},
    {0},
};
const dtctl_flag_t dtctl_quota_flags[] = {
    {"keys", 0, "NUMBER", "set: so many keys and directories at most (any number)", false},
    {"bytes", 0, "SIZE", "set: so much of names and values at most, as 64MiB (any)", false},
    {"warn", 0, "PERCENT", "set: from which part on it is near (80)", false},
    {"near", 0, NULL, "show: only what is near, or full", false},
    {0},
};
const dtctl_flag_t dtctl_watch_flags[] = {
    {"initial", 'i', NULL, "what is there first, its end marked, then the changes", false},
    {"from", 0, "INDEX", "changes after this index, as far as the nodes remember (from now on)",
     false},
    {"depth", 0, "WHAT", "subtree, children or node (subtree)", false},
    S_FLAG_PREFIX ("only children whose names begin with it, with what is below them"),
    {"only", 0, "CHANGE", "put or remove", false},
    {"keys-only", 'k', NULL, "names only, without values", false},
    {"previous", 0, NULL, "show the value that was there before", false},
    {"latest", 0, NULL, "leave out a change if a newer one of the same key is known", false},
    {"restart", 0, NULL, "begin anew with what is there when changes were missed", false},
    {"progress", 0, NULL, "say every second up to which index nothing happened", false},
    {"count", 'n', "NUMBER", "end after so many changes, the last one's entry whole", false},
    {"wait", 'w', "DURATION", "end after that time; exit code 4 if --count was not reached", false},
    {"together", 0, NULL, "run the command once for all that has piled up", false},
    {"list", 0, NULL, "only show who watches at this node, and how far behind they are", false},
    {0},
};
const dtctl_flag_t dtctl_unlock_flags[] = {
    {"force", 0, NULL, "end the grant of whoever holds it", false},
    {"token", 0, "NUMBER", "only if it is this grant", false},
    {0},
};
const dtctl_flag_t dtctl_get_flags[] = {
    S_FLAG_LONG,
    {"at", 0, "INDEX", "as it was at this index, as far as the node's history reaches", false},
    S_FLAG_TRACE,
    {0},
};
const dtctl_flag_t dtctl_audit_flags[] = {
    {"file", 'f', "FILE", "an audit file of a node (its setting audit-file)", false},
    {"since", 0, "WHEN", "from then on: 2h, 3d, or a moment in UTC, 2026-01-31T23:59", false},
    {"until", 0, "WHEN", "up to then", false},
    {"who", 0, "WHO", "what this principal did: a name or a number", false},
    {"operation", 0, "NAME", "only this: put, remove, ...", false},
    {0},
};
const dtctl_flag_t dtctl_diff_flags[] = {
    {"keys-only", 'k', NULL, "names only, without values", false},
    {0},
};
const dtctl_flag_t dtctl_revert_flags[] = {
    {"dry-run", 'n', NULL, "only show what would be done", false},
    {0},
};
const dtctl_flag_t dtctl_mkdir_flags[] = {S_FLAG_PARENTS, S_FLAG_PREVIOUS, S_FLAG_TTL,
                                          S_FLAG_OWNED,   S_FLAG_CONVERT,  {0}};
const dtctl_flag_t dtctl_remove_flags[] = {
    {"recursive", 'r', NULL, "remove a directory with all that is below it", false},
    {"yes", 'y', NULL, "do not ask", false},
    {"dry-run", 'n', NULL, "only count what would be removed", false},
    S_FLAG_PREFIX ("only children whose names begin with it"),
    S_FLAG_FROM_NAME,
    S_FLAG_TO_NAME,
    {0},
};
const dtctl_flag_t dtctl_list_flags[] = {
    S_FLAG_RECURSIVE ("everything below, not only direct children"),
    S_FLAG_LONG,
    {"values", 'v', NULL, "show values, escaped to stay on one line", false},
    {"keys-only", 'k', NULL, "names only: least work for the node, no mark for directories", false},
    {"count-only", 'c', NULL, "only how many there are", false},
    {"limit", 0, "NUMBER", "at most so many", false},
    S_FLAG_PREFIX ("only children whose names begin with it"),
    S_FLAG_FROM_NAME,
    S_FLAG_TO_NAME,
    {"reverse", 0, NULL, "the last one first", false},
    {"at", 0, "INDEX", "as it was at this index, as far as the node's history reaches", false},
    {0},
};
const dtctl_flag_t dtctl_tree_flags[] = {
    {"depth", 'L', "NUMBER", "at most so many levels", false},
    {0},
};
const dtctl_flag_t dtctl_mount_flags[] = {
    S_FLAG_PARENTS,
    {"replace", 0, NULL, "a directory that is not empty goes, with all below it", false},
    {0},
};
const dtctl_flag_t dtctl_unmount_flags[] = {
    {"remove", 0, NULL, "remove what is in it", false},
    {"force", 0, NULL, "do not ask its group, which is gone", false},
    {0},
};
const dtctl_flag_t dtctl_cas_flags[] = {
    {"value", 0, "VALUE", "if the value is this", false},
    {"version", 0, "NUMBER", "if the version is this", false},
    {"index", 0, "NUMBER", "if it was changed last at this index", false},
    {"absent", 0, NULL, "if there is no such key", false},
    {"remove", 0, NULL, "remove the key instead of setting it", false},
    S_FLAG_FILE,
    S_FLAG_PARENTS,
    S_FLAG_PREVIOUS,
    {0},
};
const dtctl_flag_t dtctl_batch_flags[] = {
    {"atomic", 0, NULL, "all or nothing; puts only or removals only", false},
    S_FLAG_TABS,
    S_FLAG_PARENTS,
    {0},
};
const dtctl_flag_t dtctl_transaction_flags[] = {
    {"file", 'f', "FILE", "read the transaction from a file", false},
    {"dry-run", 'n', NULL, "only read it, and print it as it was understood", false},
    S_FLAG_TABS,
    {0},
};
const dtctl_flag_t dtctl_import_flags[] = {
    {"to", 0, "PATH", "directory of the tree to import into", false},
    {"links", 0, "HOW", "symbolic links: keep, follow or skip (keep)", false},
    {"max-file-size", 0, "SIZE", "skip larger files, e.g. 64KiB (the node's limit)", false},
    {"acked-log", 0, "FILE", "append each acknowledged key to a file", false},
    S_FLAG_SKIP_OK,
    {0},
};
const dtctl_flag_t dtctl_import_etcd_flags[] = {
    {"to", 0, "ENDPOINT", "where it goes (http://127.0.0.1:2379)", false},
    {"replace", 0, NULL, "there may be keys already: what FROM has not is removed", false},
    {"once", 0, NULL, "end when both are equal", false},
    {"ca", 0, "FILE", "certificates that vouch for the servers (the system's)", false},
    {"cert", 0, "FILE", "own certificate, for servers that want one", false},
    {"cert-key", 0, "FILE", "its private key (in the same file)", false},
    {0},
};
const dtctl_flag_t dtctl_export_flags[] = {
    {"links", 0, "HOW", "symbolic links: keep or skip (keep)", false},
    S_FLAG_SKIP_OK,
    {0},
};
const dtctl_flag_t dtctl_debug_flags[] = {
    {"node", 0, "NODE", "ask another node, too: 4=tcp://HOST:9331,tcp://HOST:9332", true},
    {0},
};
const dtctl_flag_t dtctl_node_flags[] = {
    {"all", 0, NULL, "every node of the group, not only the one that --endpoint names", false},
    {"keep", 0, NULL, "set: over restarts, too", false},
    {"node", 0, "NODE", "with --all another node, too: 4=tcp://HOST:9331,tcp://HOST:9332", true},
    {0},
};
const dtctl_flag_t dtctl_slow_flags[] = {
    {"count", 'c', "NUMBER", "so many at most (20)", false},
    {"node", 0, "NODE", "ask another node, too: 4=tcp://HOST:9331,tcp://HOST:9332", true},
    {0},
};
const dtctl_flag_t dtctl_ping_flags[] = {
    {"count", 'c', "NUMBER", "so many times, one each second (1)", false},
    {0},
};

const dtctl_flag_t dtctl_complete_flags[] = {
    {"raw", 0, NULL, "names with blanks and quotes, too: the shell writes them as it must", false},
    {"line", 0, "LINE", "what bash has up to the cursor; prints what it is to put there", false},
    {"breaks", 0, "CHARACTERS", "with --line: where bash ends words, COMP_WORDBREAKS", false},
    {0},
};
