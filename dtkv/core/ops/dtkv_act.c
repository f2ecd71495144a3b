#include "dtkv/core/ops/dtkv_act.h"

#include <inttypes.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_calendar.h"
#include "base/dt_escape.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_result.h"

enum {
    ARGUMENT_BYTES_MAX = 16 * 1024, // of text for one argument: 64 members with endpoints fit
    TEXT_BYTES_MAX = 4096,          // of one text inside it
    REFUSED_BYTES_MAX = 300,        // of the details of a refused act
};

bool dtkv_act_is_done (uint32_t code)
{
    return code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE;
}

// --- arguments -----------------------------------------------------------------------------------

static void s_describe_object (dt_buffer_t *out, msgpack_cursor_t *cursor, size_t bytes_max);

// The recursion is bounded: the caller has checked how deep the object nests.
static void s_describe_list (dt_buffer_t *out, msgpack_cursor_t *cursor, uint64_t count,
                             size_t bytes_max)
{
    dt_buffer_printf (out, "[");
    uint64_t i = 0;
    for (; i < count && out->bytes < bytes_max; i++) {
        dt_buffer_append (out, " ", i > 0);
        s_describe_object (out, cursor, bytes_max);
    }
    dt_buffer_printf (out, "%s]", i < count ? " ..." : "");
}

static void s_describe_object (dt_buffer_t *out, msgpack_cursor_t *cursor, size_t bytes_max)
{
    switch (msgpack_cursor_kind (cursor)) {
    case MSGPACK_KIND_UINT:
        dt_buffer_printf (out, "%" PRIu64, msgpack_cursor_uint (cursor));
        break;
    case MSGPACK_KIND_BOOL:
        dt_buffer_printf (out, "%s", msgpack_cursor_bool (cursor) ? "yes" : "no");
        break;
    case MSGPACK_KIND_BYTES: {
        const msgpack_slice_t text = msgpack_cursor_bytes (cursor);
        bool whole = text.bytes <= TEXT_BYTES_MAX;
        dt_buffer_append (out, text.data, whole ? text.bytes : TEXT_BYTES_MAX);
        dt_buffer_printf (out, "%s", text.bytes == 0 ? "''" : whole ? "" : "...");
        break;
    }
    case MSGPACK_KIND_ARRAY:
        s_describe_list (out, cursor, msgpack_cursor_array (cursor), bytes_max);
        break;
    case MSGPACK_KIND_MAP:
        s_describe_list (out, cursor, 2 * (uint64_t) msgpack_cursor_map (cursor), bytes_max);
        break;
    default:
        dt_buffer_printf (out, "%s",
                          msgpack_cursor_kind (cursor) == MSGPACK_KIND_NIL ? "nil" : "?");
        msgpack_cursor_skip (cursor, 0);
    }
}

// The settings that the request gives, by name.
static void s_describe_settings (dt_buffer_t *out, msgpack_cursor_t *cursor,
                                 const char *(*name) (uint32_t) )
{
    for (uint32_t i = 0, count = msgpack_cursor_array (cursor); i < count && name (i); i++) {
        if (!msgpack_cursor_take_nil (cursor)) {
            dt_buffer_printf (out, ", %s %" PRIu64, name (i), msgpack_cursor_uint (cursor));
        }
    }
}

void dtkv_act_describe (dt_buffer_t *details, uint32_t operation, msgpack_slice_t body)
{
    enum { ARGUMENTS_MAX = 64 };
    dt_assert (details);
    dt_assert (body.data || body.bytes == 0);
    msgpack_cursor_t cursor = dtkv_cursor_of (body.data, body.bytes);
    uint32_t count = msgpack_cursor_array (&cursor);
    const char *separator = "";
    const protocol_row_t *row = protocol_row (operation);
    const dtkv_definition_t *definition = dtkv_definition (operation);
    const char *labels = row && row->labels ? row->labels : "";
    for (uint32_t i = 0; i < count && i < ARGUMENTS_MAX; i++) {
        const char *label = labels;
        const int length = (int) strcspn (label, ",");
        labels += length + (label[length] == ',');
        const msgpack_slice_t bytes = msgpack_cursor_object (&cursor, MSGPACK_REQUEST_DEPTH_MAX);
        bool says_nothing = bytes.bytes == 0 || *bytes.data == 0xc0 || *bytes.data == 0x90;
        if (!says_nothing) { // neither nil nor an empty list
            msgpack_cursor_t argument = dtkv_cursor_of (bytes.data, bytes.bytes);
            if (definition->name_setting && strncmp (label, "settings", strlen ("settings")) == 0) {
                s_describe_settings (details, &argument, definition->name_setting);
                continue;
            }
            dt_buffer_printf (details, "%s%.*s%s", separator, length, label, length ? " " : "");
            s_describe_object (details, &argument, details->bytes + ARGUMENT_BYTES_MAX);
            separator = ", ";
        }
    }
}

