#include "dtkv/service/tree/document_clocks.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/dt_client_group.h"
#include "dtkv/service/cluster/admin_link.h"
#include "dtkv/service/cluster/admin_node.h"
#include "dtkv/service/service_retry.h"

enum {
    ASK_MS = 2000,
    SAMPLES_MAX = 3,
    EXACT_MS = 5,   // After such a round trip, another sample is of no use.
    QUICK_MS = 200, // Two slower round trips together cannot show that clocks agree.
};

// A node's wall clock minus the monotonic clock here lies between two bounds.
typedef struct {
    uint32_t node_id;
    bool is_known;
    int64_t least_ms, most_ms;
    int64_t jump_ms; // By which it has jumped lately.
} s_reading_t;

static bool s_find_number (const dt_result_t *result, const char *name, int64_t *number)
{
    dt_iterator_t items;
    const bool has_items = dt_result_status (result, &items);
    for (dt_status_item_t item; has_items && dt_status_item_next (&items, &item);) {
        if (admin_says (item.name, name)) {
            *number = (int64_t) item.number;
            return item.number < INT64_MAX / 4;
        }
    }
    return false;
}

static s_reading_t s_sample (dt_client_t *client, uint32_t group, uint32_t node_id)
{
    const dt_call_options_t options = {.group = group, .timeout_ms = ASK_MS};
    dt_result_t *result = NULL;
    int64_t wall_ms = 0, jump_ms = 0, ahead_node = 0;
    const int64_t before_ms = (int64_t) service_now_ms ();
    const int code = client_group_status (client, &options, &result);
    const bool is_known = code == DT_SUCCESS && result->node_id == node_id &&
                          s_find_number (result, "wall_ms", &wall_ms);
    // The same alarm tells of another node that is ahead, which is measured here anyway.
    if (is_known && s_find_number (result, "clock_ahead_node", &ahead_node) && ahead_node == 0) {
        (void) s_find_number (result, "clock_jump_ms", &jump_ms);
    }
    dt_result_free (&result);
    // Both clocks are rounded down.
    return (s_reading_t){node_id, is_known, wall_ms - (int64_t) service_now_ms () - 1,
                         wall_ms - before_ms + 1, jump_ms};
}

static int64_t s_width_ms (s_reading_t reading)
{
    return reading.most_ms - reading.least_ms;
}

static s_reading_t s_measure (dt_client_t *client, uint32_t group, uint32_t node_id)
{
    s_reading_t best = s_sample (client, group, node_id);
    for (int i = 1; i < SAMPLES_MAX && best.is_known && s_width_ms (best) > EXACT_MS; i++) {
        const s_reading_t next = s_sample (client, group, node_id);
        best = next.is_known && s_width_ms (next) < s_width_ms (best) ? next : best;
    }
    return best;
}

// The caller's own node may have no address that works from here.
static s_reading_t s_ask (service_caller_t *caller, uint32_t group, const dt_group_node_t *node)
{
    s_reading_t reading = {.node_id = node->id};
    if (node->id == caller->limits.node_id) {
        reading = s_measure (caller->client, group, node->id);
    }
    admin_link_t link;
    if (!reading.is_known && admin_link_try (&link, &caller->cluster, node->service)) {
        reading = s_measure (link.client, group, node->id);
        admin_link_close (&link);
    }
    return reading;
}

typedef struct {
    uint32_t id;
    dt_group_t config;
} s_group_t;

static s_reading_t s_read (document_clocks_t *self, const s_group_t *group, uint32_t node_id)
{
    s_reading_t reading;
    for (size_t at = 0; at < self->readings.bytes; at += sizeof reading) {
        memcpy (&reading, self->readings.data + at, sizeof reading);
        if (reading.node_id == node_id) {
            return reading;
        }
    }
    reading = (s_reading_t){.node_id = node_id};
    for (uint32_t i = 0; i < group->config.members_count; i++) {
        if (group->config.members[i].id == node_id) {
            reading = s_ask (self->caller, group->id, &group->config.members[i]);
        }
    }
    dt_buffer_append (&self->readings, &reading, sizeof reading);
    return reading;
}

