// One function for each request about named producers, and for reading its reply.

#include "dtkv/client/calls/client_named.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_topic.h"
#include "dtkv/client/dt_client_producer.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/wire/client_cursor.h"
#include "dtkv/client/wire/client_topic_body.h"
#include "transport/protocol/protocol_topic.h"

_Static_assert (DT_CHECKPOINT_BYTES_MAX == PROTOCOL_CHECKPOINT_BYTES_MAX,
                "the public header repeats the limit");

int dt_client_producer_open_async (dt_client_t *self, dt_bytes_t path, dt_bytes_t name,
                                   const dt_call_options_t *options, dt_callback_t *callback,
                                   void *user)
{
    return client_named_send (self, DT_OPERATION_PRODUCER_OPEN, path, name, options, callback,
                              user);
}

int dt_client_producer_publish_async (dt_client_t *self, dt_bytes_t path,
                                      const dt_producer_batch_t *batch,
                                      const dt_call_options_t *options, dt_callback_t *callback,
                                      void *user)
{
    if (!batch || !batch->name.data || !client_name_is_encodable (batch->name) ||
        !client_bytes_valid (batch->checkpoint) ||
        batch->digest.bytes != (batch->digest.data ? DT_PRODUCER_DIGEST_BYTES : 0)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    if (batch->checkpoint.bytes > DT_CHECKPOINT_BYTES_MAX) {
        return client_refuse (DT_INVALID, "a checkpoint must not exceed 256 bytes");
    }
    dt_buffer_t body = {0};
    if (batch->count == 0) {
        msgpack_write_array (&body, 0);
    } else if (!client_write_messages (&body, batch->messages, batch->count)) {
        return client_refuse (DT_INVALID, CLIENT_BAD_MESSAGES);
    }
    msgpack_write_array (&body, batch->digest.data ? 6 : batch->checkpoint.data ? 5 : 4);
    client_write_value (&body, batch->name);
    msgpack_write_uint (&body, batch->epoch);
    msgpack_write_uint (&body, batch->sequence);
    msgpack_write_uint (&body, batch->next_sequence);
    if (batch->checkpoint.data || batch->digest.data) {
        client_write_value (&body, batch->checkpoint);
    }
    if (batch->digest.data) {
        client_write_value (&body, batch->digest);
    }
    const int rc = client_topic_send (self, DT_OPERATION_PUBLISH, path,
                                      dt_bytes (body.data, body.bytes), 2, options, callback, user);
    dt_buffer_deinit (&body);
    return rc;
}

int dt_client_producer_remove_async (dt_client_t *self, dt_bytes_t path, dt_bytes_t name,
                                     const dt_call_options_t *options, dt_callback_t *callback,
                                     void *user)
{
    return client_named_send (self, DT_OPERATION_PRODUCER_REMOVE, path, name, options, callback,
                              user);
}

int dt_client_producer_remove (dt_client_t *self, dt_bytes_t path, dt_bytes_t name,
                               const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_producer_remove_async, path, name, options);
}

int dt_client_producer_page_async (dt_client_t *self, dt_bytes_t path, dt_bytes_t after,
                                   uint32_t items_max, const dt_call_options_t *options,
                                   dt_callback_t *callback, void *user)
{
    return client_named_page (self, DT_OPERATION_PRODUCER_LIST, path, after, items_max, options,
                              callback, user);
}

int dt_client_producer_page (dt_client_t *self, dt_bytes_t path, dt_bytes_t after,
                             uint32_t items_max, const dt_call_options_t *options,
                             dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_producer_page_async, path, after, items_max, options);
}

static void s_read_producer (msgpack_cursor_t *cursor, dt_producer_info_t *producer)
{
    const uint32_t more = client_cursor_enter (cursor, 5);
    producer->name = client_cursor_bytes (cursor);
    producer->epoch = msgpack_cursor_uint (cursor);
    producer->sequence = msgpack_cursor_uint (cursor);
    producer->checkpoint = client_cursor_value (cursor);
    producer->time_ms = msgpack_cursor_uint (cursor);
    producer->digest = more ? client_cursor_value (cursor) : dt_text (NULL);
    client_cursor_skip (cursor, more ? more - 1 : 0);
}

bool dt_result_producer (const dt_result_t *result, dt_producer_info_t *producer)
{
    msgpack_cursor_t cursor = client_cursor_of (result);
    s_read_producer (&cursor, producer);
    return cursor.rc == 0 && producer->checkpoint.bytes <= DT_CHECKPOINT_BYTES_MAX;
}

bool dt_result_producers (const dt_result_t *result, dt_iterator_t *iterator, bool *more)
{
    return client_read_listing (result, iterator, more);
}

bool dt_producer_info_next (dt_iterator_t *iterator, dt_producer_info_t *producer)
{
    msgpack_cursor_t cursor;
    if (!client_cursor_resume (iterator, &cursor)) {
        return false;
    }
    s_read_producer (&cursor, producer);
    return client_cursor_suspend (iterator, &cursor);
}

typedef struct {
    dt_producer_visit_t *visit;
    void *user;
} s_visitor_t;

static bool s_visit (void *user, dt_iterator_t *items, dt_bytes_t *name)
{
    const s_visitor_t *visitor = user;
    dt_producer_info_t producer;
    if (!dt_producer_info_next (items, &producer)) {
        return false;
    }
    *name = producer.name;
    return visitor->visit (visitor->user, &producer);
}

int dt_client_producer_list (dt_client_t *self, dt_bytes_t path, dt_producer_visit_t *visit,
                             void *user, const dt_call_options_t *options, dt_result_t **result_p)
{
    s_visitor_t visitor = {visit, user};
    return client_named_list (self, DT_OPERATION_PRODUCER_LIST, path, visit ? s_visit : NULL,
                              &visitor, options, result_p);
}
