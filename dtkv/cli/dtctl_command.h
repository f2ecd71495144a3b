// dtctl_command - what the definitions of the commands share: headings and common flags.
//
// A command is defined at the end of the file that has its code, as dtctl_command_NAME, with its flags
// and its help. shell/dtctl_commands.c lists the names in the order of the help.

#ifndef DTCTL_COMMAND_H
#define DTCTL_COMMAND_H

#include "dtkv/cli/dtctl.h"

// The first member of each row in a table of subcommands. The table ends at a row without a name.
typedef struct {
    const char *name;
    const char *flags; // The names of the command's flags that it takes. NULL: all.
} dtctl_action_t;

// The row that the first argument names. NULL after complaining, with `advice` if there is none, or
// with `refusal` ("does not take") if the row lacks a flag that was given.
const void *dtctl_take_action (dtctl_t *self, const void *rows, size_t row_bytes,
                               const char *advice, const char *refusal);

#define DTCTL_SECTION_KEYS         "Read and write keys"
#define DTCTL_SECTION_TRANSACTIONS "Transactions and batches"
#define DTCTL_SECTION_HISTORY      "Watches and history"
#define DTCTL_SECTION_PROGRAMS     "Configuration for programs"
#define DTCTL_SECTION_TOPICS       "Topics and messages"
#define DTCTL_SECTION_LOCKS        "Locks and sessions"
#define DTCTL_SECTION_BACKUP       "Backup and migration"
#define DTCTL_SECTION_MONITORING   "Monitoring and troubleshooting"
#define DTCTL_SECTION_CLUSTER      "Cluster administration"
#define DTCTL_SECTION_GROUPS       "Raft groups and sharding"
#define DTCTL_SECTION_SECURITY     "Security and quotas"
#define DTCTL_SECTION_SELF         "Help and shell"

// clang-format off
#define DTCTL_FLAGS_FEED \
    {"optional", 0, "PATH", "this layer need not exist", true}, \
    {"settle", 0, "DURATION", "act on changes when none has come for this time (default: 250ms)", false}, \
    {"settle-max", 0, "DURATION", "wait at most so long for that (default: 20 times --settle)", false}, \
    {"stagger", 0, "DURATION", "then wait a random time up to this, so that machines do not act together", false}, \
    {"cache", 0, "DIR", "where to cache the last state, or `none` (default: ~/.cache/dongting)", false}, \
    {"cache-secrets", 0, NULL, "let the cache hold secret values, unencrypted, if the result needs any", false}
#define DTCTL_FLAG_PARENTS {"parents", 'p', NULL, "create missing parent directories", false}
#define DTCTL_FLAG_PARENTS_ALWAYS(who) {"parents", 'p', NULL, who "create missing parent directories, which is the default", false}
#define DTCTL_FLAG_TRACE {"trace", 0, NULL, "show where the time went, from connecting to the reply", false}
#define DTCTL_FLAG_TABS {"tabs", 0, NULL, "read the input as a tab-separated table", false}
#define DTCTL_FLAG_FILE {"file", 'f', "FILE", "read the value from a file", false}
#define DTCTL_FLAG_SKIP_OK {"skip-ok", 0, NULL, "exit with code 0 even if files were skipped", false}
#define DTCTL_FLAG_PREFIX(text) {"prefix", 0, "TEXT", text, false}
#define DTCTL_FLAG_FROM_NAME {"from", 0, "NAME", "include only children whose names sort at or after this name", false}
#define DTCTL_FLAG_TO_NAME {"to", 0, "NAME", "include only children whose names sort before this name", false}
// clang-format on

#endif // DTCTL_COMMAND_H
