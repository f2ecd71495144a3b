#include "transport/net/net_windows.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"

enum {
    PIECE_US = NET_WINDOW_US / 4, // Held writes are released in batches of about this much work.
    BATCH_BYTES = 2048,           // The memory of a batch apart from its requests.
    CONNECTION_SLOTS = 256,
    ESTIMATE_US_MIN = NET_WINDOW_US / NET_WINDOW_OPEN_ENDED_MAX,
};

// It exists while its owner has work in the log. Writes are held only then, so an answer that releases
// them is always on its way.
struct net_window {
    net_window_key_t key;
    net_window_t *next;                 // In its bucket.
    net_load_t in_log;                  // Sent on and not answered yet.
    uint64_t in_log_bytes;              // What these writes are charged.
    net_backlog_t *backlog;             // Of the group; borrowed.
    bool is_strict;                     // As in the last write that was offered.
    uint64_t estimate_us;               // The work of one open-ended write.
    actor_message_t *first, *last;      // Owned: full batches (net_requests_t) that are held back.
    net_batch_t filling;                // Held back after these.
    uint32_t filling_us;                // The work in `filling`.
    size_t held_bytes;                  // The memory of all these.
    uint32_t held_of[CONNECTION_SLOTS]; // Their number, by the hash of their connection.
    uint64_t overtaking_bytes;          // Charged writes that have passed since the last release.
};

static net_window_t **s_find (net_windows_t *self, net_window_key_t key)
{
    net_window_t **link =
        &self->buckets[dt_hash_mix (key.owner + key.incarnation) % NET_WINDOWS_BUCKETS];
    while (*link &&
           ((*link)->key.owner != key.owner || (*link)->key.incarnation != key.incarnation ||
            (*link)->key.of_class != key.of_class)) {
        link = &(*link)->next;
    }
    return link;
}

static void s_remove (net_windows_t *self, net_window_t **link)
{
    net_window_t *window = *link;
    *link = window->next;
    while (window->first) {
        actor_message_t *message = window->first;
        window->first = message->next;
        net_requests_free (message);
    }
    net_batch_deinit (&window->filling);
    self->held_bytes -= window->held_bytes;
    window->backlog->owners--;
    free (window);
}

void net_windows_deinit (net_windows_t *self)
{
    for (size_t i = 0; i < NET_WINDOWS_BUCKETS; i++) {
        while (self->buckets[i]) {
            s_remove (self, &self->buckets[i]);
        }
    }
}

void net_windows_forget (net_windows_t *self, uint32_t incarnation)
{
    for (size_t i = 0; i < NET_WINDOWS_BUCKETS; i++) {
        for (net_window_t **link = &self->buckets[i]; *link;) {
            if ((*link)->key.incarnation == incarnation) {
                s_remove (self, link);
            } else {
                link = &(*link)->next;
            }
        }
    }
}

static bool s_has_room (const net_window_t *window, uint64_t next_us)
{
    const uint64_t us = window->in_log.us + window->in_log.open_ended * window->estimate_us;
    return us == 0 || us + (window->is_strict ? next_us : 0) < NET_WINDOW_US ||
           dt_planted (DT_PLANTED_WINDOW_UNBOUNDED);
}

// Returns the bytes that the write is charged.
static uint64_t s_enter (net_window_t *window, net_weight_t weight, size_t body_bytes)
{
    const uint64_t bytes = weight.is_charged ? body_bytes + NET_CHARGED_BYTES_MORE : 0;
    net_load_add (&window->in_log, weight);
    window->in_log_bytes += bytes;
    window->backlog->bytes += bytes;
    return bytes;
}

static size_t s_request_bytes (const net_request_t *request)
{
    return sizeof *request + request->body_bytes + request->trace_bytes;
}

static uint32_t *s_held_of (net_window_t *window, const net_client_t *client)
{
    const transport_route_t *route = &client->route;
    const uint64_t hash = dt_hash64 (route->data, transport_route_connection_bytes (route), 0);
    return &window->held_of[hash % CONNECTION_SLOTS];
}

net_window_key_t net_windows_choose (net_windows_t *self, const net_client_t *client,
                                     uint32_t incarnation)
{
    const net_class_t own = client->terms.of_class;
    const net_window_key_t key = {net_client_owner (client), incarnation,
                                  own > NET_CLASS_WORK ? own : NET_CLASS_WORK};
    if (own == NET_CLASS_RENEWAL || self->held_bytes == 0) {
        return key;
    }
    const net_window_key_t other = {key.owner, incarnation,
                                    own == NET_CLASS_RELEASE ? NET_CLASS_WORK : NET_CLASS_RELEASE};
    net_window_t *window = *s_find (self, other);
    return window && *s_held_of (window, client) > 0 ? other : key;
}

static void s_close_batch (net_window_t *window)
{
    actor_message_t *message = &net_batch_take (&window->filling)->message;
    message->next = NULL;
    *(window->first ? &window->last->next : &window->first) = message;
    window->last = message;
    window->filling_us = 0;
}

