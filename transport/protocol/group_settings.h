// group_settings - what one group does otherwise than its nodes are set: the one table of settings.
//
// They are a part of the group's configuration, so all its nodes agree on them (raft_config.h), and
// the client protocol carries them by name (protocol_settings.h). Who reads one asks for its value;
// nobody between passes single settings on. README.md says how to add one. Pure.

#ifndef GROUP_SETTINGS_H
#define GROUP_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_level.h"

#define GROUP_SETTINGS_KIB UINT64_C (1024)
#define GROUP_SETTINGS_TIB (UINT64_C (1) << 40)

// Id, name as dtd has it too, kind, least, most, preset (where neither the group nor the node says
// anything), who reads it, level of members that know it (base/dt_level.h), what it may be, for
// people. The order is that of the numbers in logs and snapshots: add at the end, remove none.
#define GROUP_SETTINGS_TABLE(X)                                                                    \
    X (SLEEP_AFTER, "sleep-after", DURATION, 0, 86400000, 0, RAFT, DT_LEVEL_FIRST,                 \
       "a time from 0s (the group never sleeps) to 24h")                                           \
    X (READ_LEASE, "read-lease", LEASE, 0, 2, 1, RAFT, DT_LEVEL_FIRST,                             \
       "leader, yes, or no: linearizable reads may use a lease on the leader only (leader), on "   \
       "any replica (yes), or never (no)")                                                         \
    X (SNAPSHOT_AFTER, "snapshot-after", SIZE, 64 * GROUP_SETTINGS_KIB, GROUP_SETTINGS_TIB, 0,     \
       RAFT, DT_LEVEL_FIRST, "a log size from 64KiB to 1TiB")                                      \
    X (HISTORY_BYTES_MAX, "history-bytes-max", SIZE, 64 * GROUP_SETTINGS_KIB, GROUP_SETTINGS_TIB,  \
       0, MACHINE, DT_LEVEL_FIRST, "a memory size from 64KiB to 1TiB")                             \
    X (READ_ONLY, "read-only", SWITCH, 0, 1, 0, RAFT, DT_LEVEL_FIRST, "yes or no")                 \
    X (MACHINE, "machine", NAME, '!', GROUP_SETTING_NAME_LAST, 0, BIRTH, DT_LEVEL_FIRST,           \
       "the name of a state machine, of at most 8 characters")                                     \
    X (KEY_BYTES_MAX, "key-bytes-max", SIZE, 256, 32 * GROUP_SETTINGS_KIB, 8 * GROUP_SETTINGS_KIB, \
       MACHINE, DT_LEVEL_LIMITS, "a size from 256B to 32KiB")                                      \
    X (VALUE_BYTES_MAX, "value-bytes-max", SIZE, GROUP_SETTINGS_KIB, 4096 * GROUP_SETTINGS_KIB,    \
       1024 * GROUP_SETTINGS_KIB, MACHINE, DT_LEVEL_LIMITS, "a size from 1KiB to 4MiB")            \
    X (DEPTH_MAX, "depth-max", NUMBER, 8, 1024, 128, MACHINE, DT_LEVEL_LIMITS,                     \
       "a number of path components from 8 to 1024")                                               \
    X (BATCH_ITEMS_MAX, "batch-items-max", NUMBER, 100, 100000, 10000, MACHINE, DT_LEVEL_LIMITS,   \
       "a number from 100 to 100000")                                                              \
    X (TRANSACTION_WORK_MAX, "transaction-work-max", DURATION, 0, 60000, 0, MACHINE,               \
       DT_LEVEL_TRANSACTION_WORK, "a time in whole milliseconds from 1ms to 1m, or 0s (no limit)") \
    X (SESSIONS_MAX, "sessions-max", NUMBER, 1, 1000000, 100000, MACHINE, DT_LEVEL_SAFE_DEFAULTS,  \
       "a number from 1 to 1000000")

typedef enum {
#define GROUP_SETTING_ID(id, ...) GROUP_SETTING_##id,
    GROUP_SETTINGS_TABLE (GROUP_SETTING_ID)
#undef GROUP_SETTING_ID
        GROUP_SETTINGS // how many there are
} group_setting_t;

// Who may answer linearizable reads without asking. To older versions YES is what LEADER is, and
// whatever is not NO is YES.
enum { GROUP_READ_LEASE_NO, GROUP_READ_LEASE_YES, GROUP_READ_LEASE_LEADER };

typedef enum {
    GROUP_SETTING_DURATION, // ms
    GROUP_SETTING_SWITCH,   // 0: no, 1: yes
    GROUP_SETTING_LEASE,    // GROUP_READ_LEASE_...
    GROUP_SETTING_SIZE,     // bytes
    GROUP_SETTING_NUMBER,   // of whatever its name says
    GROUP_SETTING_NAME,     // 1 to 8 characters from ! to ~, the first in the lowest byte
} group_setting_kind_t;

typedef enum {
    GROUP_SETTING_FOR_RAFT,
    GROUP_SETTING_FOR_MACHINE, // the state machine is told of it; raft does not know what it means
    GROUP_SETTING_FOR_BIRTH,   // of a new group only, and never changed
} group_setting_reader_t;

#define GROUP_SETTING_NAME_LAST UINT64_C (0x7e7e7e7e7e7e7e7e) // ~~~~~~~~

typedef struct {
    const char *name;
    group_setting_kind_t kind;
    uint64_t low, high, preset;
    group_setting_reader_t reader;
    uint32_t level;
    const char *rule; // "NAME is ...": what it may be, for people
} group_setting_row_t;

extern const group_setting_row_t group_settings_table[GROUP_SETTINGS];

// Values by number.
typedef struct {
    uint32_t given;                  // 1 << group_setting_t: those that are set
    uint32_t taken;                  // only in a change: those that are taken back
    uint64_t values[GROUP_SETTINGS]; // 0 where none is given
} group_settings_t;

// Settings of which one is given.
group_settings_t group_settings_one (group_setting_t setting, uint64_t value);

void group_settings_give (group_settings_t *self, group_setting_t setting, uint64_t value);
void group_settings_take (group_settings_t *self, group_setting_t setting);
bool group_settings_has (const group_settings_t *self, group_setting_t setting);

// Do what a change says; what it does not name stays.
void group_settings_change (group_settings_t *self, const group_settings_t *change);

// What is in force at a node: every setting with its value, by the group, else by the node's
// presets, else by the table. Given are those of the group.
group_settings_t group_settings_in_force (const group_settings_t *self,
                                          const group_settings_t *presets);

// Those for one reader; the others are as if there were none.
group_settings_t group_settings_for (const group_settings_t *self, group_setting_reader_t reader);

// The level that who reads these settings has to know.
uint32_t group_settings_level (const group_settings_t *self);

// Nothing is given that does not exist, and nothing has a value that is not given. Limits are for
// who gives them: they may change.
bool group_settings_are_valid (const group_settings_t *self);

bool group_settings_equal (const group_settings_t *self, const group_settings_t *other);

#endif // GROUP_SETTINGS_H
