// console_list - a page of a directory; of what is below it, only what matches.
//
// Who searches looks at names alone, and the nodes of those found are fetched then: 100 000 keys are
// looked through without their values. With `find` and `values`, the values are searched too,
// except secret ones: a hit would confirm a guess.

#include <sodium.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "base/dt_text.h"
#include "dtkv/client/calls/client_list.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/client/dt_client_range.h"
#include "dtkv/server/console/api/console_masks.h"
#include "dtkv/server/console/api/console_moment.h"
#include "dtkv/server/console/api/console_names.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/service/tree/document_stored.h"

enum {
    ITEMS_MAX = 10000,
    ITEMS_PRESET = 1000,
    LOOKS_MAX = 100000,         // at names for one page, when few of them match
    VALUES_BYTES = 1024 * 1024, // A page ends when its values exceed this.
    PAGES_MAX = 8,              // of a megabyte each, when values are large and nobody wants them
    PAST_BYTES = 16 << 20,      // A recursive listing of the past holds all that follows `after`.
};

// In `next`, this separates the last name from the listing's moment. No path has an empty name.
#define MOMENT_MARK ".."

typedef struct {
    uint64_t limit;
    dt_buffer_t after;  // name behind which the page begins
    dt_buffer_t moment; // That the first page has shown (client_list.h).
    uint64_t at;        // The moment of the past to show; 0 for the present.
    bool is_live;       // The console's page asks, which follows the changes by itself.
    dt_bytes_t match;   // empty: everything does
    bool finds;         // `match` is from the parameter find.
    console_search_t search;
    console_items_t form;
    bool names, values, recursive, reveals;
} s_query_t;

typedef struct {
    console_items_t items;
    uint64_t index;
    dt_buffer_t path;  // Scratch space.
    dt_bytes_t *paths; // Of what has matched, if the nodes are fetched later.
    size_t found;
    uint32_t unanswered;        // The mount points whose groups did not answer.
    size_t listed, value_bytes; // The bytes of their paths and values.
    console_masks_t masks;
} s_page_t;

// Whether a search lists the values. Those that it fetched afterwards would be of another moment.
static bool s_reads_values (const s_query_t *query)
{
    return query->values && (query->finds || !query->is_live);
}

// Whether only names are listed, and the nodes of those that match are fetched afterwards.
static bool s_fetches_later (const s_query_t *query)
{
    return query->match.bytes > 0 && !query->names && !s_reads_values (query);
}

static bool s_matches (console_call_t *self, s_query_t *query, const dt_list_item_t *item,
                       s_page_t *page)
{
    if (!query->finds) {
        return query->match.bytes == 0 || console_search_path (&query->search, item->name);
    }
    // A path may be typed with a separator at either end.
    const dt_bytes_t directory = console_call_path (self);
    dt_buffer_t *scratch = &page->path;
    dt_buffer_clear (scratch);
    dt_buffer_append (scratch, ".", directory.bytes > 0);
    dt_buffer_append (scratch, directory.data, directory.bytes);
    dt_buffer_append (scratch, ".", 1);
    dt_buffer_append (scratch, item->name.data, item->name.bytes);
    dt_buffer_append (scratch, ".", 1);
    const dt_node_t *node = &item->node;
    return console_search_path (&query->search, dt_bytes (scratch->data, scratch->bytes)) ||
           (item->has_node &&
            !(node->flags & (DT_NODE_DIRECTORY | DT_NODE_MOUNT | DT_NODE_TOPIC)) &&
            console_search_bytes (&query->search, node->value) &&
            dt_utf8_is_valid (node->value.data, node->value.bytes) &&
            (query->reveals || !page->masks.is_on ||
             !document_secrets_has (&page->masks.secrets,
                                    document_whole_path (scratch, directory, item->name))));
}

