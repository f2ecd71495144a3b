#include "transport/protocol/protocol_settings.h"

#include <string.h>

#include "base/dt_error.h"
#include "base/dt_quantity.h"
#include "transport/protocol/msgpack_writer.h"

#define NAME_AND_COMMA(id, name, ...) name ", "

const char protocol_settings_rule[] = "a group has the settings " GROUP_SETTINGS_TABLE (
    NAME_AND_COMMA) "and no others; for the settings of a node, see dtd --help";

int protocol_setting_find (const char *name, size_t bytes)
{
    for (int i = 0; i < GROUP_SETTINGS; i++) {
        if (strlen (group_settings_table[i].name) == bytes &&
            memcmp (group_settings_table[i].name, name, bytes) == 0) {
            return i;
        }
    }
    return -1;
}

uint64_t protocol_setting_name_value (const char *name)
{
    size_t bytes = strlen (name);
    uint64_t value = 0;
    if (bytes == 0 || bytes >= PROTOCOL_SETTING_NAME_BYTES) {
        return UINT64_MAX;
    }
    for (size_t i = 0; i < bytes; i++) {
        if (name[i] < '!' || name[i] > '~') {
            return UINT64_MAX;
        }
        value |= (uint64_t) name[i] << 8 * i;
    }
    return value;
}

void protocol_setting_name_text (uint64_t value, char text[static PROTOCOL_SETTING_NAME_BYTES])
{
    for (int i = 0; i < PROTOCOL_SETTING_NAME_BYTES - 1; i++) {
        text[i] = (char) (value >> 8 * i & 0xff);
    }
    text[PROTOCOL_SETTING_NAME_BYTES - 1] = 0;
}

void protocol_settings_write (dt_buffer_t *body, const group_settings_t *settings)
{
    uint32_t told = settings->given | settings->taken;
    msgpack_write_array (body, (uint32_t) __builtin_popcount (told));
    for (int i = 0; i < GROUP_SETTINGS; i++) {
        if (!(told & (1u << i))) {
            continue;
        }
        msgpack_write_array (body, 2);
        msgpack_write_text (body, group_settings_table[i].name);
        if (settings->given & (1u << i)) {
            msgpack_write_uint (body, settings->values[i]);
        } else {
            msgpack_write_nil (body);
        }
    }
}

static void s_take_back (group_settings_t *settings, int at)
{
    group_settings_take (settings, (group_setting_t) at);
    settings->taken |= 1u << at;
}

static int s_give (group_settings_t *settings, int at, uint64_t value, const char **why)
{
    if (value < group_settings_table[at].low || value > group_settings_table[at].high) {
        *why = group_settings_table[at].rule;
        return DT_ERR_BAD_CHANGE;
    }
    group_settings_give (settings, (group_setting_t) at, value);
    return 0;
}

// Read one name and its value. 0, or what *why says.
static int s_read_pair (msgpack_cursor_t *cursor, group_settings_t *settings, const char **why)
{
    msgpack_slice_t name = msgpack_cursor_bytes (cursor);
    int at = cursor->rc == 0 ? protocol_setting_find ((const char *) name.data, name.bytes) : -1;
    if (at < 0) {
        *why = protocol_settings_rule;
        return DT_ERR_BAD_CHANGE;
    }
    if (msgpack_cursor_take_nil (cursor)) {
        s_take_back (settings, at);
        return 0;
    }
    uint64_t value = msgpack_cursor_uint (cursor);
    return s_give (settings, at, cursor->rc == 0 ? value : UINT64_MAX, why);
}

int protocol_settings_read (msgpack_slice_t body, group_settings_t *settings, const char **why)
{
    *settings = (group_settings_t){0};
    *why = "expected a list of settings, each with a value";
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    uint32_t pairs = msgpack_cursor_array (&cursor);
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < pairs && cursor.rc == 0; i++) {
        uint32_t elements = msgpack_cursor_array (&cursor);
        rc = elements >= 2 ? s_read_pair (&cursor, settings, why) : DT_ERR_MALFORMED;
        for (; elements > 2 && cursor.rc == 0; elements--) {
            msgpack_cursor_skip (&cursor, MSGPACK_REQUEST_DEPTH_MAX - 3);
        }
    }
    return rc != 0 ? rc : msgpack_cursor_finished (&cursor) ? 0 : DT_ERR_MALFORMED;
}

const char *const protocol_read_leases[] = {"no", "yes", "leader", NULL};

// UINT64_MAX, which no setting may be: not a value.
static uint64_t s_parse_value (group_setting_kind_t kind, const char *text)
{
    uint64_t value = UINT64_MAX;
    switch (kind) {
    case GROUP_SETTING_DURATION:
        (void) dt_quantity_duration (text, &value);
        break;
    case GROUP_SETTING_SIZE:
        (void) dt_quantity_size (text, &value);
        break;
    case GROUP_SETTING_NUMBER:
        value = dt_quantity_digits (&text, UINT64_MAX - 1, &value) == 0 && *text == 0 ? value
                                                                                      : UINT64_MAX;
        break;
    case GROUP_SETTING_LEASE:
        for (uint64_t i = 0; protocol_read_leases[i]; i++) {
            value = strcmp (text, protocol_read_leases[i]) == 0 ? i : value;
        }
        break;
    case GROUP_SETTING_SWITCH:
        value = strcmp (text, "yes") == 0 ? 1 : strcmp (text, "no") == 0 ? 0 : UINT64_MAX;
        break;
    case GROUP_SETTING_NAME:
        value = protocol_setting_name_value (text);
    }
    return value;
}

int protocol_settings_read_text (const char *text, group_settings_t *settings, const char **why)
{
    const char *equals = strchr (text, '=');
    int at = equals ? protocol_setting_find (text, (size_t) (equals - text)) : -1;
    if (at < 0) {
        *why = equals ? protocol_settings_rule : "expected NAME=VALUE, for example sleep-after=10s";
        return DT_ERR_BAD_CHANGE;
    }
    if (strcmp (equals + 1, "default") == 0) {
        s_take_back (settings, at);
        return 0;
    }
    // Rounding 0.5ms down would lift the limit. Released settings keep accepting such values.
    if (at == GROUP_SETTING_TRANSACTION_WORK_MAX && dt_quantity_duration_is_rounded (equals + 1)) {
        *why = group_settings_table[at].rule;
        return DT_ERR_BAD_CHANGE;
    }
    return s_give (settings, at, s_parse_value (group_settings_table[at].kind, equals + 1), why);
}

void protocol_settings_write_list (dt_buffer_t *body, const group_settings_t *settings)
{
    msgpack_write_array (body, GROUP_SETTINGS);
    for (int i = 0; i < GROUP_SETTINGS; i++) {
        msgpack_write_array (body, 3);
        msgpack_write_text (body, group_settings_table[i].name);
        msgpack_write_uint (body, settings->values[i]);
        msgpack_write_bool (body, settings->given & (1u << i));
    }
}
