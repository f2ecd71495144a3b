// console_locks - locks, who holds them and who waits.

#include "dtkv/client/calls/client_list.h"
#include "dtkv/client/dt_client_lock.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/client/open/client_open.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/service/access/access_writer.h"
#include "dtkv/service/tree/document_stored.h"

enum {
    PAGES_MAX = 20,    // of 10 000 nodes, looked through for the locks of one answer
    PARTIAL_MS = 3000, // For each request of a search that may leave groups out.
};

static json_t *s_show_contender (const dt_list_item_t *item, uint64_t left_ms)
{
    static const char *const modes[] = {"exclusive", "shared", "semaphore"};
    dt_contender_t contender;
    if (!dt_contender_read (item->node.value, &contender)) {
        return NULL;
    }
    return json_pack ("{s:b, s:s, s:I, s:o, s:o, s:o, s:o, s:I}", "holds", contender.holding,
                      "mode", modes[contender.mode], "token", (json_int_t) contender.token,
                      "session", console_json_digits (item->node.meta.owner_session), "left_ms",
                      left_ms == DT_LEFT_UNKNOWN ? json_null ()
                                                 : json_integer ((json_int_t) left_ms),
                      "value", console_json_bytes (contender.value), "writer",
                      console_json_digits (item->node.meta.writer), "since_ms",
                      (json_int_t) item->node.meta.modify_time_ms);
}

// Who holds a lock and who waits for it, in the order of their turns. Returns false after answering.
static bool s_add_lock (console_call_t *call, dt_bytes_t path, json_t *items, json_t *names)
{
    const dt_call_options_t options = {.flags = DT_META};
    dt_list_t *list = dt_list_open (call->client, path, 0, &options);
    json_t *contenders = json_array ();
    bool fits = console_call_charge_json (call, 1, path.bytes);
    int code = DT_SUCCESS;
    for (dt_list_item_t item; fits && (code = dt_list_next (list, &item)) == DT_SUCCESS;) {
        fits = console_call_charge_json (call, 1, item.node.value.bytes);
        json_t *contender = fits ? s_show_contender (&item, dt_list_left_ms (list)) : NULL;
        if (contender) {
            access_find_writer (names, json_string_value (json_object_get (contender, "writer")),
                                call->client, (dt_call_options_t){0});
            console_json_name_writer (contender, names);
            json_array_append_new (contenders, contender);
        }
    }
    fits = fits && (code == DT_NOT_FOUND || console_fail (call, code, dt_list_result (list)));
    json_t *self = console_json_key (path, false);
    const dt_result_t *result = dt_list_result (list);
    json_object_set_new (self, "group", json_integer (result ? result->group : 0));
    dt_list_close (&list);
    json_object_set_new (self, "contenders", contenders);
    json_array_append_new (items, self);
    return fits;
}

// A search for locks below a path.
typedef struct {
    uint64_t limit;
    dt_buffer_t after; // where it goes on; empty: it has ended
    json_t *items;
    json_t *names;    // Of the principals that were looked up.
    json_t *left_out; // The mounted subtrees that have failed. If it is NULL, the search fails too.
} s_search_t;

// Leave out the mounted subtree that the list is in. False: that is not possible.
static bool s_leave_out (console_call_t *call, s_search_t *search, dt_list_t *list, uint32_t group,
                         int code)
{
    dt_buffer_t name = {0}, buffer = {0};
    const bool leaves = search->left_out && client_list_leave_mount (list, &name);
    if (leaves) {
        const dt_bytes_t path = document_whole_path (&buffer, console_call_path (call),
                                                     dt_bytes (name.data, name.bytes));
        group = group ? group : client_open_group_of (call->client, path);
        json_array_append_new (search->left_out, console_json_left_out (path, group, code));
    }
    dt_buffer_deinit (&name);
    dt_buffer_deinit (&buffer);
    return leaves;
}

static bool s_has_failed (const s_search_t *search, uint32_t group)
{
    bool has_failed = false;
    for (size_t i = 0; i < json_array_size (search->left_out); i++) {
        const json_t *gap = json_array_get (search->left_out, i);
        has_failed |= json_integer_value (json_object_get (gap, "group")) == group;
    }
    return has_failed;
}

