// Calls that are answered at once: keys, ranges, batches.

#include <stdlib.h>

#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_lock.h"
#include "dtkv/client/dt_client_versions.h"
#include "tests/clients/runner.h"

enum { ITEMS_MAX = 10000 }; // of a batch

int call_get (call_t *self, dt_bytes_t path)
{
    dt_result_t *result;
    dt_node_t node;
    self->options.flags = DT_META;
    int code = dt_client_get (self->client, path, &self->options, &result);
    if (!code && dt_result_node (result, &node)) {
        runner_give (self, "value", runner_value (&node));
        runner_give (self, "version", runner_digits (node.meta.version));
        runner_give (self, "session", runner_digits (node.meta.owner_session));
    }
    return runner_end (self, &result, code);
}

int call_get_at (call_t *self, dt_bytes_t path)
{
    dt_result_t *result;
    dt_node_t node;
    const uint64_t index = runner_number (runner_argument (self, "at"));
    int code = dt_client_get_at (self->client, path, index, &self->options, &result);
    const bool exists = !code && dt_result_node (result, &node);
    runner_give (self, "value", exists ? runner_value (&node) : json_null ());
    return runner_end (self, &result, code == DT_NOT_FOUND ? DT_SUCCESS : code);
}

static json_t *s_state (dt_state_t state)
{
    return state.kind == DT_STATE_KEY ? runner_text (state.value) : json_null ();
}

int call_log (call_t *self, dt_bytes_t path)
{
    const dt_diff_range_t range = {.from_index = runner_number (runner_argument (self, "at"))};
    dt_result_t *result;
    dt_iterator_t items;
    const int code = dt_client_past_log (self->client, path, &range, &self->options, &result);
    const bool is_read =
        !code && dt_result_versions_log (result, &items, &(dt_versions_cursor_t){0});
    json_t *changes = json_array ();
    for (dt_version_t each; is_read && dt_version_next (&items, &each);) {
        json_array_append_new (changes, json_pack ("[o, o, o]", runner_text (each.path),
                                                   s_state (each.before), s_state (each.after)));
    }
    runner_give (self, "changes", changes);
    return runner_end (self, &result, code);
}

int call_describe (call_t *self, dt_bytes_t path)
{
    json_t *items = json_array ();
    self->options.flags |= DT_META;
    dt_list_t *list = dt_list_open (self->client, path, 0, &self->options);
    dt_list_item_t item;
    int code;
    while (!(code = dt_list_next (list, &item))) {
        json_array_append_new (items, json_pack ("[o, b, I]", runner_text (item.name),
                                                 (item.node.flags & DT_NODE_TOPIC) != 0,
                                                 (json_int_t) item.node.meta.child_version));
    }
    code = dt_list_done (list) ? DT_SUCCESS : code;
    dt_list_close (&list);
    runner_give (self, "items", items);
    return code;
}

int call_put (call_t *self, dt_bytes_t path)
{
    dt_result_t *result;
    dt_bytes_t value = runner_bytes (runner_argument (self, "value"));
    const json_t *session = runner_argument (self, "session");
    int code = session ? dt_client_put_attached (self->client, path, value, runner_number (session),
                                                 &self->options, &result)
                       : dt_client_put (self->client, path, value, &self->options, &result);
    if (dt_code_is_success (code)) {
        runner_give (self, "index", runner_digits (result->index));
    }
    runner_free (value);
    return runner_end (self, &result, code);
}

int call_put_temp (call_t *self, dt_bytes_t path)
{
    dt_result_t *result;
    dt_bytes_t value = runner_bytes (runner_argument (self, "value"));
    uint64_t ttl_ms = runner_integer (self, "ttl_ms");
    self->options.flags = ttl_ms ? 0 : DT_OWNED;
    self->options.flags |= json_is_true (runner_argument (self, "take_over")) ? DT_TAKE_OVER : 0;
    int code = dt_client_put_temp (self->client, path, value, ttl_ms, &self->options, &result);
    runner_free (value);
    return runner_end (self, &result, code);
}

int call_mkdir (call_t *self, dt_bytes_t path)
{
    dt_result_t *result;
    int code = dt_client_mkdir (self->client, path, &self->options, &result);
    return runner_end (self, &result, code);
}

int call_remove (call_t *self, dt_bytes_t path)
{
    dt_result_t *result;
    int code = dt_client_remove (self->client, path, &self->options, &result);
    return runner_end (self, &result, code);
}

int call_move (call_t *self, dt_bytes_t path)
{
    dt_result_t *result;
    dt_bytes_t to = runner_bytes (runner_argument (self, "to"));
    int code = dt_client_move (self->client, path, to, &self->options, &result);
    runner_free (to);
    return runner_end (self, &result, code);
}

// The call's range, with its direction and index; for runner_range_free.
static dt_range_t s_range (const call_t *self)
{
    const json_t *at = runner_argument (self, "at");
    dt_range_t range = runner_range (runner_argument (self, "range"));
    range.reverse = json_is_true (runner_argument (self, "reverse"));
    range.index = at ? runner_number (at) : 0;
    return range;
}

