// dtctl_get - the commands that read nodes: get, ls, tree.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_memory.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_moment.h"
#include "dtkv/cli/dtctl_range.h"
#include "dtkv/cli/dtctl_topics.h"
#include "dtkv/cli/text/dtctl_path.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/client/calls/client_list.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/client/dt_client_past.h"
#include "dtkv/service/access/access_writer.h"

static const char *s_kind (dt_bytes_t top, dt_bytes_t name, const dt_node_t *node)
{
    if (node->flags & DT_NODE_MOUNT) {
        return "mount point";
    }
    if (node->flags & DT_NODE_TOPIC) {
        return dtctl_topic_part (top, name, node).kind;
    }
    if (node->flags & DT_NODE_LOCK) {
        return "lock";
    }
    if (node->flags & DT_NODE_DIRECTORY) {
        return node->flags & DT_NODE_TEMPORARY ? "temporary directory" : "directory";
    }
    return node->flags & DT_NODE_TEMPORARY ? "temporary" : "value";
}

// Only administrators can read the names. Everybody else gets only the number.
static void s_record_writer (dtctl_t *self, uint64_t number)
{
    dtctl_output_id (self->out, "writer", number);
    if (!self->names_writers || dtctl_output_format (self->out) == DTCTL_FORMAT_SIMPLE) {
        return;
    }
    if (!self->writers) {
        self->writers = json_object ();
    }
    char digits[24];
    snprintf (digits, sizeof digits, "%" PRIu64, number);
    access_find_writer (self->writers, digits, self->client, dtctl_call_options (self, 0));
    const json_t *name = json_object_get (self->writers, digits);
    if (json_is_string (name)) {
        dtctl_output_bytes (self->out, "writer_name", json_string_value (name),
                            json_string_length (name));
    } else {
        dtctl_output_null (self->out, "writer_name");
    }
}

void dtctl_record_node (dtctl_t *self, dt_bytes_t top, dt_bytes_t name, const dt_node_t *node,
                        bool with_value)
{
    dtctl_output_t *out = self->out;
    dtctl_output_text (out, "kind", s_kind (top, name, node));
    const bool has_value = node->has_value || node->flags & DT_NODE_MOUNT; // That is its group.
    if (with_value && has_value) {
        dtctl_output_bytes (out, "value", node->value.data, node->value.bytes);
    } else if (with_value) {
        dtctl_output_null (out, "value");
    }
    if (has_value) {
        dtctl_output_number (out, "bytes", node->value.bytes);
    } else {
        dtctl_output_null (out, "bytes");
    }
    if (node->has_meta) {
        dtctl_output_number (out, "version", node->meta.version);
        dtctl_output_number (out, "child_version", node->meta.child_version);
        dtctl_output_number (out, "create_index", node->meta.create_index);
        dtctl_output_number (out, "modify_index", node->meta.modify_index);
        dtctl_output_time (out, "create_time", node->meta.create_time_ms);
        dtctl_output_time (out, "modify_time", node->meta.modify_time_ms);
        s_record_writer (self, node->meta.writer);
        dtctl_output_session (out, "owner_session", node->meta.owner_session);
        dtctl_output_number (out, "ttl_ms", node->meta.ttl_ms);
    }
}

// A mount point is one, too: it lives elsewhere.
static bool s_is_directory (const dt_node_t *node)
{
    return node->flags & (DT_NODE_DIRECTORY | DT_NODE_MOUNT);
}

