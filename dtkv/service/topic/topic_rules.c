#include "dtkv/service/topic/topic_rules.h"

#include "base/dt_quantity.h"
#include "transport/protocol/protocol_topic.h"

_Static_assert ((int) PROTOCOL_CONSUMER_NAME_BYTES_MAX == (int) PROTOCOL_TIMER_NAME_BYTES_MAX,
                "one rule covers all names");

bool topic_check_name (dt_bytes_t name, service_problem_t *problem)
{
    if (name.bytes > 0 && name.bytes <= PROTOCOL_CONSUMER_NAME_BYTES_MAX &&
        !memchr (name.data, '.', name.bytes)) {
        return true;
    }
    (void) service_json_fail (
        problem, "the name of a consumer, timer or producer must have 1 to %d bytes, and no dot",
        PROTOCOL_CONSUMER_NAME_BYTES_MAX);
    problem->code = DT_INVALID_KEY;
    return false;
}

bool topic_split (dt_bytes_t path, const char *directory, dt_bytes_t *topic, dt_bytes_t *name,
                  service_problem_t *problem)
{
    const char *text = path.data;
    const char *dot = path.bytes ? memrchr (text, '.', path.bytes) : NULL;
    if (!dot) {
        *problem = (service_problem_t){DT_INVALID_KEY,
                                       "give the topic's path, a slash and the name of its "
                                       "consumer, queue, timer or producer"};
        return false;
    }
    *topic = dt_bytes (text, (size_t) (dot - text));
    *name = dt_bytes (dot + 1, path.bytes - topic->bytes - 1);
    const size_t bytes = directory ? strlen (directory) : 0;
    if (directory && topic->bytes > bytes && text[topic->bytes - bytes - 1] == '.' &&
        memcmp (dot - bytes, directory, bytes) == 0) {
        topic->bytes -= bytes + 1;
    }
    return topic_check_name (*name, problem);
}

// Take the last segment off a path.
static dt_bytes_t s_pop (dt_bytes_t *path)
{
    const dt_bytes_t whole = *path;
    const char *dot = whole.bytes ? memrchr (whole.data, '.', whole.bytes) : NULL;
    path->bytes = dot ? (size_t) (dot - (const char *) whole.data) : 0;
    return dot ? dt_bytes (dot + 1, whole.bytes - path->bytes - 1) : whole;
}

static bool s_is (dt_bytes_t name, const char *text)
{
    return name.bytes == strlen (text) && memcmp (name.data, text, name.bytes) == 0;
}

const char *const topic_part_names[] = {
    [TOPIC_ITSELF] = "topic",
    [TOPIC_CONSUMER] = "consumer",
    [TOPIC_TIMERS] = "timer directory",
    [TOPIC_TIMER] = "timer",
    [TOPIC_PRODUCERS] = "producer directory",
    [TOPIC_PRODUCER] = "producer",
    [TOPIC_SOURCE] = "feed source",
    [TOPIC_REMOVED] = "removed queues",
    [TOPIC_PARTITION_COUNT] = "partition count",
};

topic_part_t topic_part (dt_bytes_t top, dt_bytes_t name, const dt_node_t *node)
{
    const dt_bytes_t last = s_pop (name.bytes ? &name : &top);
    const dt_bytes_t parent = s_pop (name.bytes ? &name : &top);
    if (node->flags & DT_NODE_DIRECTORY) {
        return s_is (last, PROTOCOL_TOPIC_TIMERS)      ? TOPIC_TIMERS
               : s_is (last, PROTOCOL_TOPIC_PRODUCERS) ? TOPIC_PRODUCERS
                                                       : TOPIC_ITSELF;
    }
    return s_is (parent, PROTOCOL_TOPIC_TIMERS)      ? TOPIC_TIMER
           : s_is (parent, PROTOCOL_TOPIC_PRODUCERS) ? TOPIC_PRODUCER
           : s_is (last, PROTOCOL_TOPIC_SOURCE_KEY)  ? TOPIC_SOURCE
           : s_is (last, PROTOCOL_TOPIC_REMOVED)     ? TOPIC_REMOVED
           : s_is (last, PROTOCOL_PARTITIONS_KEY)    ? TOPIC_PARTITION_COUNT
                                                     : TOPIC_CONSUMER;
}

uint64_t topic_missed (const dt_topic_t *topic, const dt_consumer_t *consumer)
{
    if (consumer->is_queue) {
        return consumer->queue.missed;
    }
    return topic->first > consumer->position ? topic->first - consumer->position : 0;
}

uint64_t topic_lag (const dt_topic_t *topic, const dt_consumer_t *consumer)
{
    const dt_queue_t *queue = &consumer->queue;
    if (consumer->is_queue) {
        return topic->end - queue->next + queue->held + queue->delayed + queue->ready;
    }
    return topic->end - consumer->position - topic_missed (topic, consumer);
}

const char *topic_job_state (unsigned state)
{
    static const char *const names[] = {"held", "delayed", "ready", "dead"};
    return state <= DT_JOB_DEAD ? names[state] : "unknown";
}

const char *topic_job_cause (unsigned cause)
{
    static const char *const names[] = {"none", "failed", "rejected", "lease", "session"};
    return cause <= DT_CAUSE_SESSION ? names[cause] : "unknown";
}

bool topic_parse_delay (const char *text, uint64_t *delay_ms)
{
    return dt_quantity_duration (text, delay_ms) == 0 && *delay_ms <= TOPIC_DELAY_MS_MAX;
}
