#include "dtkv/server/console/api/console_routes.h"

#include "dtkv/server/console/api/console_once.h"

#pragma GCC diagnostic error "-Wmissing-field-initializers"

#define NONE  CONSOLE_NAMES (NULL)
#define PORT  CONSOLE_CHARGE_PORT
#define WAIT  CONSOLE_CHARGE_WAIT
#define WATCH CONSOLE_CHARGE_WATCH

const console_route_t console_routes[] = {
    {"GET", "/v1/keys/", console_keys_get, CONSOLE_ANY, NULL, PORT},
    {"PUT", "/v1/keys/", console_keys_put, CONSOLE_ANY, NULL, PORT},
    {"POST", "/v1/keys/", console_keys_post, CONSOLE_ANY, NULL, PORT},
    {"DELETE", "/v1/keys/", console_keys_delete, CONSOLE_ANY, CONSOLE_NAMES ("recursive"), PORT},
    {"GET", "/v1/watch/", console_watch, CONSOLE_ANY, NULL, WATCH},
    {"GET", "/v1/locks/", console_locks, CONSOLE_ANY, NULL, PORT},
    {"POST", "/v1/locks/", console_hold, CONSOLE_UNCONDITIONAL, NULL, WAIT},
    {"POST", "/v1/transaction", console_transaction, CONSOLE_UNCONDITIONAL, NONE, PORT},

    {"GET", "/v1/history/", console_history, CONSOLE_ANY, NULL, PORT},
    {"GET", "/v1/documents/", console_documents_get, CONSOLE_ANY, NULL, PORT},
    {"PUT", "/v1/documents/", console_documents_put, CONSOLE_ANY,
     CONSOLE_NAMES ("format", "profile", "expand", "last_wins", "prune", "allow_empty", "dry_run",
                    "message", "expect", "keep_order", "reveal", "root"),
     PORT},
    {"POST", "/v1/check", console_check, CONSOLE_UNCONDITIONAL, NONE, PORT},
    {"GET", "/v1/log/", console_log_get, CONSOLE_ANY,
     CONSOLE_NAMES ("limit", "before", "since", "until", "reach", "reveal"), PORT},
    {"POST", "/v1/log/", console_log_post, CONSOLE_UNCONDITIONAL, CONSOLE_NAMES ("root"), PORT},

    {"GET", "/v1/topics/", console_topics_get, CONSOLE_UNCONDITIONAL, NULL, PORT},
    {"PUT", "/v1/topics/", console_topics_put, CONSOLE_ANY, NULL, PORT},
    {"DELETE", "/v1/topics/", console_topics_delete, CONSOLE_REMOVAL, CONSOLE_NAMES ("topic_id"),
     PORT},
    {"GET", "/v1/messages/", console_messages_get, CONSOLE_UNCONDITIONAL,
     CONSOLE_NAMES ("from", "last", "time_ms", "consumer", "limit", "wait_ms", "topic_id",
                    "packed"),
     WAIT},
    {"POST", "/v1/messages/", console_messages_post, CONSOLE_UNCONDITIONAL, NONE, PORT},
    {"DELETE", "/v1/messages/", console_messages_delete, CONSOLE_REMOVAL,
     CONSOLE_NAMES ("before", "topic_id"), PORT},
    {"PUT", "/v1/positions/", console_positions_put, CONSOLE_UNCONDITIONAL,
     CONSOLE_NAMES ("topic_id"), PORT},
    {"DELETE", "/v1/positions/", console_positions_delete, CONSOLE_REMOVAL,
     CONSOLE_NAMES ("topic_id"), PORT},
    {"GET", "/v1/queues/", console_queues_get, CONSOLE_UNCONDITIONAL, CONSOLE_NAMES ("past"), PORT},
    {"PUT", "/v1/queues/", console_queues_put, CONSOLE_ANY, CONSOLE_NAMES ("declare"), PORT},
    {"POST", "/v1/queues/", console_queues_post, CONSOLE_UNCONDITIONAL, NULL, PORT},
    {"DELETE", "/v1/queues/", console_queues_delete, CONSOLE_REMOVAL, CONSOLE_NAMES ("queue_id"),
     PORT},
    {"GET", "/v1/jobs/", console_jobs_get, CONSOLE_UNCONDITIONAL, NULL, PORT},
    {"POST", "/v1/jobs/", console_jobs_post, CONSOLE_UNCONDITIONAL, NULL, WAIT},
    {"GET", "/v1/timers/", console_timers_get, CONSOLE_ANY, NULL, PORT},
    {"PUT", "/v1/timers/", console_timers_put, CONSOLE_ANY, NULL, PORT},
    {"POST", "/v1/timers/", console_timers_post, CONSOLE_UNCONDITIONAL, NULL, PORT},
    {"DELETE", "/v1/timers/", console_timers_delete, CONSOLE_REMOVAL, NONE, PORT},
    {"GET", "/v1/producers/", console_producers_get, CONSOLE_ANY, NULL, PORT},
    {"POST", "/v1/producers/", console_producers_post, CONSOLE_UNCONDITIONAL, NULL, PORT},
    {"DELETE", "/v1/producers/", console_producers_delete, CONSOLE_REMOVAL, NONE, PORT},
    {"PUT", "/v1/sources/", console_sources_put, CONSOLE_UNCONDITIONAL, NONE, PORT},
    {"DELETE", "/v1/sources/", console_sources_delete, CONSOLE_REMOVAL, NONE, PORT},
    {"GET", "/v1/partitions/", console_partitions_get, CONSOLE_UNCONDITIONAL, CONSOLE_NAMES ("key"),
     PORT},
    {"PUT", "/v1/partitions/", console_partitions_put, CONSOLE_UNCONDITIONAL,
     CONSOLE_NAMES ("count"), PORT},
    {"POST", "/v1/partitions/", console_partitions_post, CONSOLE_UNCONDITIONAL, NONE, PORT},

    {"GET", "/v1/cluster", console_cluster, CONSOLE_ANY, NULL, PORT},
    {"POST", "/v1/cluster/leader", console_lead, CONSOLE_ANY, NULL, PORT},
    {"POST", "/v1/cluster/members", console_members, CONSOLE_ANY, NULL, PORT},
    {"GET", "/v1/self", console_self, CONSOLE_UNCONDITIONAL, CONSOLE_NAMES ("write"), PORT},
    {"GET", "/v1/sessions/", console_sessions, CONSOLE_ANY, NULL, PORT},
    {"POST", "/v1/sessions/", console_sessions_post, CONSOLE_UNCONDITIONAL, NULL, PORT},
    {"DELETE", "/v1/sessions/", console_sessions_delete, CONSOLE_REMOVAL, NONE, PORT},
    {"GET", "/v1/quotas/", console_quotas, CONSOLE_ANY, CONSOLE_NAMES ("limit", "after", "near"),
     PORT},
    {"GET", "/v1/slow", console_slow, CONSOLE_ANY, NULL, PORT},
    {"GET", "/v1/usage", console_usage, CONSOLE_ANY, NULL, PORT},
    {"GET", "/v1/cluster/overview", console_overview, CONSOLE_ANY, NULL, PORT},
    {"GET", "/v1/cluster/figures", console_figures, CONSOLE_ANY, NULL, PORT},
    {0},
};

