// topic_rules - the names, figures and times of topics, as all front ends have them. Pure.

#ifndef TOPIC_RULES_H
#define TOPIC_RULES_H

#include "dtkv/client/dt_client_work.h"
#include "dtkv/service/service_json.h"

// A consumer, timer or producer may have this name.
bool topic_check_name (dt_bytes_t name, service_problem_t *problem);

// Split TOPIC.NAME, and check the name. With a `directory`, TOPIC.DIRECTORY.NAME means the same.
bool topic_split (dt_bytes_t path, const char *directory, dt_bytes_t *topic, dt_bytes_t *name,
                  service_problem_t *problem);

// What a key or directory with DT_NODE_TOPIC is.
typedef enum {
    TOPIC_ITSELF,
    TOPIC_CONSUMER,
    TOPIC_TIMERS,
    TOPIC_TIMER,
    TOPIC_PRODUCERS,
    TOPIC_PRODUCER,
    TOPIC_SOURCE,
    TOPIC_REMOVED,
    TOPIC_PARTITION_COUNT,
} topic_part_t;

extern const char *const topic_part_names[];

// The node's path is `top` followed by `name`. Either may be empty.
topic_part_t topic_part (dt_bytes_t top, dt_bytes_t name, const dt_node_t *node);

// The messages that were deleted before the consumer read them.
uint64_t topic_missed (const dt_topic_t *topic, const dt_consumer_t *consumer);

// The messages that the consumer can still read. Of a queue: those neither acknowledged nor dead.
uint64_t topic_lag (const dt_topic_t *topic, const dt_consumer_t *consumer);

// The word for a job's state, or for the cause of its failure. A newer node may send "unknown" ones.
const char *topic_job_state (unsigned state);
const char *topic_job_cause (unsigned cause);

#define TOPIC_DELAY_MS_MAX (UINT64_C (36525) * 86400000)
#define TOPIC_DELAY_FORM   "a duration such as 10m, in ms, s, m, h or d, of at most 36525d"
#define TOPIC_AT_MS_END    UINT64_C (253402300800000) // The year 10000.
#define TOPIC_AT_FORM      "a time such as 2031-05-01T09:00:00Z"

bool topic_parse_delay (const char *text, uint64_t *delay_ms);

#endif // TOPIC_RULES_H
