// node_backup - reads what is left of a group into a fresh state machine.
//
// That is a snapshot, copied to wherever (dtctl snapshot save), a directory of those of several
// groups (--all), or the data directory of a node that does not run: then the log counts, too, with
// all that this node ever acknowledged. Of a damaged directory a salvage takes what stands before
// the damage, and says what was lost.

#ifndef NODE_BACKUP_H
#define NODE_BACKUP_H

#include "dtkv/service/backup/backup_reader.h"
#include "dtkv/server/restore/node_backup_groups.h"
#include "raft/engine/node_config.h"
#include "raft/machine/dt_machine.h"
#include "raft/machine/raft_topic_outbox.h"

// What a backup holds of a group.
typedef struct {
    dt_machine_t *machine;    // owned: the state
    vfs_t *target;            // Borrowed: the new data directory. A machine on disk works there.
    bool has_scratch;         // It has made a directory for that.
    uint64_t cluster_id;      // where it comes from
    uint32_t group_id;        //
    uint64_t index;           // last entry it contains
    uint64_t term;            // of that entry
    uint64_t cluster_time_ms; //
    uint64_t saved_time_ms;   // How far a data directory says the time ran after that entry; or 0.
    uint64_t wall_ms;         // when that entry was proposed, or the snapshot taken
    // Of the group.
    group_settings_t settings;
    uint32_t level; // that its entries ask for (base/dt_level.h)
    bool added;     // The node's settings do not name the group, so it keeps its own state machine.
    uint32_t node_id; // The node whose data directory it is; 0: it is a snapshot file.
    bool is_leftover; // That node is not a member of the group's last configuration there.

    // Where the messages of its topics are (node_backup_messages.h).
    backup_reader_t *reader; // Borrowed; NULL unless the backup has a manifest.
    dt_buffer_t topics_path; // A directory of message files, with a terminating zero; or empty.
    raft_topic_outbox_t replayed; // The blocks from the log that this directory lacks.
    bool has_other_digest; // The state that was loaded does not match the recorded digest.
    uint64_t lost_until; // The last entry that damage may have cost; 0: none; UINT64_MAX: not known.
    bool lacks_messages; // node_backup_messages_write has salvaged damaged message files.
} node_backup_t;

// Is it a directory, and so perhaps of several groups?
bool node_backup_is_directory (const char *path);

// Read a snapshot file, all of which is verified (group NULL: whatever group it is of), or a group
// of a directory. Errors are logged with the remedy: DT_ERR_NOT_FOUND, DT_ERR_CORRUPT,
// DT_ERR_NEWER_FORMAT, DT_ERR_IO; DT_ERR_IN_USE: the node of the directory runs; DT_ERR_INVALID:
// the file's group is none of the settings'. Nothing is modified there. `salvage`: a data directory
// may be damaged; DT_ERR_CORRUPT then means that nothing of the group is left. deinit in any case.
int node_backup_load (node_backup_t *self, const node_config_t *config, vfs_t *target,
                      const char *path, const node_backup_group_t *group, bool salvage,
                      const dt_env_t *env);

// The same for a group that the manifest of a backup lists (dtctl backup save).
int node_backup_load_listed (node_backup_t *self, const node_config_t *config, vfs_t *target,
                             backup_reader_t *reader, const node_backup_group_t *group,
                             const dt_env_t *env);

void node_backup_deinit (node_backup_t *self);

#endif // NODE_BACKUP_H