// A long line's meta data, before the name.
static void s_simple_meta (dtctl_t *self, dt_bytes_t top, dt_bytes_t name, const dt_node_t *node)
{
    dt_buffer_t text = {0};
    dtctl_text_time (&text, node->meta.modify_time_ms);
    dtctl_output_simple (self->out, "%c%c %10" PRIu64 " v%-5" PRIu64 " @%-10" PRIu64 " %.*s ",
                         node->flags & DT_NODE_MOUNT       ? 'm'
                         : node->flags & DT_NODE_LOCK      ? 'l'
                         : node->flags & DT_NODE_TOPIC     ? dtctl_topic_part (top, name, node).letter
                         : node->flags & DT_NODE_DIRECTORY ? 'd'
                                                           : '-',
                         node->flags & DT_NODE_TEMPORARY ? 't' : '-', (uint64_t) node->value.bytes,
                         node->meta.version, node->meta.modify_index, (int) text.bytes,
                         (char *) text.data);
    dt_buffer_deinit (&text);
}

void dtctl_simple_left (dtctl_t *self, uint64_t left_ms)
{
    dt_buffer_t text = {0};
    if (left_ms != DT_LEFT_UNKNOWN && isatty (STDOUT_FILENO)) {
        dtctl_text_duration (&text, left_ms);
        dtctl_output_simple (self->out, "  (%.*s left)", (int) text.bytes, (char *) text.data);
    }
    dt_buffer_deinit (&text);
}

static int s_fail_to_come (dtctl_t *self, uint64_t index)
{
    dtctl_caller_t caller = dtctl_caller (self);
    return protocol_past_is_marked (index)
               ? document_past_refuse (&caller.base)
               : dtctl_usage (self, "--at %" PRIu64 ": that index is in the future", index);
}

static int dtctl_get (dtctl_t *self)
{
    uint64_t connect_us = 0;
    dt_bytes_t path;
    uint64_t at = 0;
    int rc = dtctl_take_moment (self, dtctl_args_value (&self->args, "at"), &at);
    if (rc == 0) {
        rc = dtctl_trace_connect (self, &connect_us);
    }
    if (rc == 0) {
        rc = dtctl_take_path (self, self->args.arguments[0], true, &path);
    }
    bool meta = self->names_writers = dtctl_args_has (&self->args, "long");
    if (rc == 0 && dtctl_args_has (&self->args, "at")) {
        const bool is_plain = !meta && dtctl_output_format (self->out) == DTCTL_FORMAT_SIMPLE;
        rc = dtctl_choose_past (self, path, is_plain ? DOCUMENT_PAST_VALUE : DOCUMENT_PAST_NODE, &at);
    }
    if (rc != 0) {
        return rc;
    }
    dt_call_options_t options = dtctl_call_options (self, DT_META);
    dt_result_t *result;
    dt_node_t node;
    dtctl_trace_begin (self, &options);
    int code = dtctl_args_has (&self->args, "at")
                   ? dt_client_get_at (self->client, path, at, &options, &result)
                   : dt_client_get (self->client, path, &options, &result);
    if ((code == DT_COMPACTED || (code == DT_CLIENT_REQ_ERROR && at)) && !meta && dtctl_output_format (self->out) == DTCTL_FORMAT_SIMPLE) {
        // After a move, kept versions may have the value, though not its metadata.
        options.flags &= ~(uint32_t) DT_META;
        dt_result_free (&result);
        code = dt_client_get_at (self->client, path, at, &options, &result);
    }
    dtctl_trace_end (self, connect_us, result);
    if (code == DT_CLIENT_REQ_ERROR && at) {
        dt_result_free (&result);
        return s_fail_to_come (self, at);
    }
    if (!dt_code_is_success (code)) {
        return dtctl_fail_free ("get", path, code, &result);
    }
    if (!dt_result_node (result, &node)) {
        dt_result_free (&result);
        return dtctl_fail_answer ("get");
    }
    bool simple = dtctl_output_format (self->out) == DTCTL_FORMAT_SIMPLE;
    const dt_bytes_t root = {0};
    const bool in_topic = node.flags & DT_NODE_TOPIC;
    const dtctl_topic_part_t part = dtctl_topic_part (root, path, &node);
    if (simple && !meta && in_topic && part.letter == '-') {
        dtctl_complain ("note: this is how a topic stores a %s; see dtctl %s", part.kind,
                        part.command);
    }
    if (simple && !meta && !node.has_value) {
        dtctl_complain (
            "get %s: a %s has no value; %s it with dtctl %s, or show its metadata with get -l",
            self->args.arguments[0], s_kind (root, path, &node), in_topic ? "read" : "list",
            in_topic ? part.command : "ls");
        rc = DTCTL_EXIT_PRECONDITION;
    } else if (simple && meta) {
        s_simple_meta (self, root, path, &node);
        dtctl_output_simple_bytes (self->out, path.data, path.bytes);
        dtctl_simple_left (self, dt_result_left_ms (result));
        dtctl_output_simple (self->out, "\n");
    } else if (simple && (self->hex || isatty (STDOUT_FILENO))) {
        // What an unknown value holds must not steer the terminal.
        dtctl_output_simple_bytes (self->out, node.value.data, node.value.bytes);
        dtctl_output_simple (self->out, "\n");
    } else {
        dtctl_output_simple_raw (self->out, node.value.data, node.value.bytes);
        dtctl_output_begin (self->out);
        dtctl_output_bytes (self->out, "key", path.data, path.bytes);
        dtctl_record_node (self, root, path, &node, true);
        dtctl_output_duration (self->out, "left", dt_result_left_ms (result));
        dtctl_output_number (self->out, "index", result->index);
        dtctl_output_number (self->out, "node", result->node_id);
        dtctl_output_end (self->out);
    }
    dt_result_free (&result);
    return rc;
}

