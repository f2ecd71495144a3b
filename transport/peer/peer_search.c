#include "transport/peer/peer_search.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"

enum {
    RECORDED_MAX = 8, // Different recorded endpoints that are tried.
    CANDIDATES_MAX = RECORDED_MAX + PEER_OFFERS + 3,
};

typedef struct {
    const char *endpoints[CANDIDATES_MAX]; // They point into the search.
    size_t count;
    size_t recorded; // So many of the first are recorded or announced.
} s_candidates_t;

uint32_t peer_records_add (peer_records_t *self, const peer_address_t *address)
{
    uint32_t place = self->count;
    for (uint32_t i = self->count; i-- > 0;) {
        peer_record_t *record = &self->items[i];
        if (record->references > 0 && peer_address_equals (&record->address, address)) {
            record->references++;
            return i;
        }
        place = record->references == 0 ? i : place;
    }
    if (place == self->count) {
        self->items = dt_realloc (self->items, ++self->count * sizeof *self->items);
    }
    self->items[place] = (peer_record_t){.address = *address, .references = 1};
    return place;
}

void peer_records_drop (peer_records_t *self, uint32_t place)
{
    dt_assert (place < self->count);
    dt_assert (self->items[place].references > 0);
    self->items[place].references--;
}

void peer_records_deinit (peer_records_t *self)
{
    free (self->items);
    *self = (peer_records_t){0};
}

// The endpoint that a record stands for.
static const char *s_resolve (const peer_search_t *self, uint32_t place)
{
    const peer_records_t *records = &self->records;
    return place < records->count && records->items[place].references > 0
               ? peer_announcement_resolve (&self->newest, PEER_FOR_NODES,
                                            records->items[place].address.peer)
               : "";
}

// `count` if the endpoint is not listed.
static size_t s_place (const s_candidates_t *list, const char *endpoint)
{
    size_t place = 0;
    while (place < list->count && strcmp (list->endpoints[place], endpoint) != 0) {
        place++;
    }
    return place;
}

static void s_add (s_candidates_t *list, const char *endpoint)
{
    if (*endpoint && s_place (list, endpoint) == list->count) {
        dt_assert (list->count < CANDIDATES_MAX);
        list->endpoints[list->count++] = endpoint;
    }
}

static s_candidates_t s_list (const peer_search_t *self)
{
    s_candidates_t list = {0};
    s_add (&list, s_resolve (self, self->preferred));
    for (uint32_t i = 0; i < self->records.count && list.count + 2 <= RECORDED_MAX; i++) {
        const peer_record_t *record = &self->records.items[i];
        s_add (&list, s_resolve (self, i));
        // The announcement may be that of a former node with the same id.
        s_add (&list, record->references > 0 && record->is_unbound ? record->address.peer : "");
    }
    s_add (&list, self->newest.address.peer);
    list.recorded = list.count;
    // This is not resolved, because the node may have returned to an address that it had left.
    s_add (&list, self->hint.peer);
    for (size_t i = 0; i < PEER_OFFERS; i++) {
        s_add (&list, self->offers[i]);
    }
    s_add (&list, self->lead);
    return list;
}

const char *peer_search_first (const peer_search_t *self)
{
    const s_candidates_t list = s_list (self);
    return list.count > 0 ? list.endpoints[0] : "";
}

bool peer_search_has (const peer_search_t *self, const char *endpoint)
{
    const s_candidates_t list = s_list (self);
    return s_place (&list, endpoint) < list.count;
}

bool peer_search_is_recorded (const peer_search_t *self, const char *endpoint)
{
    const s_candidates_t list = s_list (self);
    return s_place (&list, endpoint) < list.recorded;
}

static uint64_t s_hash (const char *endpoint)
{
    return dt_hash64 (endpoint, strlen (endpoint), 0) | 1;
}

void peer_search_begin (peer_search_t *self)
{
    self->is_seeking = true;
    self->rounds = 0;
    for (uint32_t i = 0; i < self->records.count; i++) {
        self->records.items[i].failed = 0;
    }
}

// A failure says something about the address only while the node is known to be running.
const char *peer_search_fail (peer_search_t *self, const char *endpoint)
{
    for (uint32_t i = 0; self->is_seeking && i < self->records.count; i++) {
        if (strcmp (s_resolve (self, i), endpoint) == 0) {
            self->records.items[i].failed = s_hash (endpoint);
        }
    }
    const s_candidates_t list = s_list (self);
    const size_t next = s_place (&list, endpoint) + 1;
    if (next < list.count) {
        return list.endpoints[next];
    }
    self->rounds += list.count > 1;
    return list.count > 0 ? list.endpoints[0] : endpoint;
}

void peer_search_succeed (peer_search_t *self, const char *endpoint)
{
    self->is_seeking = false;
    self->rounds = 0;
    for (uint32_t i = 0; i < self->records.count; i++) {
        if (strcmp (s_resolve (self, i), endpoint) == 0) {
            self->records.items[i].failed = 0;
            self->preferred = i;
        }
    }
}

peer_reach_t peer_search_report (const peer_search_t *self, const char *endpoint)
{
    const bool is_hint = strcmp (self->hint.peer, endpoint) == 0;
    peer_reach_t reach = {.reached = peer_address_of (endpoint, is_hint ? self->hint.service : "")};
    for (uint32_t i = 0; i < self->records.count; i++) {
        const peer_record_t *record = &self->records.items[i];
        if (record->references == 0) {
            continue;
        }
        peer_address_t address = record->address;
        (void) peer_announcement_apply (&self->newest, address.peer, address.service);
        if (strcmp (address.peer, endpoint) == 0) {
            reach.reached = *address.service ? address : reach.reached;
        } else if (record->failed == s_hash (address.peer) && !*reach.failed.service) {
            reach.failed = address;
        }
    }
    return reach;
}
