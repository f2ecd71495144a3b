// group_catalog - which groups a node hosts, and which were removed from it.
//
// One file of the data directory, `groups.catalog`, written anew for every change: temporary file,
// sync, rename, sync of the directory. So a change has happened or it has not, and the file says of
// every group how far its coming or going had got:
//
//     (none) -> CREATING -> SERVING -> REMOVING -> REMOVED
//                   \__________________/
//
// A group that returns (storage/log/log_return.h) goes from REMOVED, or from none, to SERVING.
// If a restore gives the first group to other nodes, it goes from CREATING straight to REMOVED. Only
// such an entry keeps its definition.
//
//     CREATING  it is to be here, and may have no files yet
//     SERVING   it had a hard state: without one its data is lost [DISK-13]
//     REMOVING  it is to go; whatever a crash left of it is put away at the next start
//     REMOVED   it was here: remembered for ever, so that neither a late request nor an old
//               configuration file brings it back without what it has promised
//
// Little-endian:
//
//     0  u64 magic       "DTGROUPS"
//     8  u32 version     this place and the crc's stay the same in every version
//    12  u32 crc         crc32c of the whole file with these four zero
//    16  u64 cluster_id
//    24  u32 node_id
//    28  u32 count       of entries, ascending by group id:
//        u32 group_id, u32 state, u32 bytes, definition
//
// Pure: I/O through the vfs, whose root is the data directory; it may suspend the calling fiber.

#ifndef GROUP_CATALOG_H
#define GROUP_CATALOG_H

#include <stddef.h>
#include <stdint.h>

#include "storage/vfs/vfs.h"

enum {
    GROUP_CATALOG_VERSION = 1,
    GROUP_CATALOG_LIVE_MAX = 16 * 1024,    // groups that are not REMOVED
    GROUP_CATALOG_ENTRIES_MAX = 64 * 1024, // with those that are
    GROUP_DEFINITION_BYTES_MAX = 8 * 1024,
};

#define GROUP_CATALOG_NAME "groups.catalog"

typedef enum {
    GROUP_CREATING = 1,
    GROUP_SERVING,
    GROUP_REMOVING,
    GROUP_REMOVED,
} group_state_t;

typedef struct {
    uint32_t group_id; // from 1
    group_state_t state;
    uint32_t bytes;      // of the definition
    uint8_t *definition; // owned by the catalog: what it was created with; opaque; see above for REMOVED
} group_entry_t;

typedef struct group_catalog group_catalog_t;

// A catalog without groups, not on the disk yet.
group_catalog_t *group_catalog_new (uint64_t cluster_id, uint32_t node_id);

// Free it. Accepts NULL.
void group_catalog_destroy (group_catalog_t **self_p);

// Read the node's catalog. DT_ERR_NOT_FOUND: there is none yet. DT_ERR_FOREIGN: it is another
// node's. DT_ERR_CORRUPT, DT_ERR_NEWER_FORMAT, DT_ERR_IO. *why: a static text that says what is
// wrong.
int group_catalog_load (vfs_t *vfs, uint64_t cluster_id, uint32_t node_id, group_catalog_t **self_p,
                        const char **why);

// The same from bytes, and to bytes (owned by the caller).
int group_catalog_decode (const uint8_t *data, size_t bytes, group_catalog_t **self_p,
                          const char **why);
uint8_t *group_catalog_encode (const group_catalog_t *self, size_t *bytes);

// What is known of a group; NULL: nothing. Valid until the next change.
const group_entry_t *group_catalog_find (const group_catalog_t *self, uint32_t group_id);

// All entries, ascending by id. Valid until the next change.
const group_entry_t *group_catalog_entries (const group_catalog_t *self, size_t *count);

// Enter a new group as CREATING, durably. DT_ERR_EXISTS: it is known already, in whatever state.
// DT_ERR_TOO_BIG: too many groups, or the definition is too long. DT_ERR_NO_SPACE: nothing has
// changed. Other errors are the disk's: what is on the disk is then not known, and every further
// change fails with them [DISK-10].
int group_catalog_add (group_catalog_t *self, vfs_t *vfs, uint32_t group_id,
                       const uint8_t *definition, size_t bytes);

// The same for several groups with one definition, all or none of them.
int group_catalog_add_many (group_catalog_t *self, vfs_t *vfs, const uint32_t *group_ids,
                            size_t count, const uint8_t *definition, size_t bytes);

// Bring a known group to its next state (see the moves above; asserted), durably. Errors as above.
int group_catalog_move (group_catalog_t *self, vfs_t *vfs, uint32_t group_id, group_state_t state);

// The same for several groups, all or none of them.
int group_catalog_move_many (group_catalog_t *self, vfs_t *vfs, const uint32_t *group_ids,
                             size_t count, group_state_t state);

// Enter a group that is REMOVED or unknown as SERVING, durably, once its files are ready. Errors as
// for group_catalog_add.
int group_catalog_return (group_catalog_t *self, vfs_t *vfs, uint32_t group_id,
                          const uint8_t *definition, size_t bytes);

// To rebuild a catalog that was lost: enter a group without a definition, in memory only. Nothing
// happens if it is known or there is no room. group_catalog_save then writes the file.
void group_catalog_recall (group_catalog_t *self, uint32_t group_id, group_state_t state);
int group_catalog_save (group_catalog_t *self, vfs_t *vfs);

// The error of the disk that ended all changes; 0: none.
int group_catalog_failure (const group_catalog_t *self);

#endif // GROUP_CATALOG_H