// One item of ls.
static void s_list_item (dtctl_t *self, dt_bytes_t top, const dt_list_item_t *item,
                         uint64_t left_ms, bool longer, bool values)
{
    bool directory = item->has_node && s_is_directory (&item->node);
    if (longer && item->has_node) {
        s_simple_meta (self, top, item->name, &item->node);
    }
    if (directory && self->color_out) {
        dtctl_output_simple (self->out, "\033[1;34m");
    }
    dtctl_output_simple_bytes (self->out, item->name.data, item->name.bytes);
    if (directory) {
        dtctl_output_simple (self->out, self->color_out ? ".\033[0m" : ".");
    }
    if (longer && item->has_node && item->node.flags & DT_NODE_MOUNT) {
        dtctl_output_simple (self->out, " -> group ");
        dtctl_output_simple_bytes (self->out, item->node.value.data, item->node.value.bytes);
    }
    if (longer && !values) { // a value ends the line
        dtctl_simple_left (self, left_ms);
    }
    if (values && item->node.has_value && !directory) {
        dtctl_output_simple (self->out, "\t");
        dtctl_output_simple_bytes (self->out, item->node.value.data, item->node.value.bytes);
    }
    dtctl_output_simple (self->out, "\n");

    dtctl_output_begin (self->out);
    dtctl_output_bytes (self->out, "name", item->name.data, item->name.bytes);
    if (item->has_node) {
        dtctl_record_node (self, top, item->name, &item->node, values);
        if (item->node.has_meta) {
            dtctl_output_duration (self->out, "left", left_ms);
        }
    }
    uint32_t group; // These fields come last, because the other rows of a table lack them.
    if (item->has_node && dt_node_group (&item->node, &group)) {
        dtctl_output_number (self->out, "group", group);
        if (item->node.flags & DT_NODE_TOPIC) {
            dtctl_output_bool (self->out, "topic", true);
        }
    }
    dtctl_output_end (self->out);
}

// A range of the past that has not come yet; the code says as much of other mistakes.
static bool s_is_to_come (const dtctl_range_t *range, int code)
{
    return code == DT_CLIENT_REQ_ERROR && range->range.index > 0;
}

