#include "dtkv/service/cluster/admin_page.h"

#include "dtkv/client/dt_client_lease.h"
#include "transport/protocol/msgpack_writer.h"

enum { DEPTH = 4 }; // of what newer nodes may add

static void s_write_after (dt_buffer_t *body, const dt_bytes_t *after)
{
    if (after) {
        msgpack_write_bin (body, after->data, (uint32_t) after->bytes);
    } else {
        msgpack_write_nil (body);
    }
}

void admin_page_ask_quotas (dt_buffer_t *body, dt_bytes_t path, uint64_t items_max,
                            const dt_bytes_t *after)
{
    msgpack_write_array (body, 3);
    msgpack_write_bin (body, path.data, (uint32_t) path.bytes);
    msgpack_write_uint (body, items_max);
    s_write_after (body, after);
}

void admin_page_open (admin_page_t *self, const dt_result_t *result)
{
    *self = (admin_page_t){0};
    msgpack_cursor_init (&self->cursor, result->body.data, result->body.bytes);
    if (msgpack_cursor_array (&self->cursor) < 2) {
        msgpack_cursor_fail (&self->cursor);
    }
    self->left = msgpack_cursor_array (&self->cursor);
}

// Begin the next item. Returns how many elements it has, 0 at the end.
static uint32_t s_begin (admin_page_t *self)
{
    if (self->left == 0 || self->cursor.rc != 0) {
        return 0;
    }
    self->left--;
    return msgpack_cursor_array (&self->cursor);
}

// End an item of which so many elements were read. False: it was none.
static bool s_end (admin_page_t *self, uint32_t elements, uint32_t read)
{
    if (elements < read) {
        msgpack_cursor_fail (&self->cursor);
    }
    for (; elements > read && self->cursor.rc == 0; elements--) {
        msgpack_cursor_skip (&self->cursor, DEPTH);
    }
    return self->cursor.rc == 0;
}

static uint64_t s_read_max (msgpack_cursor_t *cursor)
{
    return msgpack_cursor_take_nil (cursor) ? PROTOCOL_QUOTA_NONE : msgpack_cursor_uint (cursor);
}

static dt_bytes_t s_read_path (msgpack_cursor_t *cursor)
{
    const msgpack_slice_t path = msgpack_cursor_bytes (cursor);
    return dt_bytes (path.data, path.bytes);
}

bool admin_page_next_quota (admin_page_t *self, admin_quota_t *quota)
{
    msgpack_cursor_t *cursor = &self->cursor;
    uint32_t elements = s_begin (self);
    if (elements == 0) {
        return false;
    }
    quota->path = s_read_path (cursor);
    quota->keys = msgpack_cursor_uint (cursor);
    quota->limits.keys_max = s_read_max (cursor);
    quota->bytes = msgpack_cursor_uint (cursor);
    quota->limits.bytes_max = s_read_max (cursor);
    quota->limits.warn_percent = (uint32_t) msgpack_cursor_uint_max (cursor, 100);
    const bool has_disk = elements >= 8;
    quota->disk = has_disk ? msgpack_cursor_uint (cursor) : 0;
    quota->limits.disk_max = has_disk ? s_read_max (cursor) : PROTOCOL_QUOTA_NONE;
    quota->keys_max = elements >= 9 ? s_read_max (cursor) : quota->limits.keys_max;
    return s_end (self, elements, elements >= 9 ? 9 : has_disk ? 8 : 6);
}

bool admin_page_next_session (admin_page_t *self, admin_session_t *session)
{
    msgpack_cursor_t *cursor = &self->cursor;
    uint32_t elements = s_begin (self);
    if (elements == 0) {
        return false;
    }
    session->id = msgpack_cursor_uint (cursor);
    session->ttl_ms = msgpack_cursor_uint (cursor);
    session->left_ms = msgpack_cursor_uint (cursor);
    session->owned = msgpack_cursor_uint (cursor);
    const bool keeps = elements >= 6;
    session->kept_bytes = keeps ? msgpack_cursor_uint (cursor) : 0;
    session->principal =
        keeps && !msgpack_cursor_take_nil (cursor) ? s_read_path (cursor) : dt_bytes (NULL, 0);
    const bool has_label = elements >= 7;
    session->label = has_label ? s_read_path (cursor) : dt_bytes (NULL, 0);
    return s_end (self, elements, keeps ? 6 + has_label : 4);
}

bool admin_page_next_owned (admin_page_t *self, dt_bytes_t *path)
{
    if (self->left == 0 || self->cursor.rc != 0) {
        return false;
    }
    self->left--;
    *path = s_read_path (&self->cursor);
    return self->cursor.rc == 0;
}

