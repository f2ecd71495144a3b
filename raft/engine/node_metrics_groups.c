#include <inttypes.h>
#include <stdio.h>

#include "base/dt_error.h"
#include "raft/engine/node_metrics.h"
#include "raft/engine/node_metrics_names.h"
#include "transport/protocol/protocol_hello.h"
#include "transport/protocol/protocol_operation.h"

static bool s_is (msgpack_slice_t text, const char *other)
{
    return text.bytes == strlen (other) && memcmp (text.data, other, text.bytes) == 0;
}

// --- status --------------------------------------------------------------------------------------

// Of texts those are metrics that tell whether all is well. False: this one is none.
static bool s_judge (const protocol_status_item_t *item, const char **suffix, double *value)
{
    if (s_is (item->name, "role")) {
        *suffix = "_leader";
        *value = s_is (item->text, "leader");
        return true;
    }
    *suffix = "_ok";
    *value = s_is (item->text, "ok");
    return s_is (item->name, "disk") || s_is (item->name, "clocks") || s_is (item->name, "writes");
}

static bool s_is_name (const protocol_status_item_t *item)
{
    return s_is (item->name, "digest") || s_is (item->name, "compared_digest") ||
           s_is (item->name, "group") || s_is (item->name, "node");
}

static void s_add_item (metrics_text_t *text, const char *labels,
                        const protocol_status_item_t *item)
{
    double value = (double) item->number;
    if (item->kind == MSGPACK_KIND_NEGATIVE) {
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, item->raw.data, item->raw.bytes);
        value = (double) msgpack_cursor_int (&cursor);
    } else if (item->kind != MSGPACK_KIND_UINT && item->kind != MSGPACK_KIND_BOOL &&
               item->kind != MSGPACK_KIND_BYTES) {
        return;
    }
    const char *suffix = "";
    if (s_is_name (item) || s_is (item->name, "snapshot_alarms") || // It is a metric of the node.
        s_is (item->name, "clock_jump_ms") ||                       // So is this.
        s_is (item->name, "clock_ahead_node") || s_is (item->name, "wall_ms") ||
        (item->kind == MSGPACK_KIND_BYTES && !s_judge (item, &suffix, &value))) {
        return;
    }
    const metrics_item_t *known = metrics_item (item->name.data, item->name.bytes);
    if (known && (value != 0 || !known->may_lack)) {
        metrics_add_labelled (text, known->metric, labels, value * known->scale);
    }
    if (!known || known->plainly) {
        char name[METRICS_NAME_BYTES];
        snprintf (name, sizeof name, "group_%.*s%s", (int) item->name.bytes,
                  (const char *) item->name.data, suffix);
        metrics_add_labelled (text, name, labels, value);
    }
}

static const char *s_complaint (const protocol_status_item_t *item)
{
    if (s_is (item->name, "leader") && item->number == 0) {
        return "no leader is known";
    }
    if (s_is (item->name, "disk_full") && item->number != 0) {
        return "the disk is full";
    }
    if (s_is (item->name, "repairing") && item->number != 0) {
        return "the replica is repairing its log";
    }
    if (s_is (item->name, "behind") && item->number != 0) {
        return "the replica is far behind the other voters";
    }
    if (s_is (item->name, "astray") && item->number != 0) {
        return "the replica has diverged and is waiting for a snapshot";
    }
    return NULL;
}

// Whether a field of the status is true, or a number other than 0.
static bool s_has (msgpack_slice_t status, const char *name)
{
    return protocol_status_find (status, name).number != 0;
}

// The last committed entry if this node leads the group, else 0.
static uint64_t s_add_status (metrics_text_t *text, uint32_t group, const char *labels,
                              msgpack_slice_t status, dt_buffer_t *complaints)
{
    bool leads = false;
    uint64_t commit = 0;
    msgpack_cursor_t items;
    protocol_status_item_t item;
    int left = protocol_status_read_open (&items, status);
    for (; left > 0 && protocol_status_read_next (&items, &item) == 0; left--) {
        s_add_item (text, labels, &item);
        leads = leads || (s_is (item.name, "role") && s_is (item.text, "leader"));
        commit = s_is (item.name, "commit_index") ? item.number : commit;
        const char *complaint = s_complaint (&item);
        if (complaint) {
            dt_buffer_printf (complaints, "group %" PRIu32 ": %s\n", group, complaint);
        }
    }
    return leads ? commit : 0;
}

// --- members -------------------------------------------------------------------------------------