// ls --count-only: one number, counted by the node.
static int s_count (dtctl_t *self, dt_bytes_t path, uint32_t flags, const dtctl_range_t *range)
{
    dt_call_options_t options = dtctl_call_options (self, flags | DT_COUNT_ONLY);
    dt_result_t *result;
    dt_iterator_t iterator;
    uint64_t count;
    int code = range->given
                   ? dt_client_range_list (self->client, path, &range->range, &options, &result)
                   : dt_client_list (self->client, path, NULL, &options, &result);
    if (s_is_to_come (range, code)) {
        dt_result_free (&result);
        return s_fail_to_come (self, range->range.index);
    }
    if (!dt_code_is_success (code)) {
        return dtctl_fail_free ("ls", path, code, &result);
    }
    if (!dt_result_list (result, &iterator, NULL, &count)) {
        dt_result_free (&result);
        return dtctl_fail_answer ("ls");
    }
    dtctl_output_simple (self->out, "%" PRIu64 "\n", count);
    dtctl_output_begin (self->out);
    dtctl_output_number (self->out, "count", count);
    dtctl_output_number (self->out, "index", result->index);
    dtctl_output_end (self->out);
    dt_result_free (&result);
    return DTCTL_EXIT_OK;
}

// The end of a listing: 0 when all was given, else the exit code after complaining.
static int s_list_end (dt_list_t *list, const char *action, dt_bytes_t path, int code)
{
    dtctl_note_parts (action, client_list_is_joined (list) ? 1 : dt_list_parts (list));
    dt_bytes_t name;
    for (size_t at = 0; (name = client_list_next_key_mount (list, &at)).bytes;) {
        dt_buffer_t shown = {0};
        dtctl_text_escape (&shown, name.data, name.bytes);
        dtctl_complain ("note: the mount point %.*s leads to a key; read it with dtctl get",
                        (int) shown.bytes, (const char *) shown.data);
        dt_buffer_deinit (&shown);
    }
    if (dt_list_done (list)) {
        return DTCTL_EXIT_OK;
    }
    if (code == DT_PARENT_NOT_DIR) {
        dtctl_complain ("%s %.*s: this is a key, not a directory; read it with dtctl get", action,
                        (int) path.bytes, (const char *) path.data);
        return DTCTL_EXIT_PRECONDITION;
    }
    return dtctl_fail (action, path, code, dt_list_result (list));
}

// The children ls is asked for, if not all as they are.
static int s_take_range (dtctl_t *self, dtctl_range_t *range)
{
    int rc = dtctl_range_take (range, self, true);
    rc = rc ? rc : dtctl_take_moment (self, dtctl_args_value (&self->args, "at"), &range->range.index);
    range->range.reverse = dtctl_args_has (&self->args, "reverse");
    range->given |= range->range.reverse;
    if (rc == 0 && range->given && dtctl_args_has (&self->args, "recursive")) {
        rc = dtctl_usage (
            self, "--recursive cannot be combined with --prefix, --from, --to or --reverse");
    }
    range->given |= dtctl_args_has (&self->args, "at");
    return rc;
}

