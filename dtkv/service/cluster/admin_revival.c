#include "dtkv/service/cluster/admin_revival.h"

#include <semaphore.h>
#include <stdio.h>

enum { WINDOW = 32 }; // A node works on at most 64 requests about the cluster.

typedef struct {
    admin_revival_t *item;
    sem_t *answered;
} s_request_t;

static void s_on_reply (void *user, const dt_result_t *result)
{
    const s_request_t *request = user;
    admin_revival_t *item = request->item;
    item->code = result->code;
    if (result->code != DT_SUCCESS && result->message.bytes > 0) {
        snprintf (item->why, sizeof item->why, "%.*s", (int) result->message.bytes,
                  (const char *) result->message.data);
    }
    const msgpack_slice_t body = {result->body.data, result->body.bytes};
    if (result->code == DT_SUCCESS && !protocol_revived_read (&item->revived, body)) {
        item->code = DT_MALFORMED;
    }
    sem_post (request->answered);
}

// Returns whether a reply will come.
static bool s_send (dt_client_t *client, uint32_t timeout_ms, s_request_t *request)
{
    dt_buffer_t body = {0};
    protocol_revive_write (&request->item->request, &body);
    const int code =
        dt_client_admin_async (client, DT_ADMIN_GROUP_REVIVE, dt_bytes (body.data, body.bytes),
                               &(dt_call_options_t){.timeout_ms = timeout_ms}, s_on_reply, request);
    dt_buffer_deinit (&body);
    if (code != DT_SUCCESS) {
        request->item->code = code;
    }
    return code == DT_SUCCESS;
}

void admin_revive (dt_client_t *client, uint32_t timeout_ms, admin_revival_t *items, size_t count)
{
    sem_t answered;
    sem_init (&answered, 0, 0);
    for (size_t next = 0; next < count;) {
        s_request_t requests[WINDOW];
        size_t sent = 0;
        for (; next < count && sent < WINDOW; next++) {
            requests[sent] = (s_request_t){&items[next], &answered};
            sent += items[next].code == DT_SUCCESS && s_send (client, timeout_ms, &requests[sent]);
        }
        while (sent > 0) {
            sent -= sem_wait (&answered) == 0; // A signal may interrupt the wait.
        }
    }
    sem_destroy (&answered);
}