static json_t *s_show_node (const s_query_t *query, s_page_t *page, dt_bytes_t path,
                            const dt_node_t *node)
{
    return console_mask (&page->masks, path,
                         console_json_node (path, node, query->values, UINT64_MAX));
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
    if (s_fetches_later (query)) {
        page->paths[page->found] = console_call_keep (self, path);
        if (page->masks.is_on) {
            document_secrets_want (&page->masks.secrets, path);
        }
    } else if (page->items.is_packed) {
        console_items_pack_node (&page->items, item->name, path, &item->node, query->values);
    } else {
        console_items_add (&page->items, item->has_node
                                             ? s_show_node (query, page, path, &item->node)
                                             : console_json_key (path, false));
    }
    page->found++;
    page->listed += path.bytes;
    page->value_bytes += value_bytes;
    return true;
}

// Fetch the nodes of the paths found. Returns false after answering.
static bool s_fetch_found (console_call_t *self, const s_query_t *query, s_page_t *page)
{
    const dt_call_options_t options = console_call_reading (self, DT_META);
    int code = dt_client_batch_get (self->client, page->paths, page->found, &options,
                                    console_reply (self));
    if (code == DT_SPANS_GROUPS) { // The read is stale.
        code = dt_client_gather (self->client, page->paths, page->found, &options, NULL,
                                 console_reply (self));
    }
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
            console_items_add (&page->items, s_show_node (query, page, page->paths[i], &node.node));
        } else if (node.code == DT_BATCH_TOO_LARGE || !query->is_live) { // or removed meanwhile
            console_items_add (&page->items, console_json_key (page->paths[i], false));
        }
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

// Whether a page has had enough of the node's pages.
static bool s_has_looked_enough (const s_query_t *query, uint64_t looks, int pages)
{
    if (query->match.bytes > 0) {
        return looks >= LOOKS_MAX || (s_reads_values (query) && pages >= PAGES_MAX);
    }
    return query->values || pages >= PAGES_MAX;
}

// Fill the page. query->after is then where the next one begins, empty at the end. Returns false after
// answering.
static bool s_fill (console_call_t *self, s_query_t *query, s_page_t *page, dt_list_t *list)
{
    dt_list_item_t item;
    int code, pages = 0;
    uint64_t looks = 0, mounts = 0;
    bool is_full = false;
    while ((code = dt_list_next (list, &item)) == DT_SUCCESS || code == CLIENT_LIST_PAUSED) {
        if (is_full) {
            return true;
        }
        dt_buffer_clear (&query->after);
        if (code == CLIENT_LIST_PAUSED) {
            client_list_position (list, &query->after);
            if (s_has_looked_enough (query, looks, ++pages)) {
                return true;
            }
            continue;
        }
        looks++;
        mounts += client_list_is_at_mount (list) ||
                  (item.node.flags & DT_NODE_MOUNT && !client_list_is_joined (list));
        dt_buffer_append (&query->after, item.name.data, item.name.bytes);
        if (s_matches (self, query, &item, page) && !s_add (self, query, &item, page)) {
            return false;
        }
        is_full = page->found == query->limit || page->listed > CONSOLE_LISTED_PATH_BYTES ||
                  page->value_bytes > VALUES_BYTES || looks > 2 * LOOKS_MAX ||
                  mounts == CONSOLE_LISTED_MOUNTS;
    }
    if (dt_list_done (list)) {
        dt_buffer_clear (&query->after);
        return true;
    }
    // What a search has found is not lost. Its next page gets the error.
    return is_full || (query->finds && page->found > 0) ||
           s_fail (self, code, dt_list_result (list));
}

json_t *console_json_left_out (dt_bytes_t path, uint32_t group, int code)
{
    return console_json_with_params (json_pack ("{s:o, s:I, s:s}", "path",
                                                console_json_path (path, true), "group",
                                                (json_int_t) group, "error", dt_code_name (code)));
}

void console_list_answer (console_call_t *self, console_items_t *items, uint64_t index,
                          dt_bytes_t after, dt_bytes_t moment, uint32_t unanswered)
{
    dt_buffer_t text = {0};
    dt_buffer_append (&text, after.data, after.bytes);
    for (size_t i = 0; after.bytes > 0 && i < moment.bytes; i++) {
        dt_buffer_printf (&text, "%s%02x", i == 0 ? MOMENT_MARK : "",
                          ((const uint8_t *) moment.data)[i]);
    }
    const dt_bytes_t next = dt_bytes (text.data, text.bytes);
    index = console_answer_index (self, index);
    console_items_answer (
        items, self,
        console_json_with_params (json_pack (
            "{s:o, s:I, s:o, s:o*}", "path", console_json_path (console_call_path (self), true),
            "index", (json_int_t) index, "next",
            next.bytes ? console_json_path (next, false) : json_null (), "unanswered",
            unanswered ? json_integer (unanswered) : NULL)));
    dt_buffer_deinit (&text);
}