static int s_list (dtctl_t *self, dtctl_range_t *range)
{
    dt_bytes_t path = {0};
    uint64_t limit = UINT64_MAX;
    int rc = s_take_range (self, range);
    rc = rc ? rc : dtctl_take_number (self, "limit", UINT64_MAX, &limit);
    if (rc == 0) {
        rc = dtctl_connect (self);
    }
    if (rc == 0 && self->args.arguments_count > 0) {
        rc = dtctl_take_path (self, self->args.arguments[0], true, &path);
    }
    if (rc != 0) {
        return rc;
    }
    bool longer = self->names_writers = dtctl_args_has (&self->args, "long");
    bool values = dtctl_args_has (&self->args, "values");
    bool keys_only = dtctl_args_has (&self->args, "keys-only");
    if (keys_only && (longer || values)) {
        return dtctl_usage (self, "--keys-only cannot be combined with --long or --values");
    }
    uint32_t flags = dtctl_args_has (&self->args, "recursive") ? DT_RECURSIVE : 0u;
    if (dtctl_args_has (&self->args, "at")) {
        rc = dtctl_choose_past (self, path, flags ? DOCUMENT_PAST_SUBTREE : DOCUMENT_PAST_CHILDREN,
                                &range->range.index);
    }
    if (rc != 0) {
        return rc;
    }
    if (dtctl_args_has (&self->args, "count-only")) {
        return s_count (self, path, flags, range);
    }
    bool json = dtctl_output_format (self->out) == DTCTL_FORMAT_JSON;
    flags |= (keys_only ? DT_KEYS_ONLY : 0u) | (longer || (json && !keys_only) ? DT_META : 0u);
    dt_call_options_t options = dtctl_call_options (self, flags);
    uint32_t page = limit < 10000 ? (uint32_t) limit : 0;
    range->range.items_max = page;
    dt_list_t *list = range->given
                          ? dt_list_range_open (self->client, path, &range->range, &options)
                          : client_list_open (self->client, path, page, &options);
    client_list_join_groups (list);
    client_list_keep_moment (list, dt_bytes (NULL, 0));
    if (flags & DT_META) {
        client_list_describe_mounts (list);
    }
    dt_list_item_t item;
    int code = DT_SUCCESS;
    while (limit > 0 && (code = dt_list_next (list, &item)) == DT_SUCCESS) {
        s_list_item (self, path, &item, dt_list_left_ms (list), longer, values);
        limit = dtctl_output_is_unread (self->out) ? 0 : limit - 1;
    }
    if (flags & DT_META && client_list_undescribed (list) > 0) {
        dtctl_complain ("note: %" PRIu32 " mount points show their own metadata, because their "
                        "groups do not answer",
                        client_list_undescribed (list));
    }
    rc = s_is_to_come (range, code) ? s_fail_to_come (self, range->range.index)
         : limit > 0                ? s_list_end (list, "ls", path, code)
                                    : DTCTL_EXIT_OK;
    const dt_result_t *refusal = rc == DTCTL_EXIT_DENIED ? dt_list_result (list) : NULL;
    if (refusal && !keys_only && !longer && !values &&
        dt_result_reason (refusal) == DT_REASON_NO_READ_PERMISSION) {
        dtctl_complain ("note: to see only the names, run dtctl ls --keys-only, which needs only "
                        "the list permission");
    }
    dt_list_close (&list);
    return rc;
}

static int dtctl_list (dtctl_t *self)
{
    dtctl_range_t range = {0};
    int rc = s_list (self, &range);
    dtctl_range_deinit (&range);
    return rc;
}

// tree
// ---------------------------------------------------------------------------------------------

// A line of the drawing. `more`: a later sibling follows, so its branch goes on below it.
typedef struct {
    size_t name_at; // of its last segment, in the text
    size_t name_bytes;
    uint32_t depth; // 1 for direct children
    bool directory;
    bool more;
    bool is_topic;
} s_branch_t;

typedef struct {
    s_branch_t *branches;
    size_t count;
    size_t capacity;
    dt_buffer_t text;
    uint32_t depth_max;
} s_drawing_t;

static void s_drawing_add (s_drawing_t *self, dt_bytes_t top, const dt_list_item_t *item)
{
    const char *name = item->name.data;
    size_t bytes = item->name.bytes;
    uint32_t depth = (uint32_t) dtctl_path_depth (name, bytes);
    const char *dot = bytes ? memrchr (name, '.', bytes) : NULL;
    size_t skip = dot ? (size_t) (dot - name) + 1 : 0;
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? 2 * self->capacity : 256;
        self->branches = dt_realloc (self->branches, self->capacity * sizeof *self->branches);
    }
    self->branches[self->count++] =
        (s_branch_t){self->text.bytes, bytes - skip, depth, s_is_directory (&item->node), false,
                     item->node.flags & DT_NODE_TOPIC &&
                         dtctl_topic_part (top, item->name, &item->node).letter == 'q'};
    self->depth_max = depth > self->depth_max ? depth : self->depth_max;
    dt_buffer_append (&self->text, name + skip, bytes - skip);
}