static void s_hold (net_windows_t *self, net_window_t *window, const net_window_write_t *write)
{
    // A short write must not keep a long frame in memory.
    net_batch_place_t place = write->place;
    if (place.frame && write->request->body.bytes < dt_blob_bytes (place.frame) / 2) {
        place.frame = NULL;
    }
    if (!net_batch_fits (&window->filling, write->request, place.frame)) {
        s_close_batch (window);
    }
    net_batch_add (&window->filling, &place, write->client, write->request);
    net_requests_t *requests = window->filling.requests;
    net_request_t *item = &requests->items[requests->count - 1];
    item->weight = write->weight;
    item->weight.us += item->weight.us == 0;
    ++*s_held_of (window, write->client);
    size_t bytes = s_request_bytes (item);
    if (requests->count == 1) {
        requests->received_ns = write->received_ns;
        requests->deadline_ns = write->received_ns + write->request->timeout_ms * INT64_C (1000000);
        bytes += BATCH_BYTES;
    }
    window->held_bytes += bytes;
    self->held_bytes += bytes;
    window->filling_us += item->weight.us;
    if (item->weight.is_open_ended || window->filling_us >= PIECE_US ||
        window->filling.bytes >= net_backlog_limit (window->backlog) / 4) {
        s_close_batch (window);
    }
}

// The work of the batch that is released next. Only a strict window needs to know it.
static uint64_t s_next_us (const net_window_t *window)
{
    const net_requests_t *next = (const net_requests_t *) window->first;
    uint64_t us = next ? 0 : window->filling_us;
    for (uint32_t i = 0; next && window->is_strict && i < next->count; i++) {
        us += next->items[i].weight.us;
    }
    return us;
}

// Only a release renews the allowance for charged writes, so they cannot keep the backlog full.
static bool s_may_overtake (net_window_t *window, const net_window_write_t *write)
{
    const net_backlog_t *backlog = window->backlog;
    if (*s_held_of (window, write->client) > 0) {
        return false;
    }
    return !write->weight.is_charged ||
           (write->request->body.bytes <= NET_WINDOW_MODEST_BYTES &&
            window->overtaking_bytes * backlog->owners < net_backlog_limit (backlog) / 2);
}

net_window_verdict_t net_windows_offer (net_windows_t *self, net_window_key_t key,
                                        const net_window_write_t *write)
{
    net_window_t **link = s_find (self, key);
    net_window_t *window = *link;
    const bool holds = window && window->held_bytes > 0;
    if (!holds && write->weight.us == 0) {
        return NET_WINDOW_PASSED;
    }
    if (!window) {
        window = *link = dt_malloc (sizeof *window);
        *window =
            (net_window_t){.key = key, .backlog = write->backlog, .estimate_us = NET_WINDOW_US};
        window->backlog->owners++;
    }
    window->is_strict = write->is_strict;
    const bool fits =
        !write->weight.is_charged || net_backlog_has_room (window->backlog, window->in_log_bytes);
    const bool is_next = holds ? s_may_overtake (window, write) : fits;
    // A write that overtakes held ones must leave room for them.
    if (is_next && s_has_room (window, write->weight.us + s_next_us (window))) {
        const uint64_t bytes = s_enter (window, write->weight, write->request->body.bytes);
        window->overtaking_bytes += holds ? bytes : 0;
        return NET_WINDOW_PASSED;
    }
    if (holds && write->client->terms.of_class <= NET_CLASS_WORK &&
        (window->held_bytes >= NET_WINDOW_HELD_BYTES_MAX ||
         self->held_bytes >= NET_WINDOWS_HELD_BYTES_MAX)) {
        return NET_WINDOW_FULL;
    }
    s_hold (self, window, write);
    return NET_WINDOW_HELD;
}

void net_windows_answered (net_windows_t *self, net_window_key_t key, const net_refund_t *refund,
                           int64_t now_ns)
{
    const net_load_t *load = &refund->load;
    net_window_t *window = *s_find (self, key);
    dt_assert (window);
    dt_assert (window->in_log.us >= load->us);
    dt_assert (window->in_log.open_ended >= load->open_ended);
    dt_assert (window->in_log_bytes >= refund->use.bytes);
    net_backlog_answered (window->backlog, refund->use.bytes, now_ns);
    window->in_log_bytes -= refund->use.bytes;
    window->in_log.us -= load->us;
    window->in_log.open_ended -= load->open_ended;
    if (load->longest_us > 0) {
        // The estimate rises at once, but one cheap write does not open the window all the way.
        uint64_t least_us = window->estimate_us / 4;
        least_us = least_us > ESTIMATE_US_MIN ? least_us : ESTIMATE_US_MIN;
        window->estimate_us = load->longest_us > least_us ? load->longest_us : least_us;
    }
}

net_requests_t *net_windows_release (net_windows_t *self, net_window_key_t key)
{
    net_window_t **link = s_find (self, key);
    net_window_t *window = *link;
    dt_assert (window);
    if (window->held_bytes == 0 && window->in_log.us == 0) {
        s_remove (self, link);
        return NULL;
    }
    if (window->held_bytes == 0 || !s_has_room (window, s_next_us (window)) ||
        !net_backlog_has_room (window->backlog, window->in_log_bytes)) {
        return NULL;
    }
    if (!window->first) {
        s_close_batch (window);
    }
    net_requests_t *requests = (net_requests_t *) window->first;
    window->first = window->first->next;
    size_t bytes = BATCH_BYTES;
    for (uint32_t i = 0; i < requests->count; i++) {
        s_enter (window, requests->items[i].weight, requests->items[i].body_bytes);
        bytes += s_request_bytes (&requests->items[i]);
        --*s_held_of (window, &requests->clients[requests->items[i].client]);
    }
    window->overtaking_bytes = 0;
    window->held_bytes -= bytes;
    self->held_bytes -= bytes;
    return requests;
}
