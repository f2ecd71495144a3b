// save_source - gives dtkv/service/backup the data of a running cluster, for dtctl and for a node's
// schedule.
//
// A source serves one backup, on one thread. With the client library it works with nodes of every
// version. With node calls it needs no client key, and reaches every node that trusts the caller.

#ifndef SAVE_SOURCE_H
#define SAVE_SOURCE_H

#include "base/dt_env.h"
#include "base/dt_piece.h"
#include "dtkv/service/backup/backup_source.h"
#include "dtkv/service/cluster/admin_cluster.h"

// Why a replica gives no snapshot.
typedef enum {
    SAVE_REQUEST_FAILED, // The link has the result.
    SAVE_BAD_REPLY,
    SAVE_NOT_CURRENT, // The snapshot could lack acknowledged writes. The text gives the cause.
    SAVE_STILL_BUSY,  // The node is writing another snapshot.
    SAVE_INTERRUPTED,
} save_fault_t;

// What a source needs from its owner.
typedef struct {
    admin_cluster_source_t cluster;
    const dt_env_t *env;       // Borrowed, for its clock.
    dt_call_options_t options; // The timeout of a request, and how current a snapshot must be.
    uint64_t busy_wait_ms;     // How long to wait for a node that is writing another snapshot.
    uint32_t first_group;      // Which group holds the root if there is no catalog to say so.

    void *context;                                       // The first argument of the functions.
    bool (*pause) (void *context, uint32_t duration_ms); // As in backup_source_t.
    void (*note) (void *context, const char *text);      // Tell what does not stop the backup.
    void (*count) (void *context, size_t bytes);         // More data has arrived. May be NULL.
    // Learn of a failure. Returns whether it has explained it to the user. May be NULL.
    bool (*fail) (void *context, save_fault_t fault, const admin_link_t *link, const char *text);
} save_port_t;

typedef struct {
    backup_source_t source; // For dtkv/service/backup.
    admin_cluster_t view;   // Empty at first. Each survey replaces it.
    save_port_t port;
    admin_link_t home;
    dt_buffer_t links;   // An admin_link_t for each other node that was needed.
    admin_link_t member; // To a node that reaches the reconciler, if the nearest one does not.
    dt_buffer_t paused;  // The ids of the nodes that are asked to pause, as uint32_t.
    uint64_t renew_ms;   // When to renew the pause of moves; 0 if there is none.
    uint32_t held_ms;    // The length of the pause of transactions; 0 if there is none.
    uint64_t held_at_ms; // When that pause was last renewed.
    dt_piece_t piece;    // Of the snapshots of `read_node`.
    uint32_t read_node;  // The node whose snapshot was read last. It also has the message files.
    bool has_sought;     // It is looked for only once.
} save_source_t;

// The source must not be moved afterwards.
void save_source_init (save_source_t *self, const save_port_t *port);
void save_source_deinit (save_source_t *self);

// Fill the view. Returns 0 or a DT_ERR_* code, as the following functions do.
int save_source_survey (save_source_t *self, backup_why_t *why);

// Make a note if a node that did not answer the last survey could hide a group.
void save_source_note_gaps (const save_source_t *self);

// Record in the catalog that a complete backup was taken. Without a catalog, do nothing.
int save_source_record (save_source_t *self, backup_why_t *why);

// Have the nearest node take a snapshot of whatever state it has. This needs no leader.
int save_source_snapshot (save_source_t *self, uint32_t group, backup_taken_t *taken,
                          backup_why_t *why);

#endif // SAVE_SOURCE_H
