// Divides a request into one part for each group, by the routes that this node knows. It sends nothing.

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/crossing/cross_transaction.h"
#include "dtkv/core/modules/cross/dtkv_piece.h"
#include "dtkv/core/modules/cross/dtkv_spread.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/protocol_index.h"

typedef struct {
    const cross_routes_t *routes;
    cross_transaction_t *transaction;
} s_routing_t;

static uint8_t s_add_part (cross_transaction_t *transaction, uint32_t group)
{
    const size_t at = cross_transaction_part_in (transaction, group);
    if (at == transaction->count && at < DTKV_PARTS_MAX) {
        if (at % 3 == 0) { // Most transactions have the home and one or two other groups.
            transaction->parts = dt_realloc (transaction->parts, (at + 3) * sizeof (cross_part_t));
            transaction->votes = dt_realloc (transaction->votes, (at + 3) * sizeof (dtkv_vote_t));
        }
        transaction->parts[at] = (cross_part_t){.group = group};
        transaction->votes[at] = (dtkv_vote_t){0};
        transaction->count++;
    }
    return (uint8_t) at;
}

static uint8_t s_part_of (void *context, msgpack_slice_t path)
{
    const s_routing_t *routing = context;
    const uint32_t home = (uint32_t) routing->transaction->home->group;
    const dtkv_spread_t *spread = &routing->transaction->spread;
    const uint32_t group = spread->operation != 0 ? dtkv_spread_group (spread, path)
                                                  : cross_routes_find (routing->routes, home, path);
    if (routing->transaction->is_read && group != home) {
        msgpack_write_bin (&routing->transaction->mounted, path.data, (uint32_t) path.bytes);
    }
    return s_add_part (routing->transaction, group);
}

static bool s_try_split (cross_coordinator_t *self, cross_transaction_t *transaction,
                         const dtkv_request_t *decoded)
{
    const net_request_t *request = transaction->request->items;
    const msgpack_slice_t body = {request->body, request->body_bytes};
    dtkv_spread_t *spread = &transaction->spread;
    s_routing_t routing = {self->routes, transaction};
    dt_buffer_clear (&transaction->mounted);
    if (spread->routes.bytes == 0) {
        return dtkv_split_init (&transaction->split, request->operation, body, decoded, s_part_of,
                                &routing);
    }
    return dtkv_spread_write (spread, request->operation, body) &&
           dtkv_split_init (&transaction->split, spread->operation, dtkv_slice_of (&spread->body),
                            NULL, s_part_of, &routing);
}

// The limit that a request which could not be divided has exceeded; or NULL.
static const char *s_obstacle (const cross_transaction_t *transaction)
{
    _Static_assert (DTKV_PARTS_MAX == 255 && DTKV_ROUTES_MAX == 4096, "the texts name the limits");
    const dtkv_spread_t *spread = &transaction->spread;
    const dt_buffer_t *places = &transaction->split.places;
    if (spread->table.count > DTKV_ROUTES_MAX) {
        return "one request can reach at most 4096 mount points; split it into several requests";
    }
    if (spread->body.bytes > DTKV_SPREAD_BYTES_MAX) {
        return "the paths of the mount points that one request reaches can have at most 8 MiB for "
               "all its operations; split it into several requests";
    }
    return places->bytes > 0 && memchr (places->data, DTKV_PARTS_MAX, places->bytes)
               ? "one request can span at most 255 groups; split it into several requests"
               : NULL;
}

// False if the request cannot be divided. `decoded`: as for dtkv_split_init.
static bool s_split (cross_coordinator_t *self, cross_transaction_t *transaction,
                     const dtkv_request_t *decoded)
{
    const bool divides = s_try_split (self, transaction, decoded);
    transaction->obstacle = divides ? NULL : s_obstacle (transaction);
    return divides;
}

