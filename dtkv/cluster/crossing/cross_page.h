// cross_page - puts one page of a recursive list together from the pages of several groups (docs/design/sharding.md).
//
// It walks the subtree in order, and asks for a mounted directory when it gets there. So it needs only the
// groups that the page shows. A count needs all of them, and so does a new moment (dtkv_moment.h). Pure.

#ifndef CROSS_PAGE_H
#define CROSS_PAGE_H

#include "dtkv/core/modules/cross/dtkv_cross.h"
#include "dtkv/core/ops/dtkv_request.h"

typedef struct cross_page cross_page_t;

// A directory that one group has to list.
typedef struct {
    uint32_t group;
    msgpack_slice_t path;
} cross_directory_t;

// The decoded list is borrowed. `home` is the group of its path.
cross_page_t *cross_page_new (const dtkv_request_t *request, uint32_t home);

// Accepts NULL.
void cross_page_destroy (cross_page_t **self_p);

// The directory that is needed next, which is valid until cross_page_take. Appends the body of its list.
cross_directory_t cross_page_wanted (const cross_page_t *self, dt_buffer_t *body);

// Take the verdict on the step READ of that list. Returns DT_ERR_AGAIN if another directory is needed, and
// otherwise the client's code. That is MOUNT_POINT if the client has to ask each group by itself.
int cross_page_take (cross_page_t *self, const dtkv_verdict_t *verdict);

// The size of the items so far.
size_t cross_page_bytes (const cross_page_t *self);

// Call this once, after the code 0. The page owns the reply.
msgpack_slice_t cross_page_finish (cross_page_t *self);

#endif // CROSS_PAGE_H
