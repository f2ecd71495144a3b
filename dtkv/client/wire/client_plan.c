#include "dtkv/client/wire/client_plan.h"

#include <stddef.h>
#include <string.h>

#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_admin.h"

enum { SKIP_DEPTH = 4 };

// --- reading -------------------------------------------------------------------------------------

typedef void (s_read_fn) (msgpack_cursor_t *cursor, void *value);

// A name of a map and the member of a struct that it is read into.
typedef struct {
    const char *name;
    s_read_fn *read;
    size_t place;
} s_field_t;

// clang-format off
#define OF_NODE(name, read)  {#name, read, offsetof (dt_group_node_t, name)}
#define OF_GROUP(name, read) {#name, read, offsetof (dt_group_t, name)}
// clang-format on

static void s_read_map (msgpack_cursor_t *cursor, const s_field_t *fields, size_t count, void *into)
{
    uint32_t pairs = msgpack_cursor_map (cursor);
    for (uint32_t i = 0; i < pairs && cursor->rc == 0; i++) {
        msgpack_slice_t name = msgpack_cursor_bytes (cursor);
        size_t at = 0;
        while (at < count && (strlen (fields[at].name) != name.bytes ||
                              memcmp (fields[at].name, name.data, name.bytes) != 0)) {
            at++;
        }
        if (at < count) {
            fields[at].read (cursor, (char *) into + fields[at].place);
        } else {
            msgpack_cursor_skip (cursor, SKIP_DEPTH); // of a later version
        }
    }
}

static void s_number (msgpack_cursor_t *cursor, void *value)
{
    *(uint64_t *) value = msgpack_cursor_uint (cursor);
}

static void s_id (msgpack_cursor_t *cursor, void *value)
{
    *(uint32_t *) value = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
}

static void s_switch (msgpack_cursor_t *cursor, void *value)
{
    *(bool *) value = msgpack_cursor_bool (cursor);
}

static void s_endpoint (msgpack_cursor_t *cursor, void *value)
{
    protocol_text_read (cursor, value, DT_GROUP_ENDPOINT_BYTES_MAX + 1);
}

static void s_state (msgpack_cursor_t *cursor, void *value)
{
    protocol_text_read (cursor, value, sizeof ((dt_group_node_t *) 0)->state);
}

// How many elements follow, of those a list has room for.
static uint32_t s_count (msgpack_cursor_t *cursor)
{
    uint32_t count = msgpack_cursor_array (cursor);
    if (count > DT_GROUP_NODES_MAX) {
        msgpack_cursor_fail (cursor);
        return 0;
    }
    return count;
}

static void s_ids (msgpack_cursor_t *cursor, void *value)
{
    dt_node_ids_t *list = value;
    list->count = s_count (cursor);
    for (uint32_t i = 0; i < list->count; i++) {
        s_id (cursor, &list->ids[i]);
    }
}

static void s_members (msgpack_cursor_t *cursor, void *value)
{
    static const s_field_t fields[] = {
        OF_NODE (id, s_id),          OF_NODE (peer, s_endpoint),    OF_NODE (service, s_endpoint),
        OF_NODE (state, s_state),    OF_NODE (active, s_switch),    OF_NODE (repairing, s_switch),
        OF_NODE (match, s_number),   OF_NODE (next, s_number),      OF_NODE (last, s_number),
        OF_NODE (applied, s_number), OF_NODE (in_flight, s_number), OF_NODE (directory, s_number),
        OF_NODE (succeeds, s_id),
    };
    dt_group_t *group = value;
    group->members_count = s_count (cursor);
    for (uint32_t i = 0; i < group->members_count && cursor->rc == 0; i++) {
        dt_group_node_t *member = &group->members[i];
        s_read_map (cursor, fields, sizeof fields / sizeof *fields, member);
        member->followed = *member->state != 0;
    }
}

