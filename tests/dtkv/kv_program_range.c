// Ranges of random programs.

#include "tests/dtkv/kv_program.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

static uint64_t s_below (kv_program_t *self, uint64_t bound)
{
    return dt_random_below (&self->random, bound);
}

// An end of a range: mostly near names that the program uses, and now and then no name at all.
static void s_end (kv_program_t *self)
{
    static const char ends[][5] = {"",  "\x01", "a", "a-", "ab", "a\0",
                                   "b", "k",    "z", "zz", ".",  "..."};
    if (s_below (self, 3) == 0) {
        msgpack_write_nil (&self->body);
        return;
    }
    const char *end = ends[s_below (self, sizeof ends / sizeof ends[0])];
    msgpack_write_bin (&self->body, end, (uint32_t) strlen (end) + (s_below (self, 4) == 0));
}

uint16_t kv_program_range (kv_program_t *self, bool reads)
{
    msgpack_write_array (&self->body, reads ? 6 : 4);
    if (s_below (self, 3) == 0) {
        msgpack_write_bin (&self->body, "", 0);
    } else {
        kv_program_path (self);
    }
    s_end (self);
    s_end (self);
    if (!reads) {
        kv_program_flags (self, 2 | 16 | PROTOCOL_FLAG_ABSENT_OK);
        return PROTOCOL_RANGE_REMOVE;
    }
    kv_program_flags (self, 8 | 16 | 64 | PROTOCOL_FLAG_ABSENT_OK | PROTOCOL_FLAG_REVERSE |
                                PROTOCOL_FLAG_NO_VALUES);
    msgpack_write_uint (&self->body, s_below (self, 8));
    msgpack_write_uint (&self->body, s_below (self, 2) ? 0 : s_below (self, 400));
    return PROTOCOL_RANGE_LIST;
}
