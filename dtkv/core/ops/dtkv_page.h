// dtkv_page - the list in a reply of which nobody knows beforehand how many items it will have.
//
//     dtkv_page_open (&page, reply, items_max, bytes_max);
//     while (... dtkv_page_has_room (&page)) {
//         size_t before = reply->bytes;
//         ... write an item ...
//         if (!dtkv_page_keep (&page, before)) { break; }
//     }
//     dtkv_page_close (&page);

#ifndef DTKV_PAGE_H
#define DTKV_PAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"

typedef struct {
    dt_buffer_t *reply;
    uint64_t items_max;
    uint64_t bytes_max; // of the items; the first one may be larger
    uint64_t count;     // items in it
    size_t start;       // offset of the first one
} dtkv_page_t;

// Begin a page at the end of a reply.
void dtkv_page_open (dtkv_page_t *self, dt_buffer_t *reply, uint64_t items_max, uint64_t bytes_max);

// May there be one more item?
static inline bool dtkv_page_has_room (const dtkv_page_t *self)
{
    return self->count < self->items_max;
}

// False if an item of at least this size is sure to make the page too large. This saves copying a large
// value only to take it out again.
static inline bool dtkv_page_may_fit (const dtkv_page_t *self, size_t bytes)
{
    return self->count == 0 || self->reply->bytes - self->start + bytes <= self->bytes_max;
}

// Count the item that was written from `before` on. False: it makes the page too large, and was
// taken out again.
bool dtkv_page_keep (dtkv_page_t *self, size_t before);

// End the page: it becomes an array.
void dtkv_page_close (dtkv_page_t *self);

#endif // DTKV_PAGE_H
