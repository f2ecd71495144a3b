// console_list - a page of a directory; of what is below it, only what matches.
//
// Who searches looks at names alone, and the nodes of those found are fetched then: 100 000 keys are
// looked through without their values.

#include <ctype.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/console/api/console_routes.h"

enum {
    ITEMS_MAX = 10000,
    ITEMS_PRESET = 1000,
    LOOKS_MAX = 100000, // at names for one page, when few of them match
    PAGES_MAX = 8,      // of a megabyte each, when values are large and nobody wants them
};

typedef struct {
    uint64_t limit;
    dt_buffer_t after; // name behind which the page begins
    dt_buffer_t match; // empty: everything does
    bool names, values, recursive;
} s_query_t;

typedef struct {
    json_t *items;
    uint64_t index;
    dt_buffer_t paths; // of what matched: those of each as long as ends says
    size_t *ends;      // in paths
    size_t found;
} s_page_t;

// Letters of both cases are the same, and so are the two ways to join names.
static int s_fold (int byte)
{
    return byte == '.' ? '/' : tolower (byte);
}

static bool s_matches (const dt_buffer_t *text, dt_bytes_t name)
{
    const unsigned char *place = name.data;
    for (size_t i = 0; i + text->bytes <= name.bytes; i++) {
        size_t same = 0;
        while (same < text->bytes && s_fold (place[i + same]) == s_fold (text->data[same])) {
            same++;
        }
        if (same == text->bytes) {
            return true;
        }
    }
    return false;
}

static void s_write_path (const console_call_t *self, dt_bytes_t name, dt_buffer_t *path)
{
    dt_buffer_append (path, self->path.data, self->path.bytes);
    dt_buffer_append (path, ".", self->path.bytes > 0);
    dt_buffer_append (path, name.data, name.bytes);
}

static void s_add (const console_call_t *self, const s_query_t *query, const dt_list_item_t *item,
                   s_page_t *page)
{
    size_t before = page->paths.bytes;
    s_write_path (self, item->name, &page->paths);
    if (query->match.bytes > 0 && !query->names) { // the node is fetched later
        page->ends[page->found++] = page->paths.bytes;
        return;
    }
    dt_bytes_t path = dt_bytes (page->paths.data + before, page->paths.bytes - before);
    json_array_append_new (page->items,
                           item->has_node
                               ? console_json_node (path, &item->node, query->values, UINT64_MAX)
                               : console_json_key (path, false));
    page->paths.bytes = before;
    page->found++;
}

// Fetch the nodes of the paths found. Returns a code, after answering if it is no success.
static int s_fetch_found (console_call_t *self, const s_query_t *query, s_page_t *page)
{
    dt_bytes_t *paths = dt_zalloc (page->found + 1, sizeof *paths);
    size_t start = 0;
    for (size_t i = 0; i < page->found; i++) {
        paths[i] = dt_bytes (page->paths.data + start, page->ends[i] - start);
        start = page->ends[i];
    }
    const dt_call_options_t options = console_call_reading (self, DT_META);
    dt_result_t *result = NULL;
    dt_iterator_t nodes;
    dt_batch_item_t node;
    int code = page->found == 0
                   ? DT_SUCCESS
                   : dt_client_gather (self->client, paths, page->found, &options, NULL, &result);
    if (!dt_code_is_success (code)) {
        console_fail (self, code, result);
    } else if (result && dt_result_batch (result, &nodes)) {
        for (size_t i = 0; i < page->found && dt_batch_item_next (&nodes, &node); i++) {
            if (node.has_node) {
                json_array_append_new (page->items, console_json_node (paths[i], &node.node,
                                                                       query->values, UINT64_MAX));
            } else if (node.code == DT_BATCH_TOO_LARGE) { // so are the values
                json_array_append_new (page->items, console_json_key (paths[i], false));
            } // else it was removed meanwhile
        }
    }
    dt_result_free (&result);
    free (paths);
    return code;
}

static void s_fail (console_call_t *self, int code, const dt_result_t *result)
{
    console_answer_index (self, result ? result->index : 0);
    if (code == DT_PARENT_NOT_DIR) {
        console_refuse (self, 409, code,
                        "this is a key, not a directory; request it without a slash at the end");
    } else {
        console_fail (self, code, result);
    }
}

// Take one of the node's pages, as far as there is room. query->after is then where the next one
// begins, empty at the end. Returns a code, after answering if it is no success.
static int s_take_page (console_call_t *self, s_query_t *query, s_page_t *page, uint64_t *looks)
{
    bool searches = query->match.bytes > 0;
    uint64_t left = searches ? ITEMS_MAX : query->limit - page->found;
    const dt_call_options_t options =
        console_call_reading (self, (searches || query->names ? DT_KEYS_ONLY : DT_META) |
                                        (searches || query->recursive ? DT_RECURSIVE : 0u));
    const dt_page_t wanted = {.items_max = (uint32_t) left,
                              .after = dt_bytes (query->after.data, query->after.bytes)};
    dt_result_t *result = NULL;
    dt_iterator_t items;
    dt_list_item_t item;
    dt_bytes_t next = {0};
    int code = dt_client_list (self->client, console_call_path (self), &wanted, &options, &result);
    if (dt_code_is_success (code) && !dt_result_list (result, &items, &next, NULL)) {
        code = DT_MALFORMED;
    }
    if (!dt_code_is_success (code)) {
        s_fail (self, code, result);
        dt_result_free (&result);
        return code;
    }
    while (dt_list_item_next (&items, &item)) {
        ++*looks;
        if (!searches || s_matches (&query->match, item.name)) {
            s_add (self, query, &item, page);
        }
        if (page->found == query->limit && items.left > 0) {
            next = item.name;
            break;
        }
    }
    page->index = result->index;
    dt_buffer_clear (&query->after);
    dt_buffer_append (&query->after, next.data, next.bytes);
    dt_result_free (&result);
    return DT_SUCCESS;
}

