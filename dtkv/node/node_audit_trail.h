// node_audit_trail - how far an audit file has come: read from its own lines. Pure.
//
// A file begins with a line about itself, which says where the one before it ended:
//
//     {"audit":1,"node":1,"directory":"1f2e3d4c5b6a7988","time":"...","after":[[1,900],[2,17]]}
//
//     audit      version of the format
//     directory  id of the data directory whose groups these are
//     after      group, and the last entry of it that has its line in an earlier file
//
// So the newest file alone tells where to go on. The other lines: dtkv/core/ops/dtkv_audit.h and
// dtkv/core/ops/dtkv_act.h.

#ifndef NODE_AUDIT_TRAIL_H
#define NODE_AUDIT_TRAIL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"

enum { NODE_AUDIT_VERSION = 1 };

#define NODE_AUDIT_FIRST "{\"audit\":" // what a file begins with

typedef struct {
    uint32_t group_id;
    uint64_t index; // last entry that has its line
} node_audit_place_t;

// A zeroed one has read nothing.
typedef struct {
    node_audit_place_t *places; // owned; ascending by group
    size_t count;
    size_t capacity;
    uint64_t directory_id; // 0: not known
    uint64_t lines;        // of this format
    uint64_t sound;        // bytes up to the end of the last whole line
    uint64_t unpaired;     // bytes after those: an act's line, whose entry's line has not come yet
    bool ended;            // a zero byte: a power cut left nothing from here on
    bool newer;            // a later version wrote this
    dt_buffer_t begun;     // owned: a line whose end did not come yet
} node_audit_trail_t;

void node_audit_trail_deinit (node_audit_trail_t *self);

// Read on, or note what was written.
void node_audit_trail_feed (node_audit_trail_t *self, const uint8_t *data, size_t bytes);

// What was begun or damaged is gone; the next line stands behind the last whole one.
void node_audit_trail_rest (node_audit_trail_t *self);

// The last entry of a group that has its line; 0: none has.
uint64_t node_audit_trail_index (const node_audit_trail_t *self, uint32_t group_id);

// Of which data directory the file is that begins with a text; 0: it does not say.
uint64_t node_audit_trail_directory (const char *text);

// Append the line that a file begins with, which goes on behind this one.
void node_audit_trail_begin (const node_audit_trail_t *self, uint32_t node_id,
                             uint64_t directory_id, uint64_t wall_ms, dt_buffer_t *out);

#endif // NODE_AUDIT_TRAIL_H
