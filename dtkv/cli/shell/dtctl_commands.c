// dtctl_commands - the list of commands, and the flags that all of them take.

#include <string.h>

#include "dtkv/cli/dtctl.h"

// In the order of the help. The commands of one heading must be adjacent.
// clang-format off
#define COMMANDS(X) \
    X (get) X (put) X (ls) X (rm) X (tree) X (mkdir) X (mv) X (incr) X (ttl) X (secret) X (path) \
    X (cas) X (txn) X (batch) \
    X (watch) X (diff) X (versions) X (log) X (revert) X (forget) X (raise_index) \
    X (render) X (exec) \
    X (topic) X (publish) X (timer) X (producer) X (read) X (position) X (work) X (queue) \
    X (lock) X (unlock) X (elect) X (session) \
    X (backup) X (snapshot) X (apply) X (import) X (export) X (import_etcd) \
    X (cluster) X (status) X (info) X (ping) X (slow) X (usage) X (debug) \
    X (node) X (balance) X (plan) X (catalog) X (members) X (member) X (config) X (transfer_leader) \
    X (level) X (prepare) \
    X (group) X (mount) X (unmount) X (mounts) X (move_subtree) X (untrack) X (transactions) \
    X (key) X (access) X (team) X (audit) X (quota) X (limit) X (token) \
    X (help) X (version) X (shell) X (completion) X (complete)
// clang-format on

#define DECLARE(name) extern const dtctl_command_t dtctl_command_##name;
#define ADDRESS(name) &dtctl_command_##name,

COMMANDS (DECLARE)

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
     "write only if the lock LOCK is still held with the fencing token TOKEN; or `none`", true},
    {"session", 0, "ID", "send writes in session ID; needed to create or change keys that it owns",
     false},
    {"no-color", 0, NULL, "do not use colours on a terminal", false},
    {"help", 'h', NULL, "show help", false},
    {0},
};

const dtctl_command_t *dtctl_commands (void)
{
    static const dtctl_command_t *const defined[] = {COMMANDS (ADDRESS)};
    static dtctl_command_t all[DTCTL_COMMANDS_MAX + 1];
    _Static_assert (sizeof defined / sizeof *defined <= DTCTL_COMMANDS_MAX, "too many commands");
    for (size_t i = all[0].name ? DTCTL_COMMANDS_MAX : 0; i < sizeof defined / sizeof *defined; i++) {
        all[i] = *defined[i];
    }
    return all;
}

const dtctl_command_t *dtctl_command_find (const char *name)
{
    const dtctl_command_t *command = dtctl_commands ();
    while (command->name && strcmp (command->name, name) != 0) {
        command++;
    }
    return command->name ? command : NULL;
}