// Read backwards: a branch goes on if its depth came already since a shallower one.
static void s_drawing_connect (s_drawing_t *self, bool *seen)
{
    uint32_t below = 0; // seen[] holds false beyond this depth
    for (size_t i = self->count; i-- > 0;) {
        uint32_t depth = self->branches[i].depth;
        for (uint32_t j = depth + 1; j <= below; j++) {
            seen[j] = false;
        }
        self->branches[i].more = seen[depth];
        seen[depth] = true;
        below = depth;
    }
}

static void s_drawing_print (const s_drawing_t *self, dtctl_t *dtctl, bool *open)
{
    dtctl_output_t *out = dtctl->out;
    for (size_t i = 0; i < self->count; i++) {
        const s_branch_t *branch = &self->branches[i];
        for (uint32_t depth = 1; depth < branch->depth; depth++) {
            dtctl_output_simple (out, open[depth] ? "│   " : "    ");
        }
        open[branch->depth] = branch->more;
        dtctl_output_simple (out, branch->more ? "├── " : "└── ");
        bool color = branch->directory && dtctl->color_out;
        dtctl_output_simple (out, color ? "\033[1;34m" : "");
        dtctl_output_simple_bytes (out, self->text.data + branch->name_at, branch->name_bytes);
        dtctl_output_simple (out, "%s%s\n", color ? "\033[0m" : "",
                             branch->is_topic ? " (topic)" : "");
    }
}

// Draw and count the collected branches, then free them.
static void s_drawing_finish (s_drawing_t *self, dtctl_t *dtctl)
{
    bool *levels = dt_zalloc (self->depth_max + 1, sizeof *levels);
    s_drawing_connect (self, levels);
    memset (levels, 0, self->depth_max + 1);
    s_drawing_print (self, dtctl, levels);
    free (levels);
    size_t directories = 0;
    for (size_t i = 0; i < self->count; i++) {
        directories += self->branches[i].directory;
    }
    dtctl_output_simple (dtctl->out, "\ndirectories: %zu, values: %zu\n", directories,
                         self->count - directories);
}

static int dtctl_tree (dtctl_t *self)
{
    dt_bytes_t path = {0};
    uint64_t depth_max = UINT32_MAX;
    int rc = dtctl_take_number (self, "depth", UINT32_MAX, &depth_max);
    if (rc == 0) {
        rc = dtctl_connect (self);
    }
    if (rc == 0 && self->args.arguments_count > 0) {
        rc = dtctl_take_path (self, self->args.arguments[0], true, &path);
    }
    if (rc != 0) {
        return rc;
    }
    s_drawing_t drawing = {0};
    dt_call_options_t options = dtctl_call_options (self, DT_RECURSIVE);
    dt_list_t *list = client_list_open (self->client, path, 0, &options);
    client_list_join_groups (list);
    client_list_keep_moment (list, dt_bytes (NULL, 0));
    dt_list_item_t item;
    int code = DT_SUCCESS;
    while (rc == 0 && (code = dt_list_next (list, &item)) == DT_SUCCESS) {
        if (dtctl_path_depth (item.name.data, item.name.bytes) <= depth_max) {
            rc = dtctl_mark_mounted_topic (self, list, path, &item);
            s_drawing_add (&drawing, path, &item);
            dtctl_output_begin (self->out);
            dtctl_output_bytes (self->out, "name", item.name.data, item.name.bytes);
            dtctl_output_text (self->out, "kind", s_kind (path, item.name, &item.node));
            dtctl_output_end (self->out);
        }
    }
    rc = rc ? rc : s_list_end (list, "tree", path, code);
    dt_list_close (&list);
    if (rc == 0) {
        dtctl_output_simple_bytes (self->out, path.bytes ? path.data : ".",
                                   path.bytes ? path.bytes : 1);
        dtctl_output_simple (self->out, "\n");
        s_drawing_finish (&drawing, self);
    }
    free (drawing.branches);
    dt_buffer_deinit (&drawing.text);
    return rc;
}

