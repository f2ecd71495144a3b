// The routes for topics and work queues.

#include "dtkv/console/api/console_routes.h"

const console_route_t console_routes_topics[] = {
    {"GET", "/v1/topics/", console_topics_get},
    {"PUT", "/v1/topics/", console_topics_put},
    {"DELETE", "/v1/topics/", console_topics_delete},
    {"GET", "/v1/messages/", console_messages_get},
    {"POST", "/v1/messages/", console_messages_post},
    {"DELETE", "/v1/messages/", console_messages_delete},
    {"PUT", "/v1/positions/", console_positions_put},
    {"DELETE", "/v1/positions/", console_positions_delete},
    {"GET", "/v1/queues/", console_queues_get},
    {"PUT", "/v1/queues/", console_queues_put},
    {"POST", "/v1/queues/", console_queues_post},
    {"DELETE", "/v1/queues/", console_queues_delete},
    {"GET", "/v1/jobs/", console_jobs_get},
    {"POST", "/v1/jobs/", console_jobs_post},
    {"GET", "/v1/timers/", console_timers_get},
    {"PUT", "/v1/timers/", console_timers_put},
    {"POST", "/v1/timers/", console_timers_post},
    {"DELETE", "/v1/timers/", console_timers_delete},
    {"GET", "/v1/producers/", console_producers_get},
    {"POST", "/v1/producers/", console_producers_post},
    {"DELETE", "/v1/producers/", console_producers_delete},
    {"PUT", "/v1/sources/", console_sources_put},
    {"DELETE", "/v1/sources/", console_sources_delete},
    {"GET", "/v1/partitions/", console_partitions_get},
    {"PUT", "/v1/partitions/", console_partitions_put},
    {"POST", "/v1/partitions/", console_partitions_post},
    {0},
};
