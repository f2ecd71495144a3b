// Calls about groups.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_group.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/wire/client_plan.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_admin.h"

// Send a body and free it.
static int s_ask (dt_client_t *self, dt_admin_t operation, dt_buffer_t *body,
                  const dt_call_options_t *options, dt_result_t **result_p)
{
    int code =
        dt_client_admin (self, operation, dt_bytes (body->data, body->bytes), options, result_p);
    dt_buffer_deinit (body);
    return code;
}

static int s_ask_number (dt_client_t *self, dt_admin_t operation, uint64_t number,
                         const dt_call_options_t *options, dt_result_t **result_p)
{
    dt_buffer_t body = {0};
    protocol_number_write (&body, number);
    return s_ask (self, operation, &body, options, result_p);
}

static int s_ask_nothing (dt_client_t *self, dt_admin_t operation, const dt_call_options_t *options,
                          dt_result_t **result_p)
{
    return dt_client_admin (self, operation, dt_bytes (NULL, 0), options, result_p);
}

static msgpack_slice_t s_body (const dt_result_t *result)
{
    return (msgpack_slice_t){result->body.data, result->body.bytes};
}

// --- a group -------------------------------------------------------------------------------------

uint64_t dt_group_machine (const char *name)
{
    return protocol_setting_name_value (name);
}

int dt_client_group_get (dt_client_t *self, const dt_call_options_t *options,
                         dt_result_t **result_p)
{
    return s_ask_nothing (self, DT_ADMIN_CONFIG_GET, options, result_p);
}

int dt_client_group_set (dt_client_t *self, const dt_group_setting_t *settings, size_t count,
                         const dt_call_options_t *options, dt_result_t **result_p)
{
    dt_buffer_t body = {0};
    client_plan_write_settings (&body, settings, count);
    return s_ask (self, DT_ADMIN_CONFIG_SET, &body, options, result_p);
}

// --- members -------------------------------------------------------------------------------------

static bool s_is_text (const char *text)
{
    return memchr (text, 0, DT_GROUP_ENDPOINT_BYTES_MAX + 1) != NULL;
}

// Whether a plan can be written. Only a new group is given settings.
static bool s_is_sound (const dt_group_plan_t *plan, dt_admin_t operation)
{
    if (plan->voters.count > DT_GROUP_NODES_MAX || plan->observers.count > DT_GROUP_NODES_MAX ||
        plan->members_count > DT_GROUP_NODES_MAX ||
        plan->settings_count > (operation == DT_ADMIN_GROUP_ADD ? DT_GROUP_SETTINGS_MAX : 0)) {
        return false;
    }
    for (uint32_t i = 0; i < plan->members_count; i++) {
        if (!s_is_text (plan->members[i].peer) || !s_is_text (plan->members[i].service)) {
            return false;
        }
    }
    return true;
}

static int s_ask_plan (dt_client_t *self, dt_admin_t operation, const dt_group_plan_t *plan,
                       const dt_call_options_t *options, dt_result_t **result_p)
{
    if (result_p) {
        *result_p = NULL;
    }
    if (!s_is_sound (plan, operation)) {
        return client_refuse (DT_INVALID,
                              "the plan for the group lists too many nodes or settings, or one of "
                              "its endpoints is not NUL-terminated");
    }
    dt_buffer_t body = {0};
    client_plan_write (&body, plan);
    return s_ask (self, operation, &body, options, result_p);
}

int dt_client_group_change (dt_client_t *self, const dt_group_plan_t *plan,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    return s_ask_plan (self, DT_ADMIN_CONFIG_PREPARE, plan, options, result_p);
}

int dt_client_group_commit (dt_client_t *self, uint64_t joint_index,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    return s_ask_number (self, DT_ADMIN_CONFIG_COMMIT, joint_index, options, result_p);
}

int dt_client_group_abort (dt_client_t *self, uint64_t joint_index,
                           const dt_call_options_t *options, dt_result_t **result_p)
{
    return s_ask_number (self, DT_ADMIN_CONFIG_ABORT, joint_index, options, result_p);
}

int dt_client_group_transfer (dt_client_t *self, uint32_t node, const dt_call_options_t *options,
                              uint32_t *leader, dt_result_t **result_p)
{
    dt_result_t *result = NULL;
    int code = s_ask_number (self, DT_ADMIN_TRANSFER_LEADER, node, options, &result);
    uint64_t number = 0;
    if (result && dt_code_is_success (code) && leader &&
        protocol_number_read (s_body (result), &number) == 0) {
        *leader = (uint32_t) number;
    }
    if (result_p) {
        *result_p = result;
    } else {
        dt_result_free (&result);
    }
    return code;
}

// --- nodes ---------------------------------------------------------------------------------------

int dt_client_group_add (dt_client_t *self, const dt_group_plan_t *plan,
                         const dt_call_options_t *options, dt_result_t **result_p)
{
    return s_ask_plan (self, DT_ADMIN_GROUP_ADD, plan, options, result_p);
}

int dt_client_group_remove (dt_client_t *self, const dt_call_options_t *options,
                            dt_result_t **result_p)
{
    return s_ask_nothing (self, DT_ADMIN_GROUP_REMOVE, options, result_p);
}

int dt_client_group_restart (dt_client_t *self, const dt_call_options_t *options,
                             dt_result_t **result_p)
{
    return s_ask_nothing (self, DT_ADMIN_GROUP_RESTART, options, result_p);
}

int dt_client_group_list (dt_client_t *self, const dt_call_options_t *options,
                          dt_result_t **result_p)
{
    return s_ask_nothing (self, DT_ADMIN_GROUP_LIST, options, result_p);
}

int dt_client_snapshot_read (dt_client_t *self, uint64_t index, uint64_t offset,
                             const dt_call_options_t *options, dt_result_t **result_p)
{
    dt_buffer_t body = {0};
    protocol_piece_write (&body, index, offset);
    return s_ask (self, DT_ADMIN_SNAPSHOT_READ, &body, options, result_p);
}

bool dt_result_piece (const dt_result_t *result, dt_bytes_t *piece, uint64_t *bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
    uint32_t elements = msgpack_cursor_array (&cursor);
    uint64_t whole = msgpack_cursor_uint (&cursor);
    msgpack_slice_t read = msgpack_cursor_bytes (&cursor);
    if (cursor.rc != 0 || elements < 2 || read.bytes == 0) {
        return false;
    }
    *piece = dt_bytes (read.data, read.bytes);
    *bytes = whole;
    return true;
}
