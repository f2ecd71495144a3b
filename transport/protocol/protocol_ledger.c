#include "transport/protocol/protocol_ledger.h"

#include <inttypes.h>
#include <string.h>

_Static_assert (PROTOCOL_POOLS <= 64, "a protocol_charge_t has one bit for each pool");

const protocol_ledger_row_t protocol_ledger[PROTOCOL_POOLS] = {
#define ROW(NAME, name, owner, place, unit, quarters, ...)                                         \
    {name, PROTOCOL_OWNER_##owner, PROTOCOL_PLACE_##place, PROTOCOL_UNIT_##unit, quarters},
    PROTOCOL_POOL_TABLE (ROW)
#undef ROW
};

protocol_pool_t protocol_pool_find (const void *name, size_t bytes)
{
    for (protocol_pool_t pool = 0; pool < PROTOCOL_POOLS; pool++) {
        const char *known = protocol_ledger[pool].name;
        if (strlen (known) == bytes && memcmp (known, name, bytes) == 0) {
            return pool;
        }
    }
    return PROTOCOL_POOLS;
}

void protocol_ledger_refuse (dt_buffer_t *why, protocol_pool_t pool, uint64_t limit,
                             bool is_own_limit)
{
    const protocol_ledger_row_t *row = &protocol_ledger[pool];
    dt_buffer_printf (why,
                      is_own_limit
                          ? "this client has reached its limit `%s`, which is %" PRIu64 "%s%c"
                          : "this client has reached its share of %s, which is %" PRIu64 "%s%c",
                      row->name, limit, row->unit == PROTOCOL_UNIT_BYTES ? " bytes" : "", 0);
}