bool admin_page_close (admin_page_t *self)
{
    msgpack_cursor_t *cursor = &self->cursor;
    if (self->left > 0) { // an item was none
        msgpack_cursor_fail (cursor);
    }
    self->more = cursor->rc == 0 && !msgpack_cursor_take_nil (cursor);
    if (self->more && msgpack_cursor_kind (cursor) == MSGPACK_KIND_BYTES) {
        self->after_path = s_read_path (cursor);
    } else if (self->more) {
        self->after_number = msgpack_cursor_uint (cursor);
    }
    return cursor->rc == 0;
}

// Takes the body. The page is read once in advance, to check it and to learn where the next begins.
static int s_fetch (admin_page_t *self, dt_client_t *client, const dt_call_options_t *options,
                    dt_admin_t operation, dt_buffer_t *body, dt_result_t **result)
{
    const int code =
        dt_client_admin (client, operation, dt_bytes (body->data, body->bytes), options, result);
    dt_buffer_deinit (body);
    *self = (admin_page_t){0};
    if (code != DT_SUCCESS) {
        return code;
    }
    admin_page_open (self, *result);
    const admin_page_t start = *self;
    while (operation == DT_ADMIN_SESSION_LIST
               ? admin_page_next_session (self, &(admin_session_t){0})
               : admin_page_next_owned (self, &(dt_bytes_t){0})) {
    }
    if (!admin_page_close (self)) {
        dt_result_free (result);
        return DT_MALFORMED;
    }
    self->cursor = start.cursor;
    self->left = start.left;
    return DT_SUCCESS;
}

void admin_page_ask_sessions (dt_buffer_t *body, uint64_t after, uint64_t items_max)
{
    msgpack_write_array (body, 2);
    msgpack_write_uint (body, after);
    msgpack_write_uint (body, items_max);
}

int admin_page_sessions (admin_page_t *self, dt_client_t *client, const dt_call_options_t *options,
                         uint64_t after, uint64_t items_max, dt_result_t **result)
{
    dt_buffer_t body = {0};
    admin_page_ask_sessions (&body, after, items_max);
    return s_fetch (self, client, options, DT_ADMIN_SESSION_LIST, &body, result);
}

int admin_page_owned (admin_page_t *self, dt_client_t *client, const dt_call_options_t *options,
                      uint64_t session, dt_bytes_t after, dt_result_t **result)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, session);
    s_write_after (&body, after.bytes ? &after : NULL);
    return s_fetch (self, client, options, DT_ADMIN_SESSION_NODES, &body, result);
}

static int s_get_session (admin_session_t *self, dt_client_t *client,
                          const dt_call_options_t *options, uint64_t id, dt_result_t **result)
{
    dt_session_t read = {0};
    int code = dt_client_session_get (client, id, dt_bytes (NULL, 0), 1, options, result);
    if (code == DT_SUCCESS && !dt_result_session_get (*result, &read, &(dt_iterator_t){0})) {
        code = DT_MALFORMED;
    }
    *self = (admin_session_t){
        .id = read.id, .ttl_ms = read.ttl_ms, .left_ms = read.left_ms, .owned = read.nodes};
    return code;
}

// The list counts only the keys in the session's own group.
static int s_count_owned (admin_session_t *self, dt_client_t *client,
                          const dt_call_options_t *options, dt_result_t **result)
{
    admin_session_t whole;
    dt_result_t *other;
    const int code = s_get_session (&whole, client, options, self->id, &other);
    if (code != DT_SUCCESS) {
        dt_result_free (result);
        *result = other;
        return code;
    }
    self->owned = whole.owned;
    dt_result_free (&other);
    return DT_SUCCESS;
}

int admin_session_find (admin_session_t *self, dt_client_t *client,
                        const dt_call_options_t *options, uint64_t id, dt_result_t **result)
{
    int code;
    if (id < DT_SESSION_WISHED) {
        admin_page_t page;
        code = admin_page_sessions (&page, client, options, id - 1, 1, result);
        if (code == DT_SUCCESS && (!admin_page_next_session (&page, self) || self->id != id)) {
            code = DT_SESSION_UNKNOWN;
        }
        code = code ? code : s_count_owned (self, client, options, result);
    } else { // Ids that clients have chosen are not listed in any order.
        code = s_get_session (self, client, options, id, result);
    }
    if (code == DT_SESSION_UNKNOWN || code == DT_MALFORMED) {
        dt_result_free (result);
    }
    return code;
}

const char *admin_quota_state (const admin_quota_t *self)
{
    protocol_quota_t limits = self->limits;
    limits.keys_max = self->keys_max;
    if (self->keys >= limits.keys_max || self->bytes >= limits.bytes_max ||
        self->disk >= limits.disk_max) {
        return "full";
    }
    return protocol_quota_is_near (&limits, self->keys, self->bytes, self->disk) ? "near" : "ok";
}
