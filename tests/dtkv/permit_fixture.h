// permit_fixture - a store with access rules, for the tests of who may do what.

#ifndef PERMIT_FIXTURE_H
#define PERMIT_FIXTURE_H

#include "dtkv/core/ops/dtkv_permit.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_result.h"
#include "tests/dtkv/kv_request.h"
#include "transport/protocol/protocol_operation.h"

enum { ALICE = 0xaa, BOB = 0xbb, LOST = 0xcc };

#define KEY(digits) "key 00000000000000" digits "000000000000000000000000000000000000000000000000"

// A request for permit_do.
typedef struct {
    uint16_t operation;
    const char *body;
} permit_case_t;

extern kv_fixture_t permit_kv;

// A checked fixture. Alice may do all in `app`. Bob may list it, write `app.b` and lock `app.l`.
// Nobody has a grant for `secret`.
void permit_begin (void);
void permit_end (void);

// The next requests come from this principal, without a session.
void permit_ask_as (uint64_t who);

// The local administrator puts a rule, or removes it if `value` is NULL.
void permit_rules (const char *path, const char *value);

// Apply or read a request whose body is given as text (kv_request.h). Returns its code.
int permit_do (uint16_t operation, const char *body);

// Alice gets these lines of rules, and sends a request. Returns whether it was denied.
bool permit_is_denied (const char *lines, uint16_t operation, const char *body);

// The reason for the last refusal, or an empty text.
const char *permit_why (void);

#endif // PERMIT_FIXTURE_H