// A write that seems to belong to one group goes to the home as it is, which may answer MOVED.
void cross_divide (cross_coordinator_t *self, cross_transaction_t *transaction)
{
    dt_assert (transaction->count == 0);
    const net_request_t *request = transaction->request->items;
    const dtkv_split_t *split = &transaction->split;
    (void) s_add_part (transaction, (uint32_t) transaction->home->group);
    dtkv_spread_t *spread = &transaction->spread;
    spread->home = (uint32_t) transaction->home->group;
    dtkv_request_t decoded;
    const bool is_sound = dtkv_request_decode (&decoded, request->operation, request->body,
                                               request->body_bytes, &DTKV_LIMITS_WIDEST) == 0;
    if (is_sound && (!transaction->is_read || request->operation == PROTOCOL_TRANSACTION)) {
        cross_routes_collect (self->routes, spread->home, request->operation,
                              transaction->is_spanning, &decoded, &spread->routes);
    }
    const bool divides = is_sound && !transaction->only_makes_way && !transaction->is_unsupported &&
                         s_split (self, transaction, &decoded);
    const bool is_elsewhere = divides && transaction->count == 2 && !transaction->is_spanning &&
                              !request->names_sessions &&
                              !memchr (split->places.data, 0, split->places.bytes);
    transaction->gives_up = !divides && (transaction->is_spanning || transaction->is_unsupported);
    transaction->is_whole = !divides || (!transaction->is_read && spread->operation == 0 &&
                                         (transaction->count == 1 || is_elsewhere));
    if (transaction->is_whole) {
        dtkv_spread_deinit (spread);
    }
    cross_transaction_drop_parts (transaction, transaction->is_whole ? 1 : transaction->count);
    dt_assert (transaction->parts[0].group == transaction->home->group);
}

// The length of the shortest path that leads to a part's group.
static size_t s_depth (const cross_transaction_t *transaction, size_t at)
{
    const dtkv_routes_t *table = &transaction->spread.table;
    size_t bytes = at == 0 ? 0 : SIZE_MAX;
    for (size_t i = 0; i < table->count; i++) {
        if (table->hops[i].group == transaction->parts[at].group) {
            bytes = dtkv_least (bytes, table->hops[i].path.bytes);
        }
    }
    return bytes;
}

uint64_t cross_divide_least_index (const cross_transaction_t *transaction, size_t at)
{
    const bool is_heir = dtkv_spread_is_heir (&transaction->spread, transaction->parts[at].group);
    uint64_t least = 0;
    for (size_t other = 1; is_heir && other < transaction->count; other++) {
        // An heir further down may have raised its index since its first vote.
        const cross_part_t *part = &transaction->parts[other];
        const bool is_inner = dtkv_spread_is_heir (&transaction->spread, part->group) &&
                              s_depth (transaction, other) > s_depth (transaction, at);
        least = dtkv_most (least, other == at ? 0 : is_inner ? part->index : part->first_index);
    }
    return least ? least + PROTOCOL_INDEX_DISTANCE / 16 : 0;
}

void cross_divide_again (cross_coordinator_t *self, cross_transaction_t *transaction)
{
    dtkv_spread_t *spread = &transaction->spread;
    dt_buffer_t before = spread->body;
    spread->body = (dt_buffer_t){0};
    dt_buffer_clear (&spread->findings);
    for (size_t at = 0; at < transaction->count; at++) {
        const dt_buffer_t *findings = &transaction->parts[at].findings;
        // The home marks its own cargoes, and checks that they are unchanged.
        if (at > 0 && transaction->secret_sources.bytes > 0) {
            dtkv_piece_mark (dtkv_slice_of (findings), &transaction->secret_sources,
                             &spread->findings);
        } else {
            dt_buffer_append (&spread->findings, findings->data, findings->bytes);
        }
    }
    dtkv_split_deinit (&transaction->split);
    transaction->gives_up = !s_split (self, transaction, NULL);
    const bool has_changed =
        dtkv_slice_compare (dtkv_slice_of (&before), dtkv_slice_of (&spread->body)) != 0;
    for (size_t at = 0; at < transaction->count; at++) {
        cross_part_t *part = &transaction->parts[at];
        part->is_stale |=
            part->state == VOTED &&
            (has_changed || (at > 0 && part->index <= cross_divide_least_index (transaction, at)));
    }
    dt_buffer_deinit (&before);
}

uint16_t cross_divide_write_part (cross_coordinator_t *self, const cross_transaction_t *transaction,
                                  size_t at)
{
    dt_buffer_clear (&self->body);
    return dtkv_split_write (&transaction->split, (uint8_t) at, transaction->outcome.data,
                             &self->body);
}
