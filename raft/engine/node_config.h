// node_config - the settings of a node: read by the table in node_settings.h.
//
// Settings come as texts, from wherever (dtd_config.h: flags, environment, file; dt_server.h: the
// application), and are read all at once. Sizes take KiB, MiB, GiB; durations ms, s, m.

#ifndef NODE_CONFIG_H
#define NODE_CONFIG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_env.h"
#include "raft/engine/dt_server.h"
#include "raft/engine/node_settings.h"
#include "raft/core/raft_config.h"
#include "raft/group/raft_leadership.h"

enum { NODE_GROUPS_MAX = 16384, NODE_IO_THREADS_MAX = 32, NODE_ZONE_BYTES_MAX = 63 };

typedef enum {
    NODE_PLACEMENT_AUTO,    // by processors and groups (node_threads.h)
    NODE_PLACEMENT_COMPACT, // all actors on one host
    NODE_PLACEMENT_SPREAD,  // each subsystem on a host of its own
    NODE_PLACEMENT_LANES,   // groups on so many hosts
} node_placement_t;

typedef enum {
    NODE_DISK_AUTO,     // io_uring where the kernel lets us, else helper threads
    NODE_DISK_IO_URING, // the same, for those who want to say so
    NODE_DISK_THREAD,   // helper threads
} node_disk_t;

// Whether others may use the node without being identified.
typedef enum {
    NODE_INSECURE_NO,
    NODE_INSECURE_YES,
    NODE_INSECURE_WARN, // Acts as NO. Files that `dtd --print-config` has written up to 0.6.0 have it.
} node_insecure_t;

// Who may connect without encryption although there is a cluster key. Each allows more than the last.
typedef enum { NODE_PLAIN_NONE, NODE_PLAIN_CLIENTS, NODE_PLAIN_ALL } node_plain_t;

typedef struct {
#define NODE_CONFIG_FIELD(type, field, ...) type field;
    NODE_SETTINGS (NODE_CONFIG_FIELD)
#undef NODE_CONFIG_FIELD
    raft_config_t *members; // owned; what a new group begins with; no voters: join
    group_settings_t presets;            // of groups that say nothing else; by the same names
    uint32_t groups[NODE_GROUPS_MAX];    // ids, the first is the default group of requests
    size_t groups_count;                 // 0: it waits for some to be added
    const dt_server_machine_t *machines; // borrowed; an application's, for some groups
    size_t machines_count;
    raft_leadership_t leadership; // How an application learns which groups the node leads.
    const struct raft_node_settings *steered; // borrowed; how operators ask for settings and change
                                              // some (raft_node.h); NULL: they have no say
    uint32_t lanes;      // of NODE_PLACEMENT_LANES
    // A restore takes only `groups` from a directory, not all groups that are in it.
    bool restores_named_only;
    const char *restore_key_file; // Borrowed. It opens an encrypted backup, and may be NULL.
    const char *restore_base;     // Borrowed. The backup that a moment was made from; or NULL.
    uint64_t restore_until_ms;    // The moment that a restore from backup-dir is for; 0: the latest.
    bool names_members; // The setting `members` lists nodes.
    bool names_groups;  // The setting `groups` was given, and is not just its default.
    bool has_rejoined;  // `node_id` is not the configured one, because the node has lost its disk.
    bool is_expected;   // The other nodes have confirmed that it may start without data.
    char *resolved_data_dir; // Owned: where data_dir led at the start. NULL if unknown.
} node_config_t;

enum { NODE_SETTINGS_MAX = 96 };

extern const int node_settings_count;

// Where a setting came from; the order of strength.
typedef enum {
    NODE_SOURCE_DEFAULT,
    NODE_SOURCE_FILE,
    NODE_SOURCE_ENVIRONMENT,
    NODE_SOURCE_FLAG,
    NODE_SOURCE_KEPT, // an operator has set it for good,
    NODE_SOURCE_SET,  // or until the process ends
} node_source_t;

// The settings as given, and once they are read as understood. All zero: none is.
typedef struct {
    char *values[NODE_SETTINGS_MAX]; // owned; NULL: not given
    node_source_t sources[NODE_SETTINGS_MAX];
} node_texts_t;

// What is wrong, with the remedy.
typedef struct {
    char text[512];
} node_complaint_t;

// Write down a complaint. Returns DT_ERR_USAGE.
int node_complain (node_complaint_t *why, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));

// The number of a setting, 0 .. node_settings_count - 1; -1: there is none of that name. DATA_DIR is
// data-dir.
int node_setting_find (const char *name, size_t bytes);

// The setting that somebody may have meant by another name; NULL: none is near.
const char *node_setting_near (const char *name, size_t bytes);

// Whether a node that runs can take another value (node_adjust; log-level is its process's matter).
bool node_setting_is_live (int at);

// Check that a running node can take `wanted` for a live setting. Both values have been read.
// DT_ERR_USAGE: it cannot, and *why says so.
int node_setting_check_change (int at, const char *running, const char *wanted,
                               node_complaint_t *why);

// Read a value as a start would; *text, on the heap, becomes what it is understood as. DT_ERR_USAGE:
// *why says what is wrong.
int node_setting_read (int at, char **text, node_complaint_t *why);

// Take over what texts that were read say of settings that a node can change while it runs.
void node_config_adjust (node_config_t *self, node_texts_t *texts);

const char *node_setting_name (int at);
const char *node_setting_help (int at);
const char *node_setting_preset (int at); // its default

// Set a text; the last one set wins. But members of one source are added: who gives each node a
// line of its own must not have the last one begin a cluster alone. DT_ERR_USAGE: it is too long.
int node_setting_set (node_texts_t *texts, int at, const char *value, node_source_t source,
                      node_complaint_t *why);

// Fill up the texts with defaults and read them. DT_ERR_USAGE: *why says what is wrong. deinit in
// any case.
int node_config_load (node_config_t *self, node_texts_t *texts, node_complaint_t *why);
void node_config_deinit (node_config_t *self);

// The name under which a running node finds its data directory, even if a link to it was removed.
const char *node_config_data_dir (const node_config_t *self);
void node_texts_deinit (node_texts_t *self);

#endif // NODE_CONFIG_H
