#include "dtkv/client/calls/client_named.h"

#include "dtkv/client/calls/client_send.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/wire/client_topic_body.h"

int client_named_send (dt_client_t *self, dt_operation_t operation, dt_bytes_t path,
                       dt_bytes_t name, const dt_call_options_t *options, dt_callback_t *callback,
                       void *user)
{
    if (!name.data || !client_name_is_encodable (name)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    const client_element_t body[] = {client_as_path (path), client_as_bytes (name)};
    return client_send (self, operation, body, 2, options, callback, user);
}

int client_named_page (dt_client_t *self, dt_operation_t operation, dt_bytes_t path,
                       dt_bytes_t after, uint32_t items_max, const dt_call_options_t *options,
                       dt_callback_t *callback, void *user)
{
    if (!client_name_is_encodable (after)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    const client_element_t body[] = {client_as_path (path), client_as_number (items_max),
                                     client_as_bytes (after)};
    return client_send (self, operation, body, after.bytes ? 3 : 2, options, callback, user);
}

static int s_page (dt_client_t *self, dt_operation_t operation, dt_bytes_t path, dt_bytes_t after,
                   const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, client_named_page, operation, path, after, 0, options);
}

static int s_visit_page (const dt_result_t *page, client_named_visit_t *visit, void *user,
                         dt_bytes_t *last, bool *more)
{
    dt_iterator_t items;
    if (!client_read_listing (page, &items, more) || (*more && items.left == 0)) {
        return DT_MALFORMED;
    }
    while (items.left > 0) {
        if (!visit (user, &items, last)) {
            *more = false;
            break;
        }
    }
    return items.malformed ? DT_MALFORMED : DT_SUCCESS;
}

int client_named_list (dt_client_t *self, dt_operation_t operation, dt_bytes_t path,
                       client_named_visit_t *visit, void *user, const dt_call_options_t *options,
                       dt_result_t **result_p)
{
    dt_result_t *result = NULL;
    dt_bytes_t after = {0};
    int code = visit ? DT_SUCCESS : client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    for (bool more = true; code == DT_SUCCESS && more;) {
        dt_result_t *page;
        code = s_page (self, operation, path, after, options, &page);
        dt_result_free (&result); // `after` pointed into it.
        result = page;
        code = code ? code : s_visit_page (page, visit, user, &after, &more);
    }
    return client_return_failure (code, &result, result_p);
}