static void s_settings (msgpack_cursor_t *cursor, void *value)
{
    dt_group_t *group = value;
    uint32_t count = msgpack_cursor_array (cursor);
    for (uint32_t i = 0; i < count && cursor->rc == 0; i++) {
        uint32_t elements = msgpack_cursor_array (cursor);
        msgpack_slice_t name = msgpack_cursor_bytes (cursor);
        uint64_t number = msgpack_cursor_uint (cursor);
        bool given = msgpack_cursor_bool (cursor);
        for (uint32_t j = 3; j < elements && cursor->rc == 0; j++) {
            msgpack_cursor_skip (cursor, SKIP_DEPTH);
        }
        int at =
            cursor->rc == 0 ? protocol_setting_find ((const char *) name.data, name.bytes) : -1;
        // Settings that only a later version knows are skipped. Those that an older node lacks are
        // absent.
        if (at >= 0 && group->settings_count < DT_GROUP_SETTINGS_MAX) {
            group->settings[group->settings_count++] =
                (dt_group_setting_t){group_settings_table[at].name, number, given};
        }
    }
}

// The reply to config_get.
typedef struct {
    dt_group_t group; // first: its fields are read in their places
    dt_node_ids_t readers;
} s_reply_t;

bool client_plan_read (msgpack_slice_t body, dt_group_t *group)
{
    static const s_field_t fields[] = {
        OF_GROUP (index, s_number),       OF_GROUP (term, s_number),
        OF_GROUP (leader, s_id),          OF_GROUP (joint, s_switch),
        OF_GROUP (auto_commit, s_switch), OF_GROUP (voters, s_ids),
        OF_GROUP (observers, s_ids),      OF_GROUP (next_voters, s_ids),
        OF_GROUP (next_observers, s_ids), {"members", s_members, 0},
        {"settings", s_settings, 0},      {"readers", s_ids, offsetof (s_reply_t, readers)},
    };
    s_reply_t reply = {0};
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    s_read_map (&cursor, fields, sizeof fields / sizeof *fields, &reply);
    *group = reply.group;
    for (uint32_t i = 0; i < group->members_count; i++) {
        for (uint32_t j = 0; j < reply.readers.count; j++) {
            group->members[i].reads |= group->members[i].id == reply.readers.ids[j];
        }
    }
    return msgpack_cursor_finished (&cursor);
}

// --- writing -------------------------------------------------------------------------------------

void client_plan_write (dt_buffer_t *body, const dt_group_plan_t *plan)
{
    msgpack_write_array (body, plan->index ? 6 : plan->settings_count ? 5 : 4);
    protocol_ids_write (body, plan->voters.ids, plan->voters.count);
    protocol_ids_write (body, plan->observers.ids, plan->observers.count);
    msgpack_write_array (body, plan->members_count);
    for (uint32_t i = 0; i < plan->members_count; i++) {
        const dt_group_node_t *node = &plan->members[i];
        protocol_place_write (body, node->id, node->peer, node->service,
                              plan->flags & DT_GROUP_SUCCEED ? node->succeeds : 0);
    }
    msgpack_write_uint (body, plan->flags);
    if (plan->index || plan->settings_count) {
        client_plan_write_settings (body, plan->settings, plan->settings_count);
    }
    if (plan->index) {
        msgpack_write_uint (body, plan->index);
    }
}

void client_plan_write_settings (dt_buffer_t *body, const dt_group_setting_t *settings,
                                 size_t count)
{
    msgpack_write_array (body, (uint32_t) count);
    for (size_t i = 0; i < count; i++) {
        msgpack_write_array (body, 2);
        msgpack_write_text (body, settings[i].name);
        if (settings[i].given) {
            msgpack_write_uint (body, settings[i].value);
        } else {
            msgpack_write_nil (body);
        }
    }
}

bool dt_result_group (const dt_result_t *result, dt_group_t *group)
{
    dt_group_t read;
    bool sound = client_plan_read ((msgpack_slice_t){result->body.data, result->body.bytes}, &read);
    if (sound) {
        *group = read;
    }
    return sound;
}
