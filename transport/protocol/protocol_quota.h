// protocol_quota - the nodes below `@quota`: how much may stand below a path.
//
//     @quota.NAME       NAME is the path with / for its dots; that of the root is /
//
//     keys 100000       so many nodes at most
//     bytes 67108864    so many bytes of names and values at most
//     disk 1073741824   so many bytes of messages at most; it needs DT_LEVEL_TOPICS
//     warn 80           percent of any from which on it is near; 80 if nothing is said
//
// In NAME a / of the path is %2F, and a % is %25. Each line stands there once at most, and one of
// the first three does.

#ifndef PROTOCOL_QUOTA_H
#define PROTOCOL_QUOTA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"

#define PROTOCOL_QUOTA_PATH "@quota" // the directory that holds them

enum {
    PROTOCOL_QUOTA_WARN = 80,
    PROTOCOL_QUOTA_TEXT_MAX = 80, // bytes of a value
};

#define PROTOCOL_QUOTA_NONE UINT64_MAX // no limit

typedef struct {
    uint64_t keys_max; // PROTOCOL_QUOTA_NONE: any number
    uint64_t bytes_max;
    uint32_t warn_percent; // 1 .. 100
    uint64_t disk_max;
} protocol_quota_t;

// Append the name of the node that holds a path's quota.
void protocol_quota_name_write (const uint8_t *path, size_t bytes, dt_buffer_t *name);

// Append the path that a name stands for. False: it stands for none; then nothing is appended.
bool protocol_quota_name_read (const uint8_t *name, size_t bytes, dt_buffer_t *path);

// Append a value.
void protocol_quota_write (const protocol_quota_t *self, dt_buffer_t *value);

// Read one. False, and nothing is set: it says something else.
bool protocol_quota_read (const uint8_t *value, size_t bytes, protocol_quota_t *self);

// Is so much of it used that it is near?
bool protocol_quota_is_near (const protocol_quota_t *self, uint64_t keys, uint64_t bytes,
                             uint64_t disk);

#endif // PROTOCOL_QUOTA_H
