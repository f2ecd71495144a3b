#include "storage/snapshot/snapshot_check.h"

#include "base/dt_assert.h"
#include "base/dt_error.h"

enum { STEP_BYTES = 64 * 1024 };

static void s_pause (const snapshot_check_t *self)
{
    if (self->pause) {
        self->pause ();
    }
}

void snapshot_check_destroy (snapshot_check_t **self_p)
{
    snapshot_check_t *self = *self_p;
    *self_p = NULL;
    while (self && self->ops->free_some (self)) {
        s_pause (self);
    }
}

void snapshot_check_feed (snapshot_check_t *self, const void *data, size_t bytes)
{
    const uint8_t *next = data;
    for (; bytes > STEP_BYTES; bytes -= STEP_BYTES, next += STEP_BYTES) {
        self->ops->feed (self, next, STEP_BYTES);
        s_pause (self);
    }
    self->ops->feed (self, next, bytes);
}

int snapshot_check_finish (snapshot_check_t *self, uint64_t state_digest)
{
    const int rc = self->ops->finish (self, state_digest);
    dt_assert ((rc == 0) == (self->why[0] == 0));
    if ((rc == DT_ERR_FOREIGN && self->passes_foreign) ||
        (rc == DT_ERR_NEWER_FORMAT && self->passes_newer)) {
        self->why[0] = 0;
        return 0;
    }
    return rc;
}
