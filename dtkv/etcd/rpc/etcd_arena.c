#include "dtkv/etcd/rpc/etcd_arena.h"

#include <stdalign.h>
#include <stdlib.h>

#include "base/dt_memory.h"

struct etcd_arena_more {
    etcd_arena_more_t *next;
    size_t used, bytes; // of `data`
    alignas (max_align_t) char data[];
};

static void *s_alloc (void *arena, size_t bytes)
{
    return etcd_arena_take (arena, bytes);
}

static void s_free (void *arena, void *memory)
{
    (void) arena;
    (void) memory;
}

void etcd_arena_init (etcd_arena_t *self)
{
    *self = (etcd_arena_t){
        .allocator = {.alloc = s_alloc, .free = s_free, .allocator_data = self},
    };
}

void etcd_arena_clear (etcd_arena_t *self)
{
    self->used = 0;
    while (self->more) {
        etcd_arena_more_t *next = self->more->next;
        free (self->more);
        self->more = next;
    }
    self->more_bytes = 0;
}

void etcd_arena_deinit (etcd_arena_t *self)
{
    etcd_arena_clear (self);
    free (self->block);
    self->block = NULL;
}

static void *s_take_more (etcd_arena_t *self, size_t bytes)
{
    if (!self->more || self->more->bytes - self->more->used < bytes) {
        size_t size = bytes > ETCD_ARENA_BLOCK_BYTES ? bytes : ETCD_ARENA_BLOCK_BYTES;
        if (size > ETCD_ARENA_BYTES_MAX - self->more_bytes) {
            return NULL;
        }
        etcd_arena_more_t *more = dt_malloc (sizeof *more + size);
        *more = (etcd_arena_more_t){.next = self->more, .bytes = size};
        self->more = more;
        self->more_bytes += size;
    }
    void *taken = self->more->data + self->more->used;
    self->more->used += bytes;
    return taken;
}

void *etcd_arena_take (etcd_arena_t *self, size_t bytes)
{
    if (bytes > ETCD_ARENA_BYTES_MAX) {
        return NULL;
    }
    size_t unit = alignof (max_align_t);
    bytes = (bytes + unit - 1) / unit * unit;
    if (!self->block) {
        self->block = dt_malloc (ETCD_ARENA_BLOCK_BYTES);
    }
    if (ETCD_ARENA_BLOCK_BYTES - self->used < bytes) {
        return s_take_more (self, bytes);
    }
    void *taken = self->block + self->used;
    self->used += bytes;
    return taken;
}
