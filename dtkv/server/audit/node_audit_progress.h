// node_audit_progress - how far an audit file has come: read from its own lines. Pure.
//
// A file begins with a line about itself, which says where the one before it ended:
//
//     {"audit":1,"node":1,"directory":"1f2e3d4c5b6a7988","time":"...","after":[[1,900],[2,17]]}
//
//     audit      version of the format
//     directory  id of the data directory whose groups these are
//     after      group, and the last entry of it that has its line in an earlier file
//
// So the newest file alone tells where to continue. The other lines: dtkv/core/ops/dtkv_audit.h and
// dtkv/core/ops/dtkv_act.h.

#ifndef NODE_AUDIT_PROGRESS_H
#define NODE_AUDIT_PROGRESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"

enum { NODE_AUDIT_VERSION = 1 };

#define NODE_AUDIT_FIRST "{\"audit\":" // what a file begins with

typedef struct {
    uint32_t group_id; // first, for dt_sorted.h
    uint64_t index;    // last entry that has its line
} node_audit_place_t;

// A zeroed one has read nothing.
typedef struct {
    node_audit_place_t *places; // owned; ascending by group
    size_t count;
    uint64_t directory_id; // 0: not known
    uint64_t lines;        // of this format
    uint64_t sound;        // bytes up to the end of the last whole line
    uint64_t unpaired;     // bytes after those: an act's line, whose entry's line has not come yet
    bool ended;            // a zero byte: a power cut left nothing from here on
    bool newer;            // a later version wrote this
    dt_buffer_t begun;     // owned: a line whose end did not come yet
} node_audit_progress_t;

void node_audit_progress_deinit (node_audit_progress_t *self);

// Take in bytes that were read from the file or written to it.
void node_audit_progress_feed (node_audit_progress_t *self, const uint8_t *data, size_t bytes);

// Forget an incomplete or damaged end. The next line follows the last complete one.
void node_audit_progress_drop_partial (node_audit_progress_t *self);

// Append the first line for a new file that continues this one.
void node_audit_progress_begin (const node_audit_progress_t *self, uint32_t node_id,
                                uint64_t directory_id, uint64_t wall_ms, dt_buffer_t *out);

#endif // NODE_AUDIT_PROGRESS_H
