// http_share - a principal's share of the HTTP port's pools (protocol_ledger.h), and the line in which
// requests wait for memory.

#ifndef HTTP_SHARE_H
#define HTTP_SHARE_H

#include <sys/queue.h>

#include "transport/client_accounts.h"
#include "transport/tcp/tcp_loop.h"

// Who is charged. The functions that take one may be called on any thread.
typedef struct {
    client_accounts_t *accounts;
    client_account_t *account; // NULL: there are no access rules, so a whole pool is one share.
} http_owner_t;

uint64_t http_share_used (http_owner_t owner, protocol_pool_t pool);

void http_share_add (http_owner_t owner, protocol_pool_t pool, int64_t amount);

// Change an item that counts as *counted so that it counts as `amount`.
void http_share_set (http_owner_t owner, protocol_pool_t pool, uint64_t *counted, uint64_t amount);

// Whether the owner may have `amount` more. So that a single large item can pass, an owner that has
// nothing needs only space in the pool, and an empty pool takes anything. An owner with very few unread
// answers is served until that pool is at twice its size.
bool http_share_fits (http_owner_t owner, protocol_pool_t pool, uint64_t amount);

// The same for what should not be refused: the share and the pool are larger by a sixteenth of the pool.
bool http_share_stretches (http_owner_t owner, protocol_pool_t pool, uint64_t amount);

// Append the ledger's sentence, with its NUL, and return the whole text.
const char *http_share_refuse (http_owner_t owner, protocol_pool_t pool, dt_buffer_t *why);

// --- waiting for memory; only on the loop's thread -----------------------------------------------

typedef struct http_line http_line_t;

// It is embedded in its request, and starts as zeros.
typedef struct http_claim {
    http_owner_t owner;
    void (*on_end) (void *argument, bool is_granted); // It must not call these functions.
    void *argument;
    uint64_t held;  // What has been granted.
    bool stretches; // See http_share_stretches.
    // The line's own.
    bool is_first;     // Of its ring. Only then is it linked into the line.
    uint64_t wanted;   // In addition to `held`.
    http_line_t *line; // NULL unless it waits.
    tcp_timer_t timer;
    struct http_claim *ahead, *behind; // The ring of similar claims, in order of arrival.
    TAILQ_ENTRY (http_claim) link;
} http_claim_t;

// Principals take turns: one that holds memory gets no more while one that holds none is waiting.
// A principal's claims of about one size wait behind each other, so their number costs no time.
//
// Claims that hold memory and wait for more would wait for each other. So one claim at a time, the
// overdraft, may exceed its share. It gets what it wants until it ends, and does not count against others.
struct http_line {
    tcp_loop_t *loop;
    protocol_pool_t pool;
    int64_t wait_ms; // Then a claim is refused.
    TAILQ_HEAD (, http_claim) waiting;
    const http_claim_t *overdraft; // NULL: there is none.
};

void http_line_init (http_line_t *self, tcp_loop_t *loop, protocol_pool_t pool, int64_t wait_ms);

// Ask for more. on_end runs once, perhaps before this returns, unless http_line_keep comes first.
void http_line_ask (http_line_t *self, http_claim_t *claim, uint64_t amount);

// Get memory for a claim that holds none, or return false instead of waiting. It needs no on_end.
bool http_line_take (http_line_t *self, http_claim_t *claim, uint64_t amount);

// Stop waiting, and give back all but `amount`.
void http_line_keep (http_line_t *self, http_claim_t *claim, uint64_t amount);

#endif // HTTP_SHARE_H
