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
#include "dtkv/service/tree/document_stored.h"

enum {
    ITEMS_MAX = 10000,
    ITEMS_PRESET = 1000,
    LOOKS_MAX = 100000, // at names for one page, when few of them match
    MOUNT_BYTES = 128,  // What a path takes in a JSON array, besides its text.
    PAGES_MAX = 8,      // of a megabyte each, when values are large and nobody wants them
};

typedef struct {
    uint64_t limit;
    dt_buffer_t after; // name behind which the page begins
    dt_bytes_t match;  // empty: everything does
    bool names, values, recursive;
} s_query_t;

typedef struct {
    json_t *items;
    uint64_t index;
    dt_buffer_t path;  // Scratch space.
    dt_bytes_t *paths; // Of what has matched, if the nodes are fetched later.
    size_t found;
    size_t listed; // The bytes of their paths.
} s_page_t;

// Append a text so that letters of both cases are the same, and so are the two ways to join names.
static void s_fold (dt_buffer_t *out, dt_bytes_t text)
{
    const uint8_t *from = text.data;
    uint8_t *to = dt_buffer_reserve (out, text.bytes);
    for (size_t i = 0; i < text.bytes; i++) {
        to[i] = (uint8_t) (from[i] == '.' ? '/' : tolower (from[i]));
    }
    out->bytes += text.bytes;
}

// memmem takes linear time.
static bool s_matches (dt_bytes_t text, dt_bytes_t name, dt_buffer_t *scratch)
{
    if (text.bytes > name.bytes) {
        return false;
    }
    dt_buffer_clear (scratch);
    s_fold (scratch, name);
    s_fold (scratch, text);
    return memmem (scratch->data, name.bytes, scratch->data + name.bytes, text.bytes) != NULL;
}

// Returns false after answering.
static bool s_add (console_call_t *self, const s_query_t *query, const dt_list_item_t *item,
                   s_page_t *page)
{
    const dt_bytes_t path = document_whole_path (&page->path, console_call_path (self), item->name);
    const size_t value_bytes = query->values && item->has_node ? item->node.value.bytes : 0;
    if (!console_call_charge_json (self, 1, path.bytes + value_bytes)) {
        return false;
    }
    if (query->match.bytes > 0 && !query->names) { // the node is fetched later
        page->paths[page->found] = console_call_keep (self, path);
    } else {
        json_array_append_new (
            page->items, item->has_node
                             ? console_json_node (path, &item->node, query->values, UINT64_MAX)
                             : console_json_key (path, false));
    }
    page->found++;
    page->listed += path.bytes;
    return true;
}

// Fetch the nodes of the paths found. Returns false after answering.
static bool s_fetch_found (console_call_t *self, const s_query_t *query, s_page_t *page)
{
    const dt_call_options_t options = console_call_reading (self, DT_META);
    const int code = dt_client_gather (self->client, page->paths, page->found, &options, NULL,
                                       console_reply (self));
    dt_iterator_t nodes;
    dt_batch_item_t node;
    if (!dt_code_is_success (code) || !dt_result_batch (self->result, &nodes)) {
        return console_fail_reply (self, code);
    }
    if (query->values && !console_call_charge_json (self, 0, self->result->body.bytes)) {
        return false;
    }
    for (size_t i = 0; i < page->found && dt_batch_item_next (&nodes, &node); i++) {
        if (node.has_node) {
            json_array_append_new (page->items, console_json_node (page->paths[i], &node.node,
                                                                   query->values, UINT64_MAX));
        } else if (node.code == DT_BATCH_TOO_LARGE) { // so are the values
            json_array_append_new (page->items, console_json_key (page->paths[i], false));
        } // else it was removed meanwhile
    }
    return true;
}

// A code of success means that the result is malformed. Returns false.
static bool s_fail (console_call_t *self, int code, const dt_result_t *result)
{
    console_answer_index (self, result ? result->index : 0);
    return code == DT_PARENT_NOT_DIR
               ? console_refuse (
                     self, 409, code,
                     "this is a key, not a directory; request it without a slash at the end")
               : console_fail (self, dt_code_is_success (code) ? DT_MALFORMED : code, result);
}