bool console_list_mounts (console_call_t *self, json_t **mounts_p)
{
    client_walk_t walk = client_walk (self->client, console_call_path (self),
                                      console_call_reading (self, 0), CLIENT_WALK_DIRECTORY);
    json_t *mounts = json_array ();
    while (client_walk_next (&walk)) {
        json_array_append_new (mounts, console_json_path (walk.path, true));
    }
    if (walk.code != DT_SUCCESS) {
        s_fail (self, walk.code, walk.result);
    }
    *mounts_p = !walk.code && json_array_size (mounts) > 0 ? json_incref (mounts) : NULL;
    json_decref (mounts);
    return client_walk_end (&walk) == DT_SUCCESS;
}

json_t *console_json_left_out (dt_bytes_t path, uint32_t group, int code)
{
    return json_pack ("{s:o, s:I, s:s}", "path", console_json_path (path, true), "group",
                      (json_int_t) group, "error", dt_code_name (code));
}

static void s_answer (console_call_t *self, const s_query_t *query, const s_page_t *page)
{
    const bool ends_search = query->match.bytes > 0 && query->after.bytes == 0;
    json_t *mounts = NULL;
    if (ends_search && !console_list_mounts (self, &mounts)) {
        return;
    }
    console_answer_index (self, page->index);
    dt_bytes_t next = dt_bytes (query->after.data, query->after.bytes);
    console_answer_json (self, 200,
                         json_pack ("{s:o, s:I, s:o, s:O, s:o*}", "path",
                                    console_json_path (console_call_path (self), true), "index",
                                    (json_int_t) page->index, "next",
                                    next.bytes ? console_json_path (next, false) : json_null (),
                                    "items", page->items, "mounts", mounts));
}

static void s_show_page (console_call_t *self, s_query_t *query)
{
    s_page_t page = {.items = json_array (),
                     .ends = dt_zalloc (query->limit + 1, sizeof *page.ends)};
    uint64_t looks = 0;
    int pages = 0;
    int code;
    do {
        code = s_take_page (self, query, &page, &looks);
        pages++;
    } while (dt_code_is_success (code) && query->after.bytes > 0 && page.found < query->limit &&
             (query->match.bytes > 0 ? looks < LOOKS_MAX : !query->values && pages < PAGES_MAX));
    if (dt_code_is_success (code) && query->match.bytes > 0 && !query->names) {
        code = s_fetch_found (self, query, &page);
    }
    if (dt_code_is_success (code)) {
        s_answer (self, query, &page);
    }
    json_decref (page.items);
    dt_buffer_deinit (&page.paths);
    free (page.ends);
}

static void s_show_count (console_call_t *self, bool recursive)
{
    const dt_call_options_t options =
        console_call_reading (self, DT_COUNT_ONLY | (recursive ? DT_RECURSIVE : 0u));
    dt_result_t *result = NULL;
    dt_iterator_t items;
    uint64_t count;
    int code = dt_client_list (self->client, console_call_path (self), NULL, &options, &result);
    if (dt_code_is_success (code) && dt_result_list (result, &items, NULL, &count)) {
        console_answer_index (self, result->index);
        console_answer_json (self, 200, json_pack ("{s:I}", "count", (json_int_t) count));
    } else {
        s_fail (self, dt_code_is_success (code) ? DT_MALFORMED : code, result);
    }
    dt_result_free (&result);
}

void console_list (console_call_t *self)
{
    // A request with meta=false or types=false comes here too.
    static const char *const parameters[] = {"limit", "after",      "names", "values",
                                             "match", "recursive",  "count", "meta",
                                             "stale", "max_age_ms", "types", NULL};
    s_query_t query = {.limit = ITEMS_PRESET};
    bool count;
    if (console_call_allows (self, parameters) && console_call_flag (self, "names", &query.names) &&
        console_call_flag (self, "values", &query.values) &&
        console_call_flag (self, "recursive", &query.recursive) &&
        console_call_flag (self, "count", &count) &&
        console_call_number (self, "limit", ITEMS_MAX, &query.limit) &&
        console_call_place (self, "after", &query.after) &&
        console_call_text (self, "match", &query.match)) {
        query.limit = query.limit ? query.limit : 1;
        if (count && query.match.bytes > 0) {
            console_refuse (self, 400, DT_INVALID,
                            "the parameter count cannot be combined with match");
        } else if (count) {
            s_show_count (self, query.recursive);
        } else {
            s_show_page (self, &query);
        }
    }
    dt_buffer_deinit (&query.after);
    dt_buffer_deinit (&query.match);
}
