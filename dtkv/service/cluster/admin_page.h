// admin_page - pages of quotas, of sessions, and of what a session owns, as groups answer them.
//
//     admin_page_ask_quotas (&body, path, 1000, after);
//     ... dt_client_admin (client, DT_ADMIN_QUOTA_LIST, body, ...)
//     admin_page_open (&page, result);
//     while (admin_page_next_quota (&page, &quota)) ...
//     if (admin_page_close (&page)) ... page.after_path is where the next one begins

#ifndef ADMIN_PAGE_H
#define ADMIN_PAGE_H

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol_quota.h"

typedef struct {
    msgpack_cursor_t cursor;
    uint32_t left;         // items not read yet
    bool more;             // after admin_page_close: there is a next page
    uint64_t after_number; // of sessions
    dt_bytes_t after_path; // of the others; points into the result
} admin_page_t;

typedef struct {
    dt_bytes_t path;
    uint64_t keys, bytes; // that are used
    protocol_quota_t limits;
    uint64_t disk;     // Bytes of messages. It is known only if the quota limits them.
    uint64_t keys_max; // To be shown: as in `limits`, or what the limit on bytes implies for teams.
} admin_quota_t;

typedef struct {
    uint64_t id, ttl_ms, left_ms, owned;
    uint64_t kept_bytes;  // Of its unacknowledged replies; 0 if the node does not say.
    dt_bytes_t principal; // Points into the result. Empty if the node does not say.
    dt_bytes_t label;     // Likewise. It names the program and host of its client.
} admin_session_t;

// Write the request's body. after NULL: from the start. (That of the root is a path, too.)
void admin_page_ask_quotas (dt_buffer_t *body, dt_bytes_t path, uint64_t items_max,
                            const dt_bytes_t *after);
void admin_page_ask_sessions (dt_buffer_t *body, uint64_t after, uint64_t items_max);

// Read the answer, which must live as long.
void admin_page_open (admin_page_t *self, const dt_result_t *result);
bool admin_page_next_quota (admin_page_t *self, admin_quota_t *quota);
bool admin_page_next_session (admin_page_t *self, admin_session_t *session);
bool admin_page_next_owned (admin_page_t *self, dt_bytes_t *path);
// False: the answer could not be read.
bool admin_page_close (admin_page_t *self);

// These return a code, and the caller frees *result, into which the rest points. After DT_MALFORMED
// for an answer that cannot be read, *result is NULL.
//
// Fetch and open a page of sessions, or of the paths that one owns. It need not be closed.
// An `after` that is 0 or empty is the start.
int admin_page_sessions (admin_page_t *self, dt_client_t *client, const dt_call_options_t *options,
                         uint64_t after, uint64_t items_max, dt_result_t **result);
int admin_page_owned (admin_page_t *self, dt_client_t *client, const dt_call_options_t *options,
                      uint64_t session, dt_bytes_t after, dt_result_t **result);
// Find one session. DT_SESSION_UNKNOWN, with a NULL *result: it has ended.
int admin_session_find (admin_session_t *self, dt_client_t *client,
                        const dt_call_options_t *options, uint64_t id, dt_result_t **result);

// "ok", "near" or "full".
const char *admin_quota_state (const admin_quota_t *self);

#endif // ADMIN_PAGE_H