void dtkv_act_shorten (dt_buffer_t *details)
{
    if (details->bytes > REFUSED_BYTES_MAX) {
        details->bytes = REFUSED_BYTES_MAX;
        dt_buffer_printf (details, "...");
    }
    dt_assert (details->bytes <= REFUSED_BYTES_MAX + strlen ("..."));
}

// --- lines ---------------------------------------------------------------------------------------

static const char s_time[] = "{\"time\":\"";
static const char s_act[] = "\",\"act\":\"";

msgpack_slice_t dtkv_act_next_piece (const dtkv_act_t *act, size_t offset)
{
    enum { PIECE_BYTES = 2048, CHARACTER_BYTES_MAX = 4, NS_PER_BYTE = 40 };
    dt_assert (offset < act->details.bytes);
    msgpack_slice_t piece = {act->details.data + offset, act->details.bytes - offset};
    const size_t left = piece.bytes;
    piece.bytes = left < PIECE_BYTES ? left : PIECE_BYTES;
    for (int i = 1; i < CHARACTER_BYTES_MAX; i++) {
        piece.bytes += piece.bytes < left && (piece.data[piece.bytes] & 0xc0) == 0x80;
    }
    raft_pacer_charge (act->pacer, piece.bytes * NS_PER_BYTE);
    return piece;
}

static void s_write_details (dt_buffer_t *out, const dtkv_act_t *act)
{
    dt_buffer_t quoted = {0};
    dt_buffer_append (out, "\"", 1);
    for (size_t offset = 0; offset < act->details.bytes;) {
        const msgpack_slice_t piece = dtkv_act_next_piece (act, offset);
        dt_buffer_clear (&quoted);
        dt_escape_json_bytes (&quoted, piece.data, piece.bytes);
        dt_buffer_append (out, quoted.data + 1, quoted.bytes - 2);
        offset += piece.bytes;
    }
    dt_buffer_append (out, "\"", 1);
    dt_buffer_deinit (&quoted);
}

void dtkv_act_write (dt_buffer_t *out, const dtkv_act_t *act)
{
    dt_assert (act->operation);
    // The operation's name is one of ours, and is the only text that is written without escaping.
    dt_assert (!strpbrk (act->operation, "\"\\\n"));
    dt_assert (act->name.data || act->name.bytes == 0);
    dt_assert (act->details.data || act->details.bytes == 0);
    const size_t start = out->bytes;
    char time[DT_CALENDAR_BYTES];
    dt_calendar_write (act->wall_ms, time);
    dt_buffer_printf (out,
                      "%s%.*s%s%s\",\"group\":%" PRIu32 ",\"entry\":%" PRIu64
                      ",\"principal\":\"%" PRIu64 "\",\"name\":",
                      s_time, (int) sizeof time, time, s_act, act->operation, act->group_id,
                      act->index, act->principal);
    if (act->name.bytes > 0) {
        dt_escape_json_bytes (out, act->name.data, act->name.bytes);
    } else {
        dt_buffer_printf (out, "null");
    }
    if (act->key > DTKV_ACCESS_LOCAL) {
        dt_buffer_printf (out, ",\"key\":\"%016" PRIx64 "\",\"details\":", act->key);
    } else {
        dt_buffer_printf (out, ",\"key\":null,\"details\":");
    }
    s_write_details (out, act);
    dt_buffer_printf (out, ",\"code\":%" PRIu32 "}\n", act->code);

    // The audit file relies on recognizing the line by its start, which holds no client's bytes.
    bool of_entry;
    bool is_line = dtkv_act_is_line (out->data + start, out->bytes - start, &of_entry);
    dt_assert (is_line);
}

bool dtkv_act_is_line (const uint8_t *line, size_t bytes, bool *of_entry)
{
    static const char no_entry[] = ",\"entry\":0,";
    dt_assert (of_entry);
    const size_t act_at = strlen (s_time) + DT_CALENDAR_BYTES;
    if (bytes < act_at + strlen (s_act) || memcmp (line, s_time, strlen (s_time)) != 0 ||
        memcmp (line + act_at, s_act, strlen (s_act)) != 0) {
        return false;
    }
    // Names and details cannot fake this: their double quotes are escaped.
    *of_entry = memmem (line, bytes, no_entry, strlen (no_entry)) == NULL;
    return true;
}
