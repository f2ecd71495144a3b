// The routes for keys, watches, locks and transactions.

#include "dtkv/console/api/console_hold.h"
#include "dtkv/console/api/console_keys.h"
#include "dtkv/console/api/console_routes.h"

const console_route_t console_routes_keys[] = {
    {"GET", "/v1/keys/", console_keys_get},
    {"PUT", "/v1/keys/", console_keys_put},
    {"POST", "/v1/keys/", console_keys_post},
    {"DELETE", "/v1/keys/", console_keys_delete},
    {"GET", "/v1/watch/", console_watch},
    {"GET", "/v1/locks/", console_locks},
    {"POST", "/v1/locks/", console_hold},
    {"POST", "/v1/transaction", console_transaction},
    {0},
};
