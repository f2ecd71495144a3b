#include "dtkv/core/ops/dtkv_page.h"

#include <string.h>

#include "base/dt_assert.h"
#include "transport/protocol/msgpack_writer.h"

// The size of the array's header if the page gets full. Most large pages end with a header of this
// size, so that closing them moves nothing.
static size_t s_header_bytes (uint64_t items_max)
{
    return items_max < 16 ? 1 : items_max <= UINT16_MAX ? 3 : 5;
}

void dtkv_page_open (dtkv_page_t *self, dt_buffer_t *reply, uint64_t items_max, uint64_t bytes_max)
{
    const size_t header_bytes = s_header_bytes (items_max);
    dt_buffer_reserve (reply, header_bytes);
    reply->bytes += header_bytes;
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
    const size_t reserved = s_header_bytes (self->items_max);
    dt_assert (bytes <= reserved);
    uint8_t *place = self->reply->data + self->start - reserved;
    memcpy (place, header, bytes);
    if (bytes < reserved) {
        memmove (place + bytes, place + reserved, self->reply->bytes - self->start);
        self->reply->bytes -= reserved - bytes;
    }
}