// As dt_list_next. A group that is down is waited for only once.
static int s_next (console_call_t *call, s_search_t *search, dt_list_t *list, dt_list_item_t *item)
{
    for (;;) {
        const int code = dt_list_next (list, item);
        uint32_t group = 0;
        if (code == DT_SUCCESS && client_list_is_at_mount (list) &&
            dt_node_group (&item->node, &group) && s_has_failed (search, group)) {
            (void) s_leave_out (call, search, list, group, DT_TIMEOUT);
        } else if (code == DT_SUCCESS || code == CLIENT_LIST_PAUSED ||
                   !s_leave_out (call, search, list, 0, code)) {
            return code;
        }
    }
}

// Look through some pages of directories. Returns false after answering.
static bool s_search (console_call_t *call, s_search_t *search)
{
    const dt_call_options_t options = {.flags = DT_RECURSIVE | DT_DIRECTORIES_ONLY,
                                       .timeout_ms = search->left_out ? PARTIAL_MS : 0};
    dt_list_t *list = client_list_open (call->client, console_call_path (call), 0, &options);
    client_list_slice (list, dt_bytes (search->after.data, search->after.bytes));
    dt_buffer_t path = {0};
    dt_list_item_t item;
    int code, pages = 0, mounts = 0;
    bool fits = true, is_full = false;
    while (
        fits &&
        ((code = s_next (call, search, list, &item)) == DT_SUCCESS || code == CLIENT_LIST_PAUSED) &&
        !is_full) {
        dt_buffer_clear (&search->after);
        if (code == CLIENT_LIST_PAUSED) {
            client_list_position (list, &search->after);
            is_full = ++pages == PAGES_MAX;
            continue;
        }
        dt_buffer_append (&search->after, item.name.data, item.name.bytes);
        if (item.node.flags & DT_NODE_LOCK) {
            fits =
                s_add_lock (call, document_whole_path (&path, console_call_path (call), item.name),
                            search->items, search->names);
        }
        mounts += client_list_is_at_mount (list);
        is_full =
            json_array_size (search->items) == search->limit || mounts == CONSOLE_LISTED_MOUNTS;
    }
    if (dt_list_done (list)) {
        dt_buffer_clear (&search->after);
    } else if (fits && !is_full) {
        fits = console_fail (call, code, dt_list_result (list));
    }
    dt_list_close (&list);
    dt_buffer_deinit (&path);
    return fits;
}

// Whether the path itself is a lock.
static bool s_is_lock (console_call_t *call)
{
    dt_result_t *result = NULL;
    dt_node_t node;
    bool is = dt_code_is_success (
                  dt_client_get (call->client, console_call_path (call), NULL, &result)) &&
              dt_result_node (result, &node) && (node.flags & DT_NODE_LOCK);
    dt_result_free (&result);
    return is;
}

void console_locks (console_call_t *call)
{
    static const char *const parameters[] = {"limit", "after", "partial", NULL};
    s_search_t search = {0};
    bool is_partial;
    if (!console_call_allows (call, parameters) || !console_call_limit (call, &search.limit) ||
        !console_call_flag (call, "partial", &is_partial) ||
        !console_call_place (call, "after", &search.after)) {
        dt_buffer_deinit (&search.after);
        return;
    }
    search.items = json_array ();
    search.names = json_object ();
    search.left_out = is_partial ? json_array () : NULL;
    bool is_read;
    if (call->path.bytes > 0 && s_is_lock (call)) {
        is_read = s_add_lock (call, console_call_path (call), search.items, search.names);
        dt_buffer_clear (&search.after);
    } else {
        is_read = s_search (call, &search);
    }
    if (is_read) {
        const dt_bytes_t next = dt_bytes (search.after.data, search.after.bytes);
        json_t *page = json_pack ("{s:o, s:O, s:O*}", "next",
                                  next.bytes > 0 ? console_json_path (next, false) : json_null (),
                                  "items", search.items, "left_out", search.left_out);
        console_answer_json (call, 200, console_json_with_params (page));
    }
    json_decref (search.items);
    json_decref (search.names);
    json_decref (search.left_out);
    dt_buffer_deinit (&search.after);
}
