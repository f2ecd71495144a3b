// log_writer_world - a log writer on a simulated disk and virtual time, and its owner, who notes
// what it is told, and when.

#ifndef LOG_WRITER_WORLD_H
#define LOG_WRITER_WORLD_H

#include "actors/actor_system.h"
#include "actors/fiber/fiber_backend_sim.h"
#include "storage/log/log_writer_actor.h"
#include "storage/vfs/vfs_bounded.h"
#include "storage/vfs/vfs_sim.h"

enum {
    TURNS_MAX = 1000000,
    NOTES_MAX = 512,
    PAYLOAD_BYTES = 1000,
    ANY_RC = 1,           // of an OPENED
    SEGMENT_ENTRIES = 55, // about what fits into LOG_SEGMENT_BYTES_MIN
    FEW = 2,              // so few that no further segment is prepared yet
};

#define MS     ((int64_t) 1000000)
#define SECOND (1000 * MS)

// What the owner was told, oldest first.
typedef struct {
    uint16_t type;
    int64_t at_ns;
    int rc;
    uint64_t index, term, cuts; // of APPENDED, RESET_DONE
    uint64_t first, cookie;     // of READ_DONE
    log_batch_t *batch;         // of READ_DONE; owned
    bool on;                    // of FULL, STALLED
} writer_note_t;

typedef struct {
    dt_env_t env;
    uint64_t entropy;
    fiber_backend_sim_t *backend;
    vfs_sim_disk_t *disk;
    vfs_sim_t *mount;
    bool shares_progress;          // From the next start on, through:
    vfs_bounded_t *bounded;
    _Atomic int64_t progress_ns;
    int64_t delay_ns[VFS_SIM_OPS]; // of the disk
    int64_t byte_ns;               // A sync takes so much longer for each byte.
    bool has_journal;
    log_journal_t *journal;
    atomic_bool journal_is_on;
    uint32_t stall_ms;             // option of the next start
    bool may_repair;               // of the next start
    int open_rc;                   // expected of it
    fiber_dispatcher_t *dispatcher;
    actor_system_t *system;
    actor_t *owner;
    log_writer_t *writer;
    log_writer_opened_t opened; // without what it owns, except:
    log_writer_run_t *terms;    // owned
    writer_note_t notes[NOTES_MAX];
    unsigned count;
} writer_world_t;

extern writer_world_t writer_world;

int64_t writer_now_ns (const dt_env_t *env);

// How often the owner was told this, and the newest (or nth, from 0) time.
unsigned writer_count (uint16_t type);
const writer_note_t *writer_nth (uint16_t type, unsigned n);
const writer_note_t *writer_last (uint16_t type);
void writer_run_for (int64_t time_ns);

// Until the owner was told this so many times.
void writer_await (uint16_t type, unsigned count);
void writer_tell (void *message);
void writer_append (uint64_t first, uint32_t count, uint64_t term);
void writer_index (uint16_t type, uint64_t index);
void writer_read (uint64_t first, uint64_t last, uint64_t cookie);
void writer_reset (uint64_t index, uint64_t term);
void writer_persist (uint64_t term);
void writer_append_durably (uint64_t first, uint32_t count, uint64_t term);
void writer_forget_notes (void);
void writer_start_behind (bool is_new, uint64_t snapshot_index, uint64_t snapshot_term);
void writer_stop (void);
void writer_restart_behind (uint64_t snapshot_index, uint64_t snapshot_term);
void writer_init (uint64_t seed);
void writer_init_with_journal (uint64_t seed);
void writer_setup (void);
void writer_teardown (void);
void writer_check_terms (const log_writer_run_t *wanted, size_t count);
void writer_persist_durably (uint64_t term);

#endif // LOG_WRITER_WORLD_H
