// Lists the topics of one group after another, as the mount points lead to them.

#include "dtkv/client/calls/client_named.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_topic.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/client/request/client_internal.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/wire/client_cursor.h"
#include "dtkv/client/wire/client_topic_body.h"

enum { MOUNTED_MS = 3000 };

typedef struct {
    uint32_t group;
    int code;
} s_outage_t;

typedef struct {
    dt_client_t *client;
    dt_call_options_t options;
    dt_topic_visit_t *visit;
    client_walk_filter_t *filter;
    void *user;
    bool is_stopped;     // `visit` has asked for that, or a reply was malformed.
    dt_buffer_t outages; // An s_outage_t for each group that is down.
    dt_result_t *result; // The last failure.
} s_listing_t;

static bool s_visit (void *user, dt_iterator_t *items, dt_bytes_t *path)
{
    s_listing_t *self = user;
    msgpack_cursor_t cursor;
    if (!client_cursor_resume (items, &cursor)) {
        return false;
    }
    if (msgpack_cursor_array (&cursor) != 2) {
        msgpack_cursor_fail (&cursor);
    }
    *path = client_cursor_bytes (&cursor);
    dt_topic_t topic;
    (void) client_read_topic (&cursor, &topic); // The cursor keeps a failure.
    const bool continues =
        client_cursor_suspend (items, &cursor) && self->visit (self->user, *path, &topic);
    self->is_stopped |= !continues;
    return continues;
}

static int s_list_group (s_listing_t *self, dt_bytes_t path)
{
    dt_result_free (&self->result);
    return client_named_list (self->client, DT_OPERATION_TOPIC_LIST, path, s_visit, self,
                              &self->options, &self->result);
}

// One group can have many partitions. If it is down, only the first of them waits for the timeout.
static int s_list_mounted (s_listing_t *self, const client_walk_t *walk)
{
    const s_outage_t *outages = (const s_outage_t *) self->outages.data;
    for (size_t i = 0; i < self->outages.bytes / sizeof *outages; i++) {
        if (outages[i].group == walk->group) {
            return outages[i].code;
        }
    }
    self->options.group = walk->group;
    client_route_leave_group (&self->options);
    const int code = walk->code ? walk->code : s_list_group (self, walk->path);
    if (code == DT_UNKNOWN_GROUP || code == DT_TIMEOUT || code == DT_NOT_LEADER ||
        code == DT_NOT_READY) {
        dt_buffer_append (&self->outages, &(s_outage_t){walk->group, code}, sizeof *outages);
    }
    return code;
}

static int s_list_below (s_listing_t *self, dt_bytes_t path, client_left_out_t *left_out)
{
    dt_call_options_t options = self->options;
    options.flags = left_out ? 0 : DT_KEYS_ONLY;
    client_walk_t walk =
        client_walk (self->client, path, options, left_out ? CLIENT_WALK_DIRECTORY : 0);
    walk.filter = self->filter;
    walk.user = self->user;
    int code = DT_SUCCESS;
    while (!code && (left_out || !self->is_stopped) && (client_walk_next (&walk) || walk.code)) {
        dt_result_free (&self->result);
        self->result = walk.result && !left_out ? client_result_copy (walk.result) : NULL;
        if (left_out) {
            walk.options.timeout_ms = self->options.timeout_ms = MOUNTED_MS;
        }
        code = s_list_mounted (self, &walk);
        if (code == DT_SUCCESS) {
            client_walk_enter (&walk, walk.group);
        } else if (left_out && walk.name.bytes > 0) {
            left_out (self->user, walk.path, walk.group, code);
            code = DT_SUCCESS;
        }
    }
    (void) client_walk_end (&walk);
    return code;
}

int client_topic_walk (dt_client_t *self, dt_bytes_t path, dt_topic_visit_t *visit,
                       client_left_out_t *left_out, client_walk_filter_t *filter, void *user,
                       const dt_call_options_t *options, dt_result_t **result_p)
{
    s_listing_t listing = {.client = self, .visit = visit, .filter = filter, .user = user};
    if (options) {
        listing.options = *options;
    }
    int code = visit ? s_list_group (&listing, path) : client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    if (code == DT_SUCCESS && (left_out || client_route_crosses (self, &listing.options))) {
        code = s_list_below (&listing, path, left_out);
    }
    dt_buffer_deinit (&listing.outages);
    return client_return_failure (code, &listing.result, result_p);
}

int dt_client_topic_list (dt_client_t *self, dt_bytes_t path, dt_topic_visit_t *visit, void *user,
                          const dt_call_options_t *options, dt_result_t **result_p)
{
    return client_topic_walk (self, path, visit, NULL, NULL, user, options, result_p);
}
