// data_dir - a node's data directory: whose it is, who uses it, where things are in it.
//
//     identity                     this file; written last when the directory is made
//     lock                         empty; locked by the process that has the directory (vfs.h)
//     groups/<group id>/log/       log_store.h
//     groups/<group id>/snapshots/ snapshot_store.h
//     groups/<group id>/hard_state hard_state.h
//     groups.catalog               group_catalog.h
//     groups/removed-<group id>/   what a removed group has left; log_return.h
//     journal/                     log_tail.h
//     cluster/                     hidden_groups.h
//     cluster_catalog              record_file.h
//     group_times*                 time_file.h
//
// A node that lost its disk must not start as if it had never voted [DISK-13]: an empty directory
// is only taken when the caller says that the node is new. Every refusal is logged with the
// directory, what was found, what was expected and what to do. Pure: I/O through the vfs, whose
// root is the data directory; it may suspend the calling fiber.

#ifndef DATA_DIR_H
#define DATA_DIR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_env.h"
#include "storage/vfs/vfs.h"

enum {
    DATA_DIR_VERSION = 2, // 1: without directory id
    DATA_DIR_VERSION_JOURNAL = 3, // While its journal may have entries that the groups' logs lack.
    DATA_DIR_IDENTITY_BYTES = 64,
    DATA_DIR_PATH_BYTES = 64, // longest path of a group's directory or file, with its zero
};

#define DATA_DIR_IDENTITY_NAME "identity"
#define DATA_DIR_PERMIT_NAME   "create-permit" // Only before the first start.

typedef struct data_dir data_dir_t;

typedef struct {
    vfs_t *vfs;          // borrowed; its root is the data directory. Locked until it is freed
    const dt_env_t *env; // borrowed
    const char *name;    // of the data directory, for log lines; copied
    uint64_t cluster_id; // who opens it
    uint32_t node_id;
    bool is_new;   // the node has never run: an empty directory is initialised
    bool restored; // with is_new: it holds groups that were made of a backup, all complete
    bool has_joined; // with is_new: the node joins through a seed
} data_dir_options_t;

// What the identity file says.
typedef struct {
    uint64_t cluster_id;
    uint32_t node_id;
    uint32_t version;
    uint64_t created_ms; // wall clock
    uint64_t id;         // of the directory, not 0: one that is lost never comes back under it.
                         // Random; of a version 1 file derived from the rest of it
    bool has_joined;     // The node joined through a seed, so it must never found a group by itself.
} data_dir_identity_t;

// Lock the directory and open it, or initialise it if it is empty and the node new (a directory
// that is this node's already is opened then too). DT_ERR_IN_USE: another process has it.
// DT_ERR_NOT_FOUND: it is empty and the node not new. DT_ERR_FOREIGN: of another cluster or node,
// or not empty and without identity. DT_ERR_NEWER_FORMAT. DT_ERR_CORRUPT: the identity file is
// damaged. DT_ERR_IO, DT_ERR_NO_SPACE, DT_ERR_PERMISSION. Nothing is modified when it fails, but
// for an initialisation under way, which the next open takes up.
int data_dir_open (const data_dir_options_t *options, data_dir_t **self);

// Free it; the lock goes with the vfs. Accepts NULL.
void data_dir_close (data_dir_t **self_p);

const data_dir_identity_t *data_dir_identity (const data_dir_t *self);

// Whether a name may stand in a directory that counts as empty.
bool data_dir_is_no_data (const char *name);

// Read the identity only, without lock (offline tools). Errors as above; not logged, *why (static
// text) says what is wrong.
int data_dir_read_identity (vfs_t *vfs, data_dir_identity_t *identity, const char **why);

// Replace the identity file, durably and atomically.
int data_dir_write_identity (vfs_t *vfs, const data_dir_identity_t *identity);

// Encode an identity, and decode and verify one: DT_ERR_CORRUPT, DT_ERR_NEWER_FORMAT with *why.
void data_dir_identity_encode (const data_dir_identity_t *identity,
                               uint8_t data[DATA_DIR_IDENTITY_BYTES]);
int data_dir_identity_decode (const uint8_t *data, size_t bytes, data_dir_identity_t *identity,
                              const char **why);

// The paths of a group, for a buffer of DATA_DIR_PATH_BYTES.
void data_dir_group_path (char *path, uint32_t group_id);
void data_dir_log_path (char *path, uint32_t group_id);
void data_dir_snapshots_path (char *path, uint32_t group_id);
void data_dir_topics_path (char *path, uint32_t group_id);
void data_dir_hard_state_path (char *path, uint32_t group_id);

// Whether the group's directory is there. Complete or not: a group is complete once it has a hard
// state. Negative: DT_ERR_IO.
int data_dir_has_group (data_dir_t *self, uint32_t group_id, bool *has);

// Make the group's directory (log/ and snapshots/ are made by their stores), durably. 0 if it is
// there already.
int data_dir_add_group (data_dir_t *self, uint32_t group_id);

// A group's mark: it was complete once, with hard state and log, so that one of them missing later
// was lost [DISK-13]. group_path: as by data_dir_group_path. DT_ERR_IO, DT_ERR_NO_SPACE.
int data_dir_mark (vfs_t *vfs, const char *group_path); // durably; 0 if it is there already
int data_dir_is_marked (vfs_t *vfs, const char *group_path, bool *marked);
void data_dir_mark_path (char *path, size_t bytes, const char *group_path);

// A group without hard state, or that may be without a single log segment: is it new (0), or did it
// lose them? DT_ERR_CORRUPT: lost, by its mark or by what else is there; logged with what to do.
// used: the hard state shows that the group had a log. DT_ERR_IO.
int data_dir_see_hard_state_lost (vfs_t *vfs, const dt_env_t *env, const char *group_path);
int data_dir_see_log_lost (vfs_t *vfs, const dt_env_t *env, const char *group_path, bool used);

// Remove a group with all it has, durably: it is gone wholly or not at all. Its files must be
// closed. DT_ERR_NOT_FOUND. An interrupted removal is finished by the next data_dir_open.
int data_dir_remove_group (data_dir_t *self, uint32_t group_id);

// Give the directory of a group the name of a removed one's, durably: it has the one name or the
// other. Its files must be closed. 0 if it is not there (any more).
int data_dir_put_group_away (vfs_t *vfs, uint32_t group_id);

// The name the above gives it, relative to the data directory, for a buffer of DATA_DIR_PATH_BYTES.
void data_dir_removed_path (char *path, uint32_t group_id);

// Delete the files and folders of a removed group, durably. Only its hard state stays, because the
// group may return. 0 if there is nothing to delete.
int data_dir_discard_removed (vfs_t *vfs, uint32_t group_id);

// Read the name of a group's directory. False if it is not one.
bool data_dir_parse_group (const char *name, uint32_t *group_id);

// The ids of the groups on disk, ascending: fills up to max and returns how many there are;
// negative: DT_ERR_IO. vfs: that of the data directory.
int data_dir_groups (vfs_t *vfs, uint32_t *ids, uint32_t max);

#endif // DATA_DIR_H
