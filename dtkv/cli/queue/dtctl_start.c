// dtctl_start - a place in a topic as people write it: first, last, end, an offset, a time or an age.

#include "base/dt_moment_posix.h"
#include "base/dt_quantity.h"
#include "dtkv/cli/queue/dtctl_queue.h"
#include "dtkv/service/service_retry.h"

static bool s_parse_age (const char *text, uint64_t *time_ms)
{
    uint64_t age_ms;
    // Without a unit, it is a mistyped offset and not a number of seconds.
    if (dt_quantity_duration (text, &age_ms) != 0 || !strpbrk (text, "smhd")) {
        return false;
    }
    const uint64_t now_ms = service_wall_ms ();
    *time_ms = now_ms > age_ms ? now_ms - age_ms : 0;
    return true;
}

int dtctl_start_parse (dtctl_t *self, const char *text, dt_topic_read_t *start)
{
    const bool is_last = strcmp (text, "last") == 0;
    start->number = is_last;
    if (strcmp (text, "first") == 0) {
        start->from = DT_FROM_FIRST;
    } else if (is_last || strcmp (text, "end") == 0) {
        start->from = DT_FROM_END;
    } else if (dtctl_parse_number (text, UINT64_MAX, &start->number) == 0) {
        start->from = DT_FROM_OFFSET;
    } else if (s_parse_age (text, &start->number) || dt_moment_parse_utc (text, &start->number)) {
        start->from = DT_FROM_TIME;
    } else {
        return dtctl_usage (self,
                            "'%s' is not a place in a topic: give first, last, end, an offset, an "
                            "age such as 2h, or a time such as 2026-01-31T12:00:00Z",
                            text);
    }
    return 0;
}

static int s_find_time (dtctl_t *self, const dt_topic_read_t *start, dt_position_t *position)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result;
    dt_topic_page_t page = {0};
    const char *name = self->command->name;
    const int code = dt_client_topic_read (self->client, position->topic, start, &options, &result);
    const int rc = code ? dtctl_fail_topic (self, name, position->topic, false, code, result)
                   : dt_result_topic_page (result, &page) ? 0
                                                          : dtctl_fail_answer (name);
    dt_result_free (&result);
    position->offset = page.offset;
    position->topic_id = page.topic_id;
    return rc;
}

int dtctl_start_find (dtctl_t *self, const char *text, dt_position_t *position)
{
    dt_topic_read_t start = {.items_max = 1};
    int rc = dtctl_start_parse (self, text, &start);
    if (rc || start.from == DT_FROM_OFFSET) {
        position->offset = start.number;
        return rc;
    }
    if (start.from == DT_FROM_TIME) {
        return s_find_time (self, &start, position);
    }
    // No message is read, so this also works when one is damaged.
    dt_topic_t topic;
    rc = dtctl_topic_get (self, position->topic, &topic, NULL);
    if (rc == 0) {
        const bool is_first = start.from == DT_FROM_FIRST || topic.first == topic.end;
        position->offset = is_first ? topic.first : topic.end - start.number;
        position->topic_id = topic.id;
    }
    return rc;
}