// These handlers choose how to protect a numbered request (console_once.h). Other writes are claimed.
static bool s_protects (const console_route_t *route)
{
    static console_handler_fn *const handlers[] = {
        console_keys_put,       console_keys_post,       console_keys_delete,
        console_hold,           console_transaction,     console_documents_put,
        console_log_post,       console_messages_post,   console_positions_put,
        console_jobs_post,      console_timers_put,      console_timers_post,
        console_producers_post, console_partitions_post, console_sessions_post};
    bool is_among = false;
    for (size_t i = 0; i < sizeof handlers / sizeof *handlers; i++) {
        is_among |= handlers[i] == route->run;
    }
    return is_among;
}

void console_route_run (const console_route_t *route, console_call_t *call)
{
    if (!console_once_begin (call)) {
        return;
    }
    if (strcmp (route->method, "GET") == 0 || route->run == console_check) {
        console_once_exempt (call);
    }
    if (route->form == CONSOLE_REMOVAL && call->request->body.bytes > 0) {
        console_invalid (call, "this request takes its parameters in the URL, and no body");
    } else if ((!route->parameters || console_call_allows (call, route->parameters)) &&
               (route->form == CONSOLE_ANY || console_call_is_unconditional (call)) &&
               (strcmp (route->method, "DELETE") != 0 || console_call_names_target (call, false)) &&
               (s_protects (route) || console_once_claim (call))) {
        route->run (call);
    }
    if (!call->run.next) {
        console_once_end (call);
    }
}