// Take the moment off the end of `after`. Returns false after answering.
static bool s_split_after (console_call_t *self, s_query_t *query)
{
    dt_buffer_t *after = &query->after;
    const size_t mark_bytes = strlen (MOMENT_MARK);
    const uint8_t *mark =
        after->bytes > 0 ? memmem (after->data, after->bytes, MOMENT_MARK, mark_bytes) : NULL;
    if (!mark) {
        return true;
    }
    const size_t name_bytes = (size_t) (mark - after->data);
    const size_t digits = after->bytes - name_bytes - mark_bytes;
    const bool is_valid =
        digits > 0 && sodium_hex2bin (dt_buffer_reserve (&query->moment, digits), digits,
                                      (const char *) mark + mark_bytes, digits, NULL,
                                      &query->moment.bytes, NULL) == 0;
    after->bytes = name_bytes;
    return is_valid || console_invalid (self, "after must be a name, or the `next` of a page");
}

// The names after query->after, as they were at query->at. *from holds the lowest one.
static dt_range_t s_past_range (const s_query_t *query, dt_buffer_t *from)
{
    dt_buffer_append (from, query->after.data, query->after.bytes);
    dt_buffer_append (from, query->recursive ? "." : "", query->after.bytes > 0);
    return (dt_range_t){dt_bytes (from->data, from->bytes), .to_end = true, .index = query->at,
                        .items_max = (uint32_t) query->limit + 1, .bytes_max = PAST_BYTES};
}

static dt_list_t *s_open (console_call_t *self, const s_query_t *query,
                          const dt_call_options_t *options)
{
    const dt_bytes_t path = console_call_path (self);
    if (query->at) {
        dt_buffer_t from = {0};
        const dt_range_t range = s_past_range (query, &from);
        dt_list_t *list = dt_list_range_open (self->client, path, &range, options);
        dt_buffer_deinit (&from);
        return list;
    }
    dt_list_t *list = client_list_open (
        self->client, path, query->match.bytes > 0 ? ITEMS_MAX : (uint32_t) query->limit, options);
    client_list_describe_mounts (list);
    client_list_join_groups (list);
    if (!query->is_live) {
        client_list_keep_moment (list, dt_bytes (query->moment.data, query->moment.bytes));
    }
    client_list_slice (list, dt_bytes (query->after.data, query->after.bytes));
    return list;
}

static void s_show_page (console_call_t *self, s_query_t *query)
{
    s_page_t page = {.items = query->form, .paths = dt_zalloc (query->limit, sizeof *page.paths)};
    const bool searches = query->match.bytes > 0;
    const dt_call_options_t options = console_call_reading (
        self, (s_fetches_later (query) || query->names ? DT_KEYS_ONLY : DT_META) |
                  (searches || query->recursive ? DT_RECURSIVE : 0u));
    dt_list_t *list = s_open (self, query, &options);
    console_masks_init (&page.masks, self,
                        query->values && (searches || console_call_is_from_page (self)),
                        query->reveals);
    console_masks_recall (&page.masks, query->at);
    console_search_init (&query->search, query->match);
    const bool is_read = s_fill (self, query, &page, list);
    page.index = client_list_index (list);
    page.unanswered = client_list_undescribed (list);
    const bool lacks_nodes = s_fetches_later (query) && page.found > 0;
    if (is_read && (!lacks_nodes || s_fetch_found (self, query, &page))) {
        console_list_answer (self, &page.items, page.index,
                             dt_bytes (query->after.data, query->after.bytes),
                             client_list_moment (list), page.unanswered);
    }
    dt_list_close (&list);
    console_masks_deinit (&page.masks);
    console_search_deinit (&query->search);
    dt_buffer_deinit (&page.items.text);
    dt_buffer_deinit (&page.path);
    free (page.paths);
}

