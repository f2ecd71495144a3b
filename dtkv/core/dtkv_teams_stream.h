// dtkv_teams_stream - the teams' histories in a snapshot, so that they survive a restart and reach a new replica.
//
// They follow the records of the modules, and are not in the digest. A store that keeps no such histories
// checks these records and drops them. The format is described at the top of dtkv_teams_stream.c.

#ifndef DTKV_TEAMS_STREAM_H
#define DTKV_TEAMS_STREAM_H

#include "dtkv/core/tree/dtkv_teams.h"

// All zero: there is nothing to write.
typedef struct {
    const dtkv_teams_t *teams; // Borrowed.
    dtkv_dated_t last;         // The entry whose state the snapshot has.
    dt_buffer_t turns;         // The records of the setbacks, switches and skips up to it.
    dt_buffer_t path;          // Of the team that is being written, or was written last.
    uint64_t index;            // Its next event is of this entry or a later one; 0: it is done.
    uint64_t passed;           // So many events of that entry have been written.
} dtkv_teams_writer_t;

// The writer copies no event, and entries may be applied between its steps. If a history drops events before
// they are written, the stream says that it begins later.
void dtkv_teams_writer_init (dtkv_teams_writer_t *self, const dtkv_teams_t *teams,
                             dtkv_dated_t last);
void dtkv_teams_writer_deinit (dtkv_teams_writer_t *self);

// Append whole records until `out` has `end` bytes. Returns true when none is left.
bool dtkv_teams_writer_next (dtkv_teams_writer_t *self, size_t end, dt_buffer_t *out);

// Set the first two, and leave the rest zero.
typedef struct {
    dtkv_teams_t *teams; // Borrowed; NULL if the records are only checked.
    uint64_t index_max;  // That of the snapshot.
    dt_buffer_t path;    // Of the last team,
    dtkv_team_t *team;   // and that team, unless `teams` is NULL.
    uint64_t index;      // Of its last write, or of its start.
    uint64_t switch_index;
    uint32_t setbacks;
    bool is_in_write;
} dtkv_teams_loader_t;

// Take one record, which may be damaged. Returns its size, 0 if more bytes are needed, or DT_ERR_CORRUPT.
int64_t dtkv_teams_loader_take (dtkv_teams_loader_t *self, const uint8_t *data, size_t bytes);
void dtkv_teams_loader_deinit (dtkv_teams_loader_t *self);

#endif // DTKV_TEAMS_STREAM_H
