#include "dtkv/core/ops/dtkv_act.h"

#include <inttypes.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_calendar.h"
#include "base/dt_escape.h"
#include "dtkv/core/tree/dtkv_access.h"
#include "dtkv/core/tree/dtkv_cost.h"
#include "dtkv/core/tree/dtkv_result.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_queue.h"
#include "transport/protocol/protocol_topic.h"

enum {
    LABELS_MAX = 6,
    ARGUMENT_BYTES_MAX = 16 * 1024, // of text for one argument: 64 members with endpoints fit
    TEXT_BYTES_MAX = 4096,          // of one text inside it
    REFUSED_BYTES_MAX = 300,        // of the details of a refused act
};

// What the elements of a body are called. An operation without a row has them shown unnamed.
static const char *const s_labels[PROTOCOL_ROWS][LABELS_MAX] = {
    [PROTOCOL_GROUP_ADD] = {"voters", "observers", "nodes", "flags", "settings", "term"},
    [PROTOCOL_GROUP_REMOVE] = {"flags", "configuration"},
    [PROTOCOL_NODE_SET] = {"settings", "keep"},
    [PROTOCOL_PLAN_SUBMIT] = {"goal", "token", "dry run"},
    [PROTOCOL_PLAN_CANCEL] = {"plan", "dry run"},
    [PROTOCOL_CATALOG_REBUILD] = {"dry run"},
    [PROTOCOL_GROUP_REVIVE] = {"group", "dry run", "from node", "last index"},
    [PROTOCOL_REPLICA_REVIVE] = {"step", "revival", "from node", "commit index", "last index"},
    [PROTOCOL_TRANSFER_LEADER] = {"to node"},
    [PROTOCOL_CONFIG_PREPARE] = {"voters", "observers", "nodes", "flags", NULL, "made from"},
    [PROTOCOL_CONFIG_COMMIT] = {"joint index"},
    [PROTOCOL_CONFIG_ABORT] = {"joint index"},
    [PROTOCOL_SNAPSHOT_TAKE] = {"in memory"},
    [PROTOCOL_SNAPSHOT_READ] = {"index", "offset"},
    [PROTOCOL_TOPIC_FILE_READ] = {"index", "topic", "first offset", "block"},
    [PROTOCOL_MOUNT] = {"path", "group", "flags"},
    [PROTOCOL_UNMOUNT] = {"path", "group"},
    [PROTOCOL_SUBTREE_MOVE] = {"path", "to group", "mounted by group", "token"},
    [PROTOCOL_SUBTREE_CANCEL] = {"token"},
    [PROTOCOL_TOPIC_SET] = {"path", "mode", "settings", "flags"},
    [PROTOCOL_TOPIC_TRIM] = {"path", "before offset", "topic"},
    [PROTOCOL_TOPIC_REMOVE] = {"path", "topic"},
    [PROTOCOL_TOPIC_SOURCE] = {"path", "source"},
    [PROTOCOL_TOPIC_BEGIN] = {"path", "replaces topic", "first offset", "time"},
    [PROTOCOL_TOPIC_FINISH] = {"path", "source", "restore", "settings"},
    [PROTOCOL_PARTITIONS_SET] = {"path", "count"},
    [PROTOCOL_QUEUE_SET] = {"path", "mode", "settings", "to offset"},
    [PROTOCOL_QUEUE_REMOVE] = {"path", "queue"},
    [PROTOCOL_DEAD_SETTLE] = {"path", "redrive", "from offset", "count"},
    [PROTOCOL_FORGET] = {"up to index"},
    [PROTOCOL_RAISE_INDEX] = {"to index"},
    [PROTOCOL_TRACK] = {"path", "stop"},
    [PROTOCOL_VERSIONS_SET] = {"path", "count", "keep-ms"},
    [PROTOCOL_VERSIONS_FORGET] = {"path", "from index", "from path"},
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

// The settings of a topic or a queue that the request gives, by name.
static void s_describe_settings (dt_buffer_t *out, msgpack_cursor_t *cursor, bool of_queue)
{
    static const char *const names[PROTOCOL_TOPIC_SETTINGS] = {
        "keep-ms", "max-bytes", "max-messages", "until-consumed", "refuse-when-full"};
    const uint32_t known = of_queue ? PROTOCOL_QUEUE_SETTINGS : PROTOCOL_TOPIC_SETTINGS;
    for (uint32_t i = 0, count = msgpack_cursor_array (cursor); i < count && i < known; i++) {
        if (!msgpack_cursor_take_nil (cursor)) {
            dt_buffer_printf (out, ", %s %" PRIu64,
                              of_queue ? protocol_queue_range (i).name : names[i],
                              msgpack_cursor_uint (cursor));
        }
    }
}

void dtkv_act_describe (dt_buffer_t *details, uint32_t operation, msgpack_slice_t body)
{
    enum { ARGUMENTS_MAX = 64 };
    dt_assert (details);
    dt_assert (body.data || body.bytes == 0);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    uint32_t count = msgpack_cursor_array (&cursor);
    const char *separator = "";
    for (uint32_t i = 0; i < count && i < ARGUMENTS_MAX; i++) {
        const char *label =
            operation < PROTOCOL_ROWS && i < LABELS_MAX ? s_labels[operation][i] : NULL;
        const msgpack_slice_t bytes = msgpack_cursor_object (&cursor, MSGPACK_REQUEST_DEPTH_MAX);
        bool says_nothing = bytes.bytes == 0 || *bytes.data == 0xc0 || *bytes.data == 0x90;
        if (!says_nothing) { // neither nil nor an empty list
            msgpack_cursor_t argument;
            msgpack_cursor_init (&argument, bytes.data, bytes.bytes);
            if (i == 2 && (operation == PROTOCOL_TOPIC_SET || operation == PROTOCOL_QUEUE_SET)) {
                s_describe_settings (details, &argument, operation == PROTOCOL_QUEUE_SET);
                continue;
            }
            dt_buffer_printf (details, "%s%s%s", separator, label ? label : "", label ? " " : "");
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
