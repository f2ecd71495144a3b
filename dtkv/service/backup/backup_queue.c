#include "dtkv/service/backup/backup_queue.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"

void backup_queue_deinit (backup_queue_t *self)
{
    free (self->ids);
    *self = (backup_queue_t){0};
}

// Returns `count` if the id is not there.
static size_t s_find (const backup_queue_t *self, uint32_t id)
{
    size_t at = 0;
    while (at < self->count && self->ids[at] != id) {
        at++;
    }
    return at;
}

bool backup_queue_has (const backup_queue_t *self, uint32_t id)
{
    return s_find (self, id) < self->count;
}

void backup_queue_push (backup_queue_t *self, uint32_t id)
{
    if (id == 0) {
        return;
    }
    size_t at = s_find (self, id);
    if (at == self->count) {
        self->ids = dt_realloc (self->ids, ++self->count * sizeof id);
    }
    memmove (self->ids + at, self->ids + at + 1, (self->count - at - 1) * sizeof id);
    self->ids[self->count - 1] = id;
}

bool backup_queue_pop (backup_queue_t *self, uint32_t *id)
{
    if (self->count == 0) {
        return false;
    }
    *id = self->ids[--self->count];
    return true;
}
