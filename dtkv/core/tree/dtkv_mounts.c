#include "dtkv/core/tree/dtkv_mounts.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_path.h"

void dtkv_mounts_deinit (dtkv_mounts_t *self)
{
    for (uint32_t i = 0; i < self->count; i++) {
        free (self->items[i].path);
    }
    free (self->items);
    *self = (dtkv_mounts_t){0};
}

uint32_t dtkv_mounts_before (const dtkv_mounts_t *self, const uint8_t *path, size_t bytes)
{
    uint32_t low = 0;
    uint32_t high = self->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        const dtkv_mount_t *mount = &self->items[middle];
        if (dtkv_path_compare (mount->path, mount->path_bytes, path, bytes) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

bool dtkv_mounts_below (const dtkv_mounts_t *self, const uint8_t *path, size_t bytes)
{
    uint32_t i = dtkv_mounts_before (self, path, bytes);
    return i < self->count &&
           dtkv_path_is_below (self->items[i].path, self->items[i].path_bytes, path, bytes);
}

const dtkv_mount_t *dtkv_mounts_above (const dtkv_mounts_t *self, const uint8_t *path, size_t bytes)
{
    uint32_t i = dtkv_mounts_before (self, path, bytes);
    if (i < self->count && self->items[i].path_bytes == bytes &&
        memcmp (self->items[i].path, path, bytes) == 0) {
        return &self->items[i];
    }
    const dtkv_mount_t *last = i ? &self->items[i - 1] : NULL;
    return last && dtkv_path_is_below (path, bytes, last->path, last->path_bytes) ? last : NULL;
}

void dtkv_mounts_add (dtkv_mounts_t *self, const uint8_t *path, size_t bytes, uint32_t group)
{
    dt_assert (!dtkv_mounts_above (self, path, bytes));
    dt_assert (!dtkv_mounts_below (self, path, bytes));
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? self->capacity * 2 : 8;
        self->items = dt_realloc (self->items, self->capacity * sizeof self->items[0]);
    }
    uint32_t i = dtkv_mounts_before (self, path, bytes);
    memmove (self->items + i + 1, self->items + i, (self->count - i) * sizeof self->items[0]);
    self->items[i] = (dtkv_mount_t){dt_memdup (path, bytes), (uint32_t) bytes, group};
    self->count++;
    self->changes++;
}

void dtkv_mounts_remove (dtkv_mounts_t *self, const uint8_t *path, size_t bytes)
{
    uint32_t i = dtkv_mounts_before (self, path, bytes);
    dt_assert (i < self->count);
    dt_assert (self->items[i].path_bytes == bytes);
    free (self->items[i].path);
    self->count--;
    memmove (self->items + i, self->items + i + 1, (self->count - i) * sizeof self->items[0]);
}

void dtkv_mount_write (uint32_t group, dt_buffer_t *value)
{
    dt_buffer_printf (value, "%u", group);
}

bool dtkv_mount_read (const uint8_t *value, size_t bytes, uint32_t *group)
{
    uint64_t number = 0;
    for (size_t i = 0; i < bytes && number <= UINT32_MAX; i++) {
        if (value[i] < '0' || value[i] > '9') {
            return false;
        }
        number = number * 10 + (uint64_t) (value[i] - '0');
    }
    if (bytes == 0 || (bytes > 1 && value[0] == '0') || number > UINT32_MAX) {
        return false;
    }
    *group = (uint32_t) number;
    return true;
}