// Take one of the node's pages, as far as there is room. query->after is then where the next one
// begins, empty at the end. Returns false after answering.
static bool s_take_page (console_call_t *self, s_query_t *query, s_page_t *page, uint64_t *looks)
{
    bool searches = query->match.bytes > 0;
    uint64_t left = searches ? ITEMS_MAX : query->limit - page->found;
    const dt_call_options_t options =
        console_call_reading (self, (searches || query->names ? DT_KEYS_ONLY : DT_META) |
                                        (searches || query->recursive ? DT_RECURSIVE : 0u));
    const dt_page_t wanted = {.items_max = (uint32_t) left,
                              .after = dt_bytes (query->after.data, query->after.bytes)};
    dt_iterator_t items;
    dt_list_item_t item;
    dt_bytes_t next = {0};
    int code = dt_client_list (self->client, console_call_path (self), &wanted, &options,
                               console_reply (self));
    if (!dt_code_is_success (code) || !dt_result_list (self->result, &items, &next, NULL)) {
        return s_fail (self, code, self->result);
    }
    while (dt_list_item_next (&items, &item)) {
        ++*looks;
        if ((!searches || s_matches (query->match, item.name, &page->path)) &&
            !s_add (self, query, &item, page)) {
            return false;
        }
        query->limit = page->listed > CONSOLE_LISTED_PATH_BYTES ? page->found : query->limit;
        if (page->found == query->limit && items.left > 0) {
            next = item.name;
            break;
        }
    }
    page->index = self->result->index;
    dt_buffer_clear (&query->after);
    dt_buffer_append (&query->after, next.data, next.bytes);
    return true;
}

bool console_list_mounts (console_call_t *self, json_t **mounts_p)
{
    client_walk_t walk = client_walk (self->client, console_call_path (self),
                                      console_call_reading (self, 0), CLIENT_WALK_DIRECTORY);
    json_t *mounts = json_array ();
    bool fits = true;
    while (client_walk_next (&walk) &&
           (fits = console_call_charge (self, MOUNT_BYTES + 8 * walk.path.bytes))) {
        json_array_append_new (mounts, console_json_path (walk.path, true));
    }
    if (walk.code != DT_SUCCESS) {
        s_fail (self, walk.code, walk.result);
    }
    *mounts_p = fits && !walk.code && json_array_size (mounts) > 0 ? json_incref (mounts) : NULL;
    json_decref (mounts);
    return client_walk_end (&walk) == DT_SUCCESS && fits;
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
    s_page_t page = {.items = json_array (), .paths = dt_zalloc (query->limit, sizeof *page.paths)};
    uint64_t looks = 0;
    int pages = 0;
    bool is_read;
    do {
        is_read = s_take_page (self, query, &page, &looks);
        pages++;
    } while (is_read && query->after.bytes > 0 && page.found < query->limit &&
             (query->match.bytes > 0 ? looks < LOOKS_MAX : !query->values && pages < PAGES_MAX));
    const bool lacks_nodes = query->match.bytes > 0 && !query->names && page.found > 0;
    if (is_read && (!lacks_nodes || s_fetch_found (self, query, &page))) {
        s_answer (self, query, &page);
    }
    json_decref (page.items);
    dt_buffer_deinit (&page.path);
    free (page.paths);
}

static void s_show_count (console_call_t *self, bool recursive)
{
    const dt_call_options_t options =
        console_call_reading (self, DT_COUNT_ONLY | (recursive ? DT_RECURSIVE : 0u));
    dt_iterator_t items;
    uint64_t count;
    int code = dt_client_list (self->client, console_call_path (self), NULL, &options,
                               console_reply (self));
    if (dt_code_is_success (code) && dt_result_list (self->result, &items, NULL, &count)) {
        console_answer_index (self, self->result->index);
        console_answer_json (self, 200, json_pack ("{s:I}", "count", (json_int_t) count));
    } else {
        s_fail (self, code, self->result);
    }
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
            console_invalid (self, "the parameter count cannot be combined with match");
        } else if (count) {
            s_show_count (self, query.recursive);
        } else {
            s_show_page (self, &query);
        }
    }
    dt_buffer_deinit (&query.after);
}