// clang-format off
#define S_FLAG_RECURSIVE(text) {"recursive", 'R', NULL, text, false}
#define S_FLAG_LONG {"long", 'l', NULL, "show metadata: size, version, index, time", false}

static const dtctl_flag_t s_get_flags[] = {
    S_FLAG_LONG,
    DTCTL_FLAG_AT,
    DTCTL_FLAG_TRACE,
    {0},
};

const dtctl_command_t dtctl_command_get = {
    "get", DTCTL_SECTION_KEYS, "KEY", "print the value of a key",
    "Writes the exact bytes of the value and nothing else. On a terminal, it escapes control\n"
    "characters and adds a newline.\n"
    DTCTL_MOMENT_HELP
    "\n"
    "  dtctl get app.db.url\n"
    "  dtctl get app.logo > logo.png\n"
    "  dtctl get -o json app.db.url\n"
    "  dtctl get -l app.db.url            show its size, version, index and time\n"
    "  dtctl get --at 14:02 app.db.url    show the value that it had at 14:02\n"
    "  dtctl get --at 1234 app.db.url     show the value that it had at index 1234\n",
    s_get_flags, 1, 1, dtctl_get};

static const dtctl_flag_t s_ls_flags[] = {
    S_FLAG_RECURSIVE ("list the whole subtree, not only direct children"),
    S_FLAG_LONG,
    {"values", 'v', NULL, "show values, escaped to stay on one line", false},
    {"keys-only", 'k', NULL,
     "show only names; this is the fastest listing, but it does not mark directories", false},
    {"count-only", 'c', NULL, "print only the number of entries", false},
    {"limit", 0, "NUMBER", "show at most this many entries", false},
    DTCTL_FLAG_PREFIX ("include only children whose names begin with TEXT"),
    DTCTL_FLAG_FROM_NAME,
    DTCTL_FLAG_TO_NAME,
    {"reverse", 0, NULL, "list in reverse order", false},
    DTCTL_FLAG_AT,
    {0},
};

const dtctl_command_t dtctl_command_ls = {
    "ls", DTCTL_SECTION_KEYS, "[PATH]", "list a directory",
    "Lists names in byte order. The name of a directory ends with a dot. Control characters and\n"
    "bytes that are not valid UTF-8 are escaped. Without PATH, it lists the root directory.\n"
    "With -l, a topic has the type q, and its consumers have the type c. Inside a topic, @timers,\n"
    "@producers and @source hold its timers, its named producers and the source of its change feed.\n"
    "@removed has the names of its removed queues.\n"
    "\n"
    "  dtctl ls\n"
    "  dtctl ls -lR app\n"
    "  dtctl ls -Rv app                   print names and values, separated by a tab\n"
    "  dtctl ls -R --count-only app       count the entries\n"
    "  dtctl ls -o json app | jq -r .name.text\n"
    "  dtctl ls -Rv app --at '20m ago'    print them as they were then\n"
    "  dtctl ls app.users --prefix adm\n"
    "  dtctl ls app.jobs --from 2026-01-31 --to 2026-02 --reverse --limit 10\n",
    s_ls_flags, 0, 1, dtctl_list};

static const dtctl_flag_t s_tree_flags[] = {
    {"depth", 'L', "NUMBER", "show at most this many levels", false},
    {0},
};

const dtctl_command_t dtctl_command_tree = {
    "tree", DTCTL_SECTION_KEYS, "[PATH]", "show a directory and its contents as a tree",
    "  dtctl tree app\n"
    "  dtctl tree -L 2\n",
    s_tree_flags, 0, 1, dtctl_tree};
// clang-format on
