// Lists the topics of one group after another, as the mount points lead to them.

#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_topic.h"
#include "dtkv/client/request/client_internal.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/wire/client_topic_body.h"

typedef struct {
    dt_client_t *client;
    dt_call_options_t options;
    dt_topic_visit_t *visit; // NULL once it has asked to stop.
    void *user;
    dt_buffer_t mounts;  // The paths of the mount points to list next, as msgpack bins.
    dt_result_t *result; // The last reply.
} s_listing_t;

// Sets *after to where the next page begins, or to no bytes if there is none.
static int s_visit_page (s_listing_t *self, dt_bytes_t *after)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, self->result->body.data, self->result->body.bytes);
    (void) msgpack_cursor_array (&cursor);
    msgpack_slice_t path = {0};
    *after = dt_bytes (NULL, 0);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0; left--) {
        dt_topic_t topic;
        const uint32_t elements = msgpack_cursor_array (&cursor);
        path = msgpack_cursor_bytes (&cursor);
        if (elements != 2 || !client_read_topic (&cursor, &topic)) {
            return DT_MALFORMED;
        }
        if (!self->visit (self->user, dt_bytes (path.data, path.bytes), &topic)) {
            self->visit = NULL;
            return DT_SUCCESS;
        }
    }
    if (msgpack_cursor_bool (&cursor)) {
        *after = dt_bytes (path.data, path.bytes);
    }
    return cursor.rc ? DT_MALFORMED : DT_SUCCESS;
}

static int s_find_mounts (s_listing_t *self, dt_bytes_t path)
{
    dt_call_options_t options = self->options;
    options.flags = DT_RECURSIVE | DT_MOUNTS_ONLY | DT_KEYS_ONLY;
    dt_list_t *list = dt_list_open (self->client, path, 0, &options);
    dt_buffer_t mount = {0};
    dt_list_item_t item;
    int code;
    while ((code = dt_list_next (list, &item)) == DT_SUCCESS) {
        dt_buffer_clear (&mount);
        dt_buffer_append (&mount, path.data, path.bytes);
        dt_buffer_append (&mount, ".", path.bytes > 0);
        dt_buffer_append (&mount, item.name.data, item.name.bytes);
        msgpack_write_bin (&self->mounts, mount.data, (uint32_t) mount.bytes);
    }
    const dt_result_t *result = dt_list_result (list);
    dt_result_free (&self->result);
    self->result = result && result->code == code ? client_result_copy (result) : NULL;
    dt_buffer_deinit (&mount);
    dt_list_close (&list);
    return code == DT_NOT_FOUND || code == DT_PARENT_NOT_DIR ? DT_SUCCESS : code;
}

static int s_list_group (s_listing_t *self, dt_bytes_t path)
{
    dt_bytes_t after = {0};
    int code;
    do {
        dt_result_t *page;
        code = client_topic_list_page (self->client, path, after, &self->options, &page);
        dt_result_free (&self->result); // `after` pointed into it.
        self->result = page;
        code = code ? code : s_visit_page (self, &after);
    } while (code == DT_SUCCESS && after.bytes > 0);
    const bool follows =
        self->options.group == 0 || self->options.group == self->client->options.group;
    return code == DT_SUCCESS && self->visit && follows ? s_find_mounts (self, path) : code;
}

int dt_client_topic_list (dt_client_t *self, dt_bytes_t path, dt_topic_visit_t *visit, void *user,
                          const dt_call_options_t *options, dt_result_t **result_p)
{
    s_listing_t listing = {.client = self, .visit = visit, .user = user};
    if (options) {
        listing.options = *options;
    }
    int code = visit ? s_list_group (&listing, path) : client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    listing.options.min_index = 0; // It is an index of the first group.
    while (listing.mounts.bytes > 0) {
        dt_buffer_t level = listing.mounts;
        dt_buffer_init (&listing.mounts);
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, level.data, level.bytes);
        while (code == DT_SUCCESS && listing.visit && !msgpack_cursor_finished (&cursor)) {
            const msgpack_slice_t mount = msgpack_cursor_bytes (&cursor);
            code = s_list_group (&listing, dt_bytes (mount.data, mount.bytes));
        }
        dt_buffer_deinit (&level);
    }
    if (code == DT_SUCCESS || !result_p) {
        dt_result_free (&listing.result);
    }
    if (result_p) {
        *result_p = listing.result;
    }
    return code;
}
