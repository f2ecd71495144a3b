// dt_client_list, which adds the mounted subtrees to a recursive count.
//
// A node that cannot add them itself says how many of them its count lacks. If the walk then finds another number,
// a subtree has changed groups in between, and would be counted twice or not at all. The count then begins again.

#include "dtkv/client/calls/client_list.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/wire/client_cursor.h"
#include "transport/protocol/msgpack_writer.h"

enum { ATTEMPTS_MAX = 5 };

typedef struct {
    msgpack_slice_t items, next; // Encoded.
    uint64_t count;
    uint64_t uncounted; // Mounted subtrees.
} s_count_t;

int client_list_page (dt_client_t *self, dt_bytes_t path, const dt_page_t *page, bool crosses,
                      const dt_bytes_t *moment, const dt_call_options_t *options,
                      dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, client_list_page_async, path, page, crosses, moment, options);
}

msgpack_cursor_t client_list_groups (const dt_result_t *page)
{
    msgpack_cursor_t cursor = client_cursor_of (page);
    (void) client_cursor_enter (&cursor, 5);
    for (int i = 0; i < 4; i++) {
        msgpack_cursor_skip (&cursor, MSGPACK_DEPTH_MAX);
    }
    const msgpack_slice_t groups = msgpack_cursor_object (&cursor, 1);
    msgpack_cursor_init (&cursor, groups.data, groups.bytes);
    (void) msgpack_cursor_array (&cursor);
    return cursor;
}

int client_list_across (dt_client_t *self, dt_bytes_t path, const dt_page_t *page,
                        const dt_bytes_t *moment, const dt_call_options_t *options,
                        dt_result_t **result_p)
{
    const int code = client_list_page (self, path, page, true, moment, options, result_p);
    if (code == DT_MOUNT_POINT || code == DT_CLIENT_REQ_ERROR ||
        (code == DT_SUCCESS && client_list_groups (*result_p).rc != 0)) {
        dt_result_free (result_p);
        return DT_MOUNT_POINT;
    }
    return code;
}

// A count of directories has pages. The mounted subtrees are added to the last one.
static s_count_t s_read (const dt_result_t *result)
{
    msgpack_cursor_t cursor = client_cursor_of (result);
    const uint32_t more = client_cursor_enter (&cursor, 3);
    s_count_t count = {.items = msgpack_cursor_object (&cursor, MSGPACK_DEPTH_MAX)};
    const bool is_last = !msgpack_cursor_has_bytes (&cursor);
    count.next = msgpack_cursor_object (&cursor, 0);
    count.count = msgpack_cursor_uint (&cursor);
    count.uncounted = more > 0 && is_last ? msgpack_cursor_uint (&cursor) : 0;
    return cursor.rc == 0 ? count : (s_count_t){0};
}

// Add all of a mounted subtree. *result_p is replaced. The recursion ends, because paths grow.
static int s_add_mounted (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                          uint64_t *total, dt_result_t **result_p)
{
    dt_page_t page = {0};
    int code;
    do {
        dt_result_t *previous = *result_p;
        code = dt_client_list (self, path, &page, options, result_p);
        dt_result_free (&previous);
        dt_iterator_t items;
        uint64_t count = 0;
        if (code == DT_SUCCESS && !dt_result_list (*result_p, &items, &page.after, &count)) {
            code = DT_MALFORMED;
        }
        *total += count;
    } while (code == DT_SUCCESS && page.after.bytes > 0);
    return code == DT_NOT_FOUND || code == DT_PARENT_NOT_DIR ? DT_SUCCESS : code;
}

// Replace a node's count by that of the whole tree, or by a failure. *is_steady is cleared if the mount
// points have changed.
static int s_complete (dt_client_t *self, dt_bytes_t path, dt_call_options_t options,
                       dt_result_t **result_p, bool *is_steady)
{
    s_count_t count = s_read (*result_p);
    if (count.uncounted == 0) {
        return DT_SUCCESS;
    }
    client_walk_t walk = client_walk (self, path, options, 0);
    walk.options.flags = DT_KEYS_ONLY;
    client_route_leave_group (&options);
    dt_result_t *last = NULL;
    int code = DT_SUCCESS;
    for (; code == DT_SUCCESS && client_walk_next (&walk); count.uncounted--) {
        code = s_add_mounted (self, walk.path, &options, &count.count, &last);
    }
    const dt_result_t *failure = code ? last : walk.result;
    code = code ? code : walk.code;
    *is_steady = code != DT_SUCCESS || count.uncounted == 0;
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 3);
    dt_buffer_append (&body, count.items.data, count.items.bytes);
    dt_buffer_append (&body, count.next.data, count.next.bytes);
    msgpack_write_uint (&body, count.count);
    dt_result_t whole = **result_p;
    whole.body = dt_bytes (body.data, body.bytes);
    whole.tail_bytes = 0;
    dt_result_t *copy = code == DT_SUCCESS ? client_result_copy (&whole)
                        : failure          ? client_result_copy (failure)
                                           : NULL;
    dt_result_free (result_p);
    *result_p = copy;
    dt_result_free (&last);
    dt_buffer_deinit (&body);
    (void) client_walk_end (&walk);
    return code;
}

int dt_client_list (dt_client_t *self, dt_bytes_t path, const dt_page_t *page,
                    const dt_call_options_t *options, dt_result_t **result_p)
{
    const uint32_t counts_all = DT_COUNT_ONLY | DT_RECURSIVE;
    if (!options || (options->flags & counts_all) != counts_all ||
        !client_route_crosses (self, options)) {
        return client_list_page (self, path, page, false, NULL, options, result_p);
    }
    dt_result_t *result = NULL;
    int code = client_list_across (self, path, page, NULL, options, &result);
    if (code != DT_MOUNT_POINT) {
        return client_return_result (code, &result, result_p);
    }
    for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        bool is_steady = true;
        code = client_list_page (self, path, page, false, NULL, options, &result);
        code = code ? code : s_complete (self, path, *options, &result, &is_steady);
        if (is_steady) {
            return client_return_result (code, &result, result_p);
        }
        dt_result_free (&result);
    }
    return client_return_failure (DT_BUSY, NULL, result_p);
}
