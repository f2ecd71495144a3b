#include "dtkv/cli/dtctl_topics.h"

#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/client/calls/client_list.h"
#include "dtkv/service/tree/document_stored.h"
#include "transport/protocol/protocol_topic.h"

int dtctl_topic_get (dtctl_t *self, dt_bytes_t path, dt_topic_t *topic, dt_result_t **result_p)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result;
    const int code = dt_client_topic_get (self->client, path, &options, &result);
    if (code) {
        const int rc = dtctl_fail_topic (self, self->command->name, path, false, code, result);
        dt_result_free (&result);
        return rc;
    }
    const int rc = dt_result_topic (result, topic) ? 0 : dtctl_fail_answer (self->command->name);
    if (rc == 0 && result_p) {
        *result_p = result;
    } else {
        topic->consumers = (dt_iterator_t){0};
        topic->source = dt_bytes (NULL, 0);
        dt_result_free (&result);
    }
    return rc;
}

static bool s_take_first (void *user, dt_bytes_t path, const dt_topic_t *topic)
{
    (void) topic;
    dtctl_text_escape (user, path.data, path.bytes);
    return false;
}

bool dtctl_note_topic (dtctl_t *self, dt_bytes_t path, const char *consequence)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_buffer_t name = {0};
    const bool found =
        dt_client_topic_list (self->client, path, s_take_first, &name, &options, NULL) == 0 &&
        name.bytes > 0;
    if (found) {
        dtctl_complain ("%s: %.*s is a topic; %s", self->command->name, (int) name.bytes,
                        (const char *) name.data, consequence);
    }
    dt_buffer_deinit (&name);
    return found;
}

int dtctl_check_consumer (dtctl_t *self, const char *where, dt_bytes_t name)
{
    if (!topic_check_name (name, &(service_problem_t){0})) {
        return dtctl_usage (self, "%s: the name of a consumer must have 1 to %d bytes and no dots",
                            where, PROTOCOL_CONSUMER_NAME_BYTES_MAX);
    }
    return 0;
}

int dtctl_check_name (dtctl_t *self, const char *where, dt_bytes_t name)
{
    if (!topic_check_name (name, &(service_problem_t){0})) {
        return dtctl_usage (self, "%s: the name must have 1 to %d bytes and no dots", where,
                            PROTOCOL_TIMER_NAME_BYTES_MAX);
    }
    return 0;
}

static _Thread_local bool s_was_denied;

void dtctl_partitioned_note (int code)
{
    s_was_denied = code == DT_DENIED;
}

int dtctl_partitioned_open (dtctl_t *self, dt_bytes_t path, const dt_call_options_t *options,
                            dt_partitioned_t **topic_p, dt_result_t **result_p)
{
    const int code = dt_partitioned_open (self->client, path, options, topic_p, result_p);
    dtctl_partitioned_note (code);
    return code;
}

bool dtctl_partitioned_was_denied (void)
{
    return s_was_denied;
}

int dtctl_need_one_partition (dt_bytes_t path, uint32_t count, bool takes_key)
{
    const int bytes = (int) path.bytes;
    const char *text = path.data;
    dtctl_complain ("%.*s is a partitioned topic, but this needs one partition: give %sone of "
                    "%.*s.0 to %.*s.%u",
                    bytes, text, takes_key ? "the message's key with -k, or " : "", bytes, text,
                    bytes, text, count - 1);
    return DTCTL_EXIT_PRECONDITION;
}

int dtctl_fail_topic (dtctl_t *self, const char *action, dt_bytes_t path, bool takes_key, int code,
                      const dt_result_t *result)
{
    const dt_call_options_t options = {.group = self->group};
    dt_partitioned_t *topic = NULL;
    if (code != DT_NOT_TOPIC || path.bytes == 0 ||
        dtctl_partitioned_open (self, path, &options, &topic, NULL) != DT_SUCCESS) {
        return dtctl_fail (action, path, code, result);
    }
    const int rc = dtctl_need_one_partition (path, dt_partitioned_count (topic), takes_key);
    dt_partitioned_close (&topic);
    return rc;
}

dtctl_topic_part_t dtctl_topic_part (dt_bytes_t top, dt_bytes_t name, const dt_node_t *node)
{
    static const dtctl_topic_part_t parts[] = {
        [TOPIC_ITSELF] = {NULL, "read", 'q'},
        [TOPIC_CONSUMER] = {NULL, "topic show", 'c'},
        [TOPIC_TIMERS] = {NULL, "timer list", 'd'},
        [TOPIC_TIMER] = {NULL, "timer show", '-'},
        [TOPIC_PRODUCERS] = {NULL, "producer list", 'd'},
        [TOPIC_PRODUCER] = {NULL, "producer list", '-'},
        [TOPIC_SOURCE] = {NULL, "topic show", '-'},
        [TOPIC_REMOVED] = {NULL, "topic show", '-'},
        [TOPIC_PARTITION_COUNT] = {NULL, "topic show", '-'},
    };
    const topic_part_t part = topic_part (top, name, node);
    return (dtctl_topic_part_t){topic_part_names[part], parts[part].command, parts[part].letter};
}

int dtctl_mark_mounted_topic (dtctl_t *self, const dt_list_t *list, dt_bytes_t top,
                              dt_list_item_t *item)
{
    if (!(item->node.flags & DT_NODE_MOUNT) || !client_list_is_at_mount (list)) {
        return 0;
    }
    dt_buffer_t buffer = {0};
    const dt_bytes_t path = document_whole_path (&buffer, top, item->name);
    dt_call_options_t options = dtctl_call_options (self, 0);
    options.min_index = 0; // It belongs to the group of `top`.
    dt_result_t *result;
    dt_node_t node;
    const int code = dt_client_get (self->client, path, &options, &result);
    if (code == DT_SUCCESS && dt_result_node (result, &node)) {
        item->node.flags |= node.flags & DT_NODE_TOPIC;
    }
    const int rc =
        code == DT_SUCCESS || code == DT_NOT_FOUND ? 0 : dtctl_fail ("get", path, code, result);
    dt_result_free (&result);
    dt_buffer_deinit (&buffer);
    return rc;
}
