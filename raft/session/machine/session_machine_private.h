// session_machine_private - the session machine's insides, for session_machine*.c.

#ifndef SESSION_MACHINE_PRIVATE_H
#define SESSION_MACHINE_PRIVATE_H

#include "raft/session/machine/rules_board.h"
#include "raft/session/machine/session_machine.h"

// Where a restore stands.
typedef struct {
    session_loading_t *sessions; // owned; NULL: no restore is going on
    dt_buffer_t head;         // of the word and name that have not come completely
    int kind;                 // of the frame being read; 0: none was
    uint64_t left;            // bytes of it still to come
} session_restore_t;

typedef struct session_disk session_disk_t;

typedef struct {
    dt_machine_t machine;         // first: what raft sees
    dt_machine_t *inner;          // owned
    session_options_t options; // of every state made here
    session_state_t *sessions;    // owned
    uint64_t reply_index;         // of the entry applied last
    uint64_t cluster_ms;          // the group's time, told before reads; 0: never
    uint64_t who;                 // asks the next query
    rules_reader_t rules;         // of the node
    session_restore_t restore;    //
    session_disk_t *disk;         // Owned. NULL unless `inner` is on disk.
    uint64_t term, config_index;  // As in raft_resume_t.
    uint32_t level;               // What the sessions were told last.
    bool is_unusable; // `inner` has stopped; or it is on disk, and is closed or half restored.
    char name[SESSION_MACHINE_NAME_BYTES_MAX + 1];
} session_machine_t;

// Replace the sessions. This takes the state over.
void session_machine_adopt (session_machine_t *self, session_state_t *store);

// Give a machine on disk an empty directory. Errors are logged.
int session_disk_clear (session_machine_t *self);
void session_disk_destroy (session_machine_t *self);

// A query may leave a transaction open, so the next snapshot needs a commit even without new entries.
void session_disk_note_query (session_disk_t *disk);

// A query has returned DT_MACHINE_STOP. Log why, and ask the machine nothing more.
void session_disk_fail_query (session_machine_t *self);

void session_restore_deinit (session_restore_t *self);

// As dt_machine_ops_t has them.
dt_machine_snapshot_t *session_machine_snapshot_begin (dt_machine_t *machine);
void session_machine_snapshot_next (dt_machine_snapshot_t *snapshot, size_t bytes_max,
                                    dt_buffer_t *out, bool *done);
void session_machine_snapshot_end (dt_machine_snapshot_t **snapshot_p);
int session_machine_restore_begin (dt_machine_t *machine);
int session_machine_restore_feed (dt_machine_t *machine, const uint8_t *data, size_t bytes);
int session_machine_restore_finish (dt_machine_t *machine);

#endif // SESSION_MACHINE_PRIVATE_H