static bool s_get_group (service_caller_t *caller, uint32_t id, s_group_t *group)
{
    const dt_call_options_t options = {.group = id, .timeout_ms = ASK_MS};
    dt_result_t *result = NULL;
    group->id = id;
    const bool is_known = dt_client_group_get (caller->client, &options, &result) == DT_SUCCESS &&
                          dt_result_group (result, &group->config);
    dt_result_free (&result);
    return is_known;
}

// While the members change, the leader can come from either list.
static uint32_t s_voter_at (const s_group_t *group, uint32_t place)
{
    const dt_node_ids_t *now = &group->config.voters, *next = &group->config.next_voters;
    if (place < now->count) {
        return now->ids[place];
    }
    return place - now->count < next->count ? next->ids[place - now->count] : 0;
}

static uint64_t s_behind_ms (s_reading_t first, s_reading_t other)
{
    const bool is_quick = s_width_ms (first) + s_width_ms (other) <= QUICK_MS;
    const bool seems_level = is_quick && first.least_ms <= other.most_ms;
    return seems_level || first.most_ms <= other.least_ms
               ? 0
               : (uint64_t) (first.most_ms - other.least_ms);
}

static uint64_t s_error_ms (s_reading_t first, s_reading_t other)
{
    if (first.node_id == other.node_id) {
        return (uint64_t) first.jump_ms;
    }
    const uint64_t behind_ms = s_behind_ms (first, other), ahead_ms = s_behind_ms (other, first);
    return (behind_ms > ahead_ms ? behind_ms : ahead_ms) +
           (uint64_t) (first.jump_ms + other.jump_ms);
}

bool document_clocks_apart (document_clocks_t *self, uint32_t other, uint64_t *apart_ms)
{
    s_group_t *groups = dt_zalloc (2, sizeof *groups);
    const bool has_groups = s_get_group (self->caller, self->group, &groups[0]) &&
                            s_get_group (self->caller, other, &groups[1]);
    bool has_all = has_groups;
    *apart_ms = 0;
    for (uint32_t i = 0, first_id; has_groups && (first_id = s_voter_at (&groups[0], i)); i++) {
        for (uint32_t j = 0, other_id; (other_id = s_voter_at (&groups[1], j)); j++) {
            const s_reading_t first = s_read (self, &groups[0], first_id);
            const s_reading_t second = s_read (self, &groups[1], other_id);
            const bool is_known = first.is_known && second.is_known;
            const uint64_t error_ms = is_known ? s_error_ms (first, second) : 0;
            has_all = has_all && (is_known || first_id == other_id);
            *apart_ms = error_ms > *apart_ms ? error_ms : *apart_ms;
        }
    }
    free (groups);
    return has_all;
}

void document_clocks_explain (uint64_t apart_ms, dt_buffer_t *text)
{
    if (apart_ms > 0) {
        dt_buffer_printf (text,
                          ". The nodes' clocks differ by up to %.3f s, or have jumped that far; "
                          "check time synchronization",
                          (double) apart_ms / 1000);
    }
}

int document_clocks_fail (service_caller_t *caller, dt_bytes_t path, int code,
                          const dt_result_t *result, uint64_t apart_ms)
{
    if (!result || result->message.bytes == 0) {
        return caller->fail (caller, path, code, result);
    }
    dt_buffer_t text = {0};
    dt_buffer_append (&text, result->message.data, result->message.bytes);
    document_clocks_explain (apart_ms, &text);
    dt_result_t explained = *result;
    explained.message = dt_bytes (text.data, text.bytes);
    const int rc = caller->fail (caller, path, code, &explained);
    dt_buffer_deinit (&text);
    return rc;
}

void document_clocks_deinit (document_clocks_t *self)
{
    dt_buffer_deinit (&self->readings);
}