// What a leader knows of the others. One that is down, or cut off, does not tell itself how far it
// is behind.
static void s_add_member (metrics_text_t *text, uint32_t group_id, uint64_t commit,
                          msgpack_slice_t member)
{
    if (protocol_status_find (member, "state").text.bytes > 0) {
        char labels[64];
        snprintf (labels, sizeof labels, "group=\"%" PRIu32 "\",member=\"%" PRIu64 "\"", group_id,
                  protocol_status_find (member, "id").number);
        const uint64_t match = protocol_status_find (member, "match").number;
        metrics_add_labelled (text, "group_member_active", labels, s_has (member, "active"));
        metrics_add_labelled (text, "group_member_behind_entries", labels,
                              commit > match ? (double) (commit - match) : 0);
    }
}

// Returns whether this node is the only member.
static bool s_ask_members (metrics_text_t *text, const metrics_groups_t *groups, uint32_t group_id,
                           uint64_t commit)
{
    dt_buffer_t body = {0};
    bool is_alone = false;
    if (!groups->ask (groups->client, PROTOCOL_CONFIG_GET, group_id, &body)) {
        const msgpack_slice_t members =
            protocol_status_find ((msgpack_slice_t){body.data, body.bytes}, "members").raw;
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, members.data, members.bytes);
        const uint32_t count = msgpack_cursor_array (&cursor);
        for (uint32_t i = 0; i < count; i++) {
            s_add_member (text, group_id, commit,
                          msgpack_cursor_object (&cursor, PROTOCOL_DEPTH_MAX));
        }
        is_alone = count <= 1;
    }
    dt_buffer_deinit (&body);
    return is_alone;
}

// --- groups --------------------------------------------------------------------------------------

// Returns whether the replica is in transit. Its complaints then go to `excused`.
static bool s_add_group (metrics_text_t *text, const metrics_groups_t *groups, uint32_t group,
                         metrics_hosted_t *sum, dt_buffer_t *excused)
{
    char labels[32];
    snprintf (labels, sizeof labels, "group=\"%" PRIu32 "\"", group);
    dt_buffer_t body = {0};
    bool late = groups->env->now_ns (groups->env) >= groups->deadline_ns;
    const char *failure = late ? dt_error_text (DT_ERR_TIMEOUT)
                               : groups->ask (groups->client, PROTOCOL_STATUS, group, &body);
    const msgpack_slice_t status = {body.data, body.bytes};
    bool good = !failure;
    metrics_add_labelled (text, "group_up", labels, good);
    if (!good) {
        sum->silent++;
        dt_buffer_printf (groups->complaints, "group %" PRIu32 ": %s\n", group, failure);
    }
    bool is_in_transit = good && (s_has (status, "joining") || s_has (status, "retired"));
    dt_buffer_t *complaints = is_in_transit ? excused : groups->complaints;
    uint64_t commit = good ? s_add_status (text, group, labels, status, complaints) : 0;
    if (commit > 0) {
        sum->led++;
        sum->led_alone += s_ask_members (text, groups, group, commit);
        if (groups->topic_groups && s_has (status, "topics")) {
            dt_buffer_append (groups->topic_groups, &group, sizeof group);
        }
    }
    dt_buffer_deinit (&body);
    return is_in_transit;
}

metrics_hosted_t metrics_add_groups (metrics_text_t *text, const metrics_groups_t *groups)
{
    dt_buffer_t body = {0};
    metrics_hosted_t sum = {0};
    uint32_t in_transit = 0;
    dt_buffer_t excused = {0};
    const char *failure = groups->ask (groups->client, PROTOCOL_GROUP_LIST, 0, &body);
    if (!failure) {
        sum.is_listed = true;
        msgpack_cursor_t list;
        msgpack_cursor_init (&list, body.data, body.bytes);
        for (const uint32_t count = msgpack_cursor_array (&list); sum.count < count; sum.count++) {
            msgpack_cursor_t hosted = list; // [ group, state, ... ]
            msgpack_cursor_skip (&list, PROTOCOL_DEPTH_MAX);
            (void) msgpack_cursor_array (&hosted);
            const uint32_t group = (uint32_t) msgpack_cursor_uint (&hosted);
            in_transit += s_add_group (text, groups, group, &sum, &excused);
        }
    } else {
        dt_buffer_printf (groups->complaints, "node: %s\n", failure);
    }
    // A move must not take a serving node out of a load balancer. But a node that was started for
    // certain groups, and is a member of none, has nothing to offer.
    if (groups->needs_group && in_transit == sum.count && excused.bytes > 0) {
        dt_buffer_append (groups->complaints, excused.data, excused.bytes);
    }
    dt_buffer_deinit (&excused);
    metrics_add (text, "groups", sum.count);
    dt_buffer_deinit (&body);
    return sum;
}
