// console_ttl - renews, sets and removes the time to live of a key or a directory.

#ifndef CONSOLE_TTL_H
#define CONSOLE_TTL_H

#include "dtkv/console/api/console_fields.h"
#include "dtkv/service/txn/txn_json.h"

#define CONSOLE_TTL_MS_MAX TXN_TTL_MS_MAX

enum { CONSOLE_RENEW, CONSOLE_SET_TTL };

// Apply the field "ttl_ms" to the call's path, and answer. A renewal needs a temporary key or
// directory, and by default repeats its time to live. CONSOLE_SET_TTL also converts.
void console_ttl (const console_fields_t *fields, int variant);

// The flags of a put with this time to live, which is 0 if the request has none. Returns false
// after refusing a request that also wants to keep the time to live.
bool console_ttl_put_flags (console_call_t *call, uint64_t ttl_ms, bool keeps_ttl, uint32_t *flags);

#endif // CONSOLE_TTL_H
