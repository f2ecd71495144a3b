// console_locks - locks, who holds them and who waits.

#include "dtkv/client/dt_client_lock.h"
#include "dtkv/console/api/console_routes.h"

enum { PAGES_MAX = 20 }; // of 10 000 nodes, looked through for the locks of one answer

static json_t *s_show_contender (const dt_list_item_t *item, uint64_t left_ms)
{
    static const char *const modes[] = {"exclusive", "shared", "semaphore"};
    dt_contender_t contender;
    if (!dt_contender_read (item->node.value, &contender)) {
        return NULL;
    }
    return json_pack ("{s:b, s:s, s:I, s:o, s:o, s:o}", "holds", contender.holding, "mode",
                      modes[contender.mode], "token", (json_int_t) contender.token, "session",
                      console_json_digits (item->node.meta.owner_session), "left_ms",
                      left_ms == DT_LEFT_UNKNOWN ? json_null ()
                                                 : json_integer ((json_int_t) left_ms),
                      "value", console_json_bytes (contender.value));
}

// Who holds a lock and who waits for it, in the order of their turns. Returns false after answering.
static bool s_add_lock (console_call_t *call, dt_bytes_t path, json_t *items)
{
    const dt_call_options_t options = {.flags = DT_META};
    dt_list_t *list = dt_list_open (call->client, path, 0, &options);
    json_t *contenders = json_array ();
    bool fits = console_call_charge_json (call, 1, path.bytes);
    for (dt_list_item_t item; fits && dt_list_next (list, &item) == DT_SUCCESS;) {
        fits = console_call_charge_json (call, 1, item.node.value.bytes);
        json_t *contender = fits ? s_show_contender (&item, dt_list_left_ms (list)) : NULL;
        if (contender) {
            json_array_append_new (contenders, contender);
        }
    }
    dt_list_close (&list);
    json_t *self = console_json_key (path, false);
    json_object_set_new (self, "contenders", contenders);
    json_array_append_new (items, self);
    return fits;
}

// A search for locks below a path.
typedef struct {
    uint64_t limit;
    dt_buffer_t after; // where it goes on; empty: it has ended
    json_t *items;
} s_search_t;

// Look through one page of directories. Returns a code, after answering if it is no success.
static int s_search_page (console_call_t *call, s_search_t *search)
{
    const dt_call_options_t options = {.flags = DT_RECURSIVE | DT_DIRECTORIES_ONLY};
    const dt_page_t page = {.after = dt_bytes (search->after.data, search->after.bytes)};
    dt_result_t *result = NULL;
    dt_iterator_t items;
    dt_list_item_t item;
    dt_bytes_t next = {0};
    int code = dt_client_list (call->client, console_call_path (call), &page, &options, &result);
    if (dt_code_is_success (code) && !dt_result_list (result, &items, &next, NULL)) {
        code = DT_MALFORMED;
    }
    if (!dt_code_is_success (code)) {
        console_fail_free (call, code, &result);
        return code;
    }
    while (code != DT_BUSY && dt_list_item_next (&items, &item)) {
        if (!(item.node.flags & DT_NODE_LOCK)) {
            continue;
        }
        dt_buffer_t path = {0};
        dt_buffer_append (&path, call->path.data, call->path.bytes);
        dt_buffer_append (&path, ".", path.bytes > 0);
        dt_buffer_append (&path, item.name.data, item.name.bytes);
        code = s_add_lock (call, dt_bytes (path.data, path.bytes), search->items) ? code : DT_BUSY;
        dt_buffer_deinit (&path);
        if (json_array_size (search->items) == search->limit) {
            next = items.left > 0 || next.bytes > 0 ? item.name : next;
            break;
        }
    }
    dt_buffer_clear (&search->after);
    dt_buffer_append (&search->after, next.data, next.bytes);
    dt_result_free (&result);
    return code;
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
    static const char *const parameters[] = {"limit", "after", NULL};
    s_search_t search = {0};
    if (!console_call_allows (call, parameters) || !console_call_limit (call, &search.limit) ||
        !console_call_place (call, "after", &search.after)) {
        dt_buffer_deinit (&search.after);
        return;
    }
    search.items = json_array ();
    int code = DT_SUCCESS;
    if (call->path.bytes > 0 && s_is_lock (call)) {
        code = s_add_lock (call, console_call_path (call), search.items) ? code : DT_BUSY;
        dt_buffer_clear (&search.after);
    } else {
        int pages = 0;
        do {
            code = s_search_page (call, &search);
        } while (dt_code_is_success (code) && search.after.bytes > 0 && ++pages < PAGES_MAX &&
                 json_array_size (search.items) < search.limit);
    }
    if (dt_code_is_success (code) && search.after.bytes > 0) {
        console_answer_page (
            call, json_incref (search.items),
            console_json_path (dt_bytes (search.after.data, search.after.bytes), false));
    } else if (dt_code_is_success (code)) {
        json_t *mounts;
        if (console_list_mounts (call, &mounts)) {
            console_answer_json (
                call, 200,
                json_pack ("{s:n, s:O, s:o*}", "next", "items", search.items, "mounts", mounts));
        }
    }
    json_decref (search.items);
    dt_buffer_deinit (&search.after);
}