int call_list (call_t *self, dt_bytes_t path)
{
    json_t *names = json_array (), *values = json_array ();
    dt_range_t range = s_range (self);
    bool ranged = runner_argument (self, "range") || range.reverse || range.index;
    dt_list_t *list = ranged ? dt_list_range_open (self->client, path, &range, &self->options)
                             : dt_list_open (self->client, path, 0, &self->options);
    runner_range_free (&range);
    dt_list_item_t item;
    int code;
    while (!(code = dt_list_next (list, &item))) {
        json_array_append_new (names, runner_text (item.name));
        json_array_append_new (values, runner_value (&item.node));
    }
    if (dt_list_done (list)) {
        code = DT_SUCCESS;
    }
    dt_list_close (&list);
    runner_give (self, "names", names);
    runner_give (self, "values", values);
    return code;
}

static int s_count_end (call_t *self, dt_result_t **result, int code)
{
    dt_iterator_t items;
    uint64_t count;
    if (!code && dt_result_list (*result, &items, NULL, &count)) {
        runner_give (self, "count", json_integer ((json_int_t) count));
    }
    return runner_end (self, result, code);
}

int call_count (call_t *self, dt_bytes_t path)
{
    dt_result_t *result;
    dt_range_t range = s_range (self);
    self->options.flags = DT_COUNT_ONLY;
    int code = dt_client_range_list (self->client, path, &range, &self->options, &result);
    runner_range_free (&range);
    return s_count_end (self, &result, code);
}

int call_remove_range (call_t *self, dt_bytes_t path)
{
    dt_result_t *result;
    dt_range_t range = s_range (self);
    const dt_range_t removal = runner_removal (&range);
    int code = dt_client_range_remove (self->client, path, &removal, &self->options, &result);
    runner_range_free (&range);
    return s_count_end (self, &result, code);
}

int call_forget (call_t *self)
{
    dt_result_t *result;
    uint64_t index = runner_number (runner_argument (self, "index"));
    int code = dt_client_forget (self->client, index, &self->options, &result);
    return runner_end (self, &result, code);
}

int call_increment (call_t *self, dt_bytes_t path)
{
    dt_result_t *result;
    int64_t number;
    int64_t by = strtoll (runner_word (self, "by"), NULL, 10);
    int code = dt_client_increment (self->client, path, by, &self->options, &result);
    if (!code && dt_result_number (result, &number)) {
        runner_give (self, "number", json_sprintf ("%lld", (long long) number));
    }
    return runner_end (self, &result, code);
}

int call_compare_and_set (call_t *self, dt_bytes_t path)
{
    dt_result_t *result;
    const json_t *version = runner_argument (self, "version"),
                 *expected = runner_argument (self, "expected");
    bool removes = json_is_null (runner_argument (self, "value"));
    dt_bytes_t value = runner_bytes (runner_argument (self, "value"));
    dt_condition_t condition = {
        .compare = version ? DT_COMPARE_VERSION : DT_COMPARE_VALUE,
        .absent = json_is_null (expected),
        .value = runner_bytes (expected),
        .number = version ? runner_number (version) : 0,
    };
    int code = dt_client_compare_and_set (self->client, path, &condition, removes ? NULL : &value,
                                          &self->options, &result);
    runner_free (value);
    runner_free (condition.value);
    return runner_end (self, &result, code);
}

// Batches --------------------------------------------------------------------------------------------

// What became of the items: their values, or the names of what failed. An atomic batch that was
// refused has them, too.
static int s_batch_end (call_t *self, dt_result_t **result, int code, bool values)
{
    dt_iterator_t iterator;
    dt_batch_item_t item;
    json_t *items = json_array ();
    if (*result && dt_result_batch (*result, &iterator)) {
        while (dt_batch_item_next (&iterator, &item)) {
            if (values && item.code != DT_SUCCESS && item.code != DT_NOT_FOUND) {
                code = item.code;
            } else if (values) {
                json_array_append_new (items,
                                       item.has_node ? runner_value (&item.node) : json_null ());
            } else {
                json_array_append_new (items, dt_code_is_success (item.code)
                                                  ? json_null ()
                                                  : json_string (dt_code_name (item.code)));
            }
        }
    }
    runner_give (self, values ? "values" : "errors", items);
    return runner_end (self, result, code);
}

int call_batch_paths (call_t *self)
{
    const json_t *list = runner_argument (self, "paths");
    bool reads = !strcmp (runner_word (self, "do"), "batch_get");
    dt_bytes_t *paths = calloc (ITEMS_MAX, sizeof *paths);
    size_t count = json_array_size (list);
    for (size_t i = 0; i < count; i++) {
        paths[i] = runner_bytes (json_array_get (list, i));
    }
    dt_result_t *result;
    int code = (reads ? dt_client_batch_get : dt_client_batch_remove) (self->client, paths, count,
                                                                       &self->options, &result);
    for (size_t i = 0; i < count; i++) {
        runner_free (paths[i]);
    }
    free (paths);
    return s_batch_end (self, &result, code, reads);
}

int call_batch_put (call_t *self)
{
    const json_t *list = runner_argument (self, "pairs");
    dt_pair_t *pairs = calloc (ITEMS_MAX, sizeof *pairs);
    size_t count = json_array_size (list);
    for (size_t i = 0; i < count; i++) {
        pairs[i].path = runner_bytes (json_array_get (json_array_get (list, i), 0));
        pairs[i].value = runner_bytes (json_array_get (json_array_get (list, i), 1));
    }
    dt_result_t *result;
    int code = dt_client_batch_put (self->client, pairs, count, &self->options, &result);
    for (size_t i = 0; i < count; i++) {
        runner_free (pairs[i].path);
        runner_free (pairs[i].value);
    }
    free (pairs);
    return s_batch_end (self, &result, code, false);
}