static void s_show_count (console_call_t *self, const s_query_t *query)
{
    const dt_call_options_t options =
        console_call_reading (self, DT_COUNT_ONLY | (query->recursive ? DT_RECURSIVE : 0u));
    dt_iterator_t items;
    uint64_t count;
    const dt_bytes_t path = console_call_path (self);
    const dt_range_t past = {.to_end = true, .index = query->at, .bytes_max = PAST_BYTES};
    int code =
        query->at ? dt_client_range_list (self->client, path, &past, &options, console_reply (self))
                  : dt_client_list (self->client, path, NULL, &options, console_reply (self));
    if (dt_code_is_success (code) && dt_result_list (self->result, &items, NULL, &count)) {
        console_answer_index (self, self->result->index);
        console_answer_json (self, 200, json_pack ("{s:I}", "count", (json_int_t) count));
    } else {
        s_fail (self, code, self->result);
    }
}

// Returns false after answering.
static bool s_take_at (console_call_t *self, s_query_t *query, bool numeric)
{
    if (!console_call_has (self, "at")) {
        return true;
    }
    if (numeric || query->match.bytes > 0) {
        return console_invalid (self,
                                "the parameter at cannot be combined with numeric, find or match");
    }
    return console_moment_at (self,
                              query->recursive ? DOCUMENT_PAST_SUBTREE : DOCUMENT_PAST_CHILDREN,
                              &query->at) &&
           (query->at != 0 || console_invalid (self, "at must be an index from 1 on, or a time")) &&
           console_call_charge (self, 2 * (uint64_t) PAST_BYTES);
}

void console_list (console_call_t *self)
{
    // A request with meta=false or types=false comes here too.
    static const char *const parameters[] = {
        "limit",      "after", "names", "values",  "match",  "recursive", "count",  "meta", "stale",
        "max_age_ms", "types", "find",  "numeric", "reveal", "at",        "packed", NULL};
    s_query_t query = {.limit = ITEMS_PRESET, .is_live = console_call_is_from_page (self)};
    bool count, numeric;
    query.finds = console_call_has (self, "find");
    if (console_call_allows (self, parameters) && console_call_flag (self, "names", &query.names) &&
        console_call_flag (self, "values", &query.values) &&
        console_call_flag (self, "recursive", &query.recursive) &&
        console_call_flag (self, "reveal", &query.reveals) &&
        console_call_flag (self, "count", &count) && console_items_choose (&query.form, self) &&
        console_call_flag (self, "numeric", &numeric) &&
        console_call_limit_to (self, ITEMS_MAX, &query.limit) &&
        console_call_place (self, "after", &query.after) && s_split_after (self, &query) &&
        console_call_text (self, query.finds ? "find" : "match", &query.match) &&
        s_take_at (self, &query, numeric)) {
        if (query.finds && console_call_has (self, "match")) {
            console_invalid (self, "give only one of find and match");
        } else if (count && query.match.bytes > 0) {
            console_invalid (self, "the parameter count cannot be combined with %s",
                             query.finds ? "find" : "match");
        } else if (numeric && (count || query.recursive || query.match.bytes > 0)) {
            console_invalid (
                self,
                "the parameter numeric cannot be combined with count, recursive, find or match");
        } else if (query.form.is_packed &&
                   (numeric || count || query.names || query.match.bytes > 0)) {
            console_invalid (self, "the parameter packed cannot be combined with numeric, count, "
                                   "names, find or match");
        } else if (numeric) {
            console_list_in_order (self, query.limit,
                                   dt_bytes (query.after.data, query.after.bytes),
                                   dt_bytes (query.moment.data, query.moment.bytes), query.names,
                                   query.values, query.reveals);
        } else if (count) {
            s_show_count (self, &query);
        } else {
            s_show_page (self, &query);
        }
    }
    dt_buffer_deinit (&query.after);
    dt_buffer_deinit (&query.moment);
}
