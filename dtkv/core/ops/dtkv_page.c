#include "dtkv/core/ops/dtkv_page.h"

#include <string.h>

#include "transport/protocol/msgpack_writer.h"

enum { ARRAY_HEADER_BYTES_MAX = 5 };

void dtkv_page_open (dtkv_page_t *self, dt_buffer_t *reply, uint64_t items_max, uint64_t bytes_max)
{
    dt_buffer_reserve (reply, ARRAY_HEADER_BYTES_MAX);
    reply->bytes += ARRAY_HEADER_BYTES_MAX;
    *self = (dtkv_page_t){
        .reply = reply, .items_max = items_max, .bytes_max = bytes_max, .start = reply->bytes};
}

bool dtkv_page_keep (dtkv_page_t *self, size_t before)
{
    if (self->count && self->reply->bytes - self->start > self->bytes_max) {
        self->reply->bytes = before;
        return false;
    }
    self->count++;
    return true;
}

// The number of items is known only now: write the header and close the gap.
void dtkv_page_close (dtkv_page_t *self)
{
    uint8_t header[MSGPACK_HEADER_BYTES_MAX];
    size_t bytes = (size_t) (msgpack_put_array (header, (uint32_t) self->count) - header);
    size_t items_bytes = self->reply->bytes - self->start;
    uint8_t *place = self->reply->data + self->start - ARRAY_HEADER_BYTES_MAX;
    memcpy (place, header, bytes);
    memmove (place + bytes, place + ARRAY_HEADER_BYTES_MAX, items_bytes);
    self->reply->bytes -= ARRAY_HEADER_BYTES_MAX - bytes;
}
