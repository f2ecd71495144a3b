// dtd_backup_source - lets a node take backups with save_source.h, by node calls.

#ifndef DTD_BACKUP_SOURCE_H
#define DTD_BACKUP_SOURCE_H

#include "base/dt_env.h"
#include "dtkv/service/backup/backup_queue.h"
#include "dtkv/service/save/save_source.h"
#include "raft/hosting/raft_calls_thread.h"

// What a source needs from its owner.
typedef struct {
    void *context;        // The first argument of the functions.
    const dt_env_t *env;  // Borrowed.
    uint32_t node_id;     // Of this node.
    uint64_t cluster_id;  // Of this node.
    uint32_t first_group; // The root group of a node that has no peer endpoint; may be 0.
    // As node_ask. DT_ERR_INTERRUPTED: the node is stopping.
    int (*ask) (void *context, raft_calls_question_t *question, raft_call_reply_t *reply);
    // As in backup_source_t.
    bool (*pause) (void *context, uint32_t duration_ms);
    bool is_in_haste; // A silent node is not asked twice.
} dtd_backup_port_t;

typedef struct {
    dtd_backup_port_t port;
    raft_call_reply_t reply; // To the last request.
    backup_queue_t reached;  // The ids of the nodes that have answered.
    backup_queue_t silent;   // Those of the nodes that have not. They are not waited for again.
    save_source_t save;
} dtd_backup_source_t;

// The source must not be moved afterwards.
void dtd_backup_source_init (dtd_backup_source_t *self, const dtd_backup_port_t *port);
void dtd_backup_source_deinit (dtd_backup_source_t *self);

#endif // DTD_BACKUP_SOURCE_H
