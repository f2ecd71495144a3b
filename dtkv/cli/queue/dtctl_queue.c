// dtctl_queue - the command queue, and those of its actions that write.

#include "dtkv/cli/queue/dtctl_queue.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_quantity.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "transport/protocol/protocol_queue.h"

int dtctl_report (dtctl_t *self, const dtctl_report_t *report, dt_result_t **result_p)
{
    dtctl_output_t *out = self->out;
    dtctl_output_simple (out, "%s", report->done);
    dtctl_output_begin (out);
    dtctl_output_bytes (out, "topic", report->topic.data, report->topic.bytes);
    if (report->kind) {
        dtctl_output_bytes (out, report->kind, report->name.data, report->name.bytes);
    }
    dtctl_output_text (out, "result", report->done);
    if (report->counted) {
        dtctl_output_simple (out, " %" PRIu64, report->count);
        dtctl_output_number (out, report->counted, report->count);
    }
    dtctl_output_simple (out, ", index %" PRIu64 "\n", (*result_p)->index);
    dtctl_output_number (out, "index", (*result_p)->index);
    dtctl_output_end (out);
    dt_result_free (result_p);
    return 0;
}

int dtctl_queue_fail (const char *action, const dt_queue_name_t *queue, int code,
                      const dt_result_t *result)
{
    dt_buffer_t path = {0};
    dt_buffer_append (&path, queue->topic.data, queue->topic.bytes);
    dt_buffer_append (&path, ".", 1);
    dt_buffer_append (&path, queue->consumer.data, queue->consumer.bytes);
    // The general advice for these two codes is about topics and positions.
    if (code == DT_IS_TOPIC || code == DT_TRIMMED) {
        dtctl_complain (
            "%s %.*s: %s", action, (int) path.bytes, (char *) path.data,
            code == DT_IS_TOPIC
                ? "it already exists; dtctl queue set changes a queue"
                : "that message has been deleted; the oldest one is at the place first");
    } else {
        (void) dtctl_fail (action, dt_bytes (path.data, path.bytes), code, result);
    }
    dt_buffer_deinit (&path);
    return dtctl_exit_of (code, result ? result->outcome : DT_OUTCOME_NOT_DONE);
}

int dtctl_queue_take_duration (dtctl_t *self, const char *flag, uint64_t min_ms, uint64_t *ms)
{
    const char *text = dtctl_args_value (&self->args, flag);
    if (text &&
        (dt_quantity_duration (text, ms) != 0 || *ms < min_ms || *ms > PROTOCOL_QUEUE_MS_MAX)) {
        return dtctl_usage (self, "--%s %s: give a duration from %" PRIu64 "ms to 7d, such as 30s",
                            flag, text, min_ms);
    }
    return 0;
}

static int s_take_switch (dtctl_t *self, const char *flag, uint64_t *is_on)
{
    const char *text = dtctl_args_value (&self->args, flag);
    if (text && strcmp (text, "yes") != 0 && strcmp (text, "no") != 0) {
        return dtctl_usage (self, "--%s %s: give yes or no", flag, text);
    }
    *is_on = text ? strcmp (text, "yes") == 0 : *is_on;
    return 0;
}

// Read the number that a text begins with. Returns the rest, or NULL if it is not valid for the setting.
static const char *s_parse_setting (const char *text, protocol_queue_setting_t setting,
                                    uint64_t *number)
{
    char *rest = NULL;
    *number = *text >= '0' && *text <= '9' ? strtoull (text, &rest, 10) : UINT64_MAX;
    return *number <= protocol_queue_range (setting).max ? rest : NULL;
}

// The period is a duration, whose number may be left out if it is 1.
static int s_take_rate (dtctl_t *self, const char *flag, uint64_t *count, uint64_t *period_ms)
{
    const char *text = dtctl_args_value (&self->args, flag);
    const char *rest = text ? s_parse_setting (text, PROTOCOL_QUEUE_RATE, count) : NULL;
    if (!text || (rest && *count == 0 && !*rest)) {
        return 0;
    }
    const protocol_queue_range_t range = protocol_queue_range (PROTOCOL_QUEUE_RATE_PERIOD_MS);
    char period[32] = "";
    if (rest && *rest == '/' && rest[1] && strlen (rest) < sizeof period) {
        (void) snprintf (period, sizeof period, "%s%s", rest[1] > '9' ? "1" : "", rest + 1);
    }
    if (*count == 0 || dt_quantity_duration (period, period_ms) != 0 || *period_ms < range.min ||
        *period_ms > range.max) {
        return dtctl_usage (self,
                            "--%s %s: give 1 to 1000000 jobs and a period from 1s to 7d, such as "
                            "100/s or 10/5m, or 0 for no limit",
                            flag, text);
    }
    return 0;
}

int dtctl_queue_take_flow (dtctl_t *self, dt_queue_flow_t *flow)
{
    *flow = (dt_queue_flow_t) DT_QUEUE_FLOW_UNCHANGED;
    const char *jitter = dtctl_args_value (&self->args, "jitter");
    const char *rest =
        jitter ? s_parse_setting (jitter, PROTOCOL_QUEUE_JITTER_PERCENT, &flow->jitter_percent)
               : "";
    if (!rest || (*rest && strcmp (rest, "%") != 0)) {
        return dtctl_usage (self, "--jitter %s: give a percentage from 0%% to 100%%", jitter);
    }
    int rc = s_take_switch (self, "fair", &flow->fair);
    rc = rc ? rc : s_take_rate (self, "rate", &flow->rate, &flow->rate_period_ms);
    return rc ? rc
              : s_take_rate (self, "rate-per-key", &flow->rate_per_key,
                             &flow->rate_per_key_period_ms);
}

bool dtctl_queue_is_unchanged (const dt_queue_settings_t *settings, const dt_queue_flow_t *flow)
{
    static const dt_queue_settings_t no_settings = DT_QUEUE_UNCHANGED;
    static const dt_queue_flow_t no_flow = DT_QUEUE_FLOW_UNCHANGED;
    return memcmp (settings, &no_settings, sizeof no_settings) == 0 &&
           memcmp (flow, &no_flow, sizeof no_flow) == 0;
}

int dtctl_queue_take_settings (dtctl_t *self, dt_queue_settings_t *settings)
{
    const uint64_t attempts_max = protocol_queue_range (PROTOCOL_QUEUE_ATTEMPTS_MAX).max;
    const uint64_t open_max = protocol_queue_range (PROTOCOL_QUEUE_OPEN_MAX).max;
    *settings = (dt_queue_settings_t) DT_QUEUE_UNCHANGED;
    int rc = s_take_switch (self, "order-by-key", &settings->order_by_key);
    rc = rc ? rc
            : dtctl_queue_take_duration (self, "lease", PROTOCOL_LEASE_MS_MIN, &settings->lease_ms);
    rc = rc ? rc : dtctl_queue_take_duration (self, "backoff", 0, &settings->backoff_ms);
    rc = rc ? rc : dtctl_queue_take_duration (self, "max-backoff", 0, &settings->max_backoff_ms);
    rc = rc ? rc : dtctl_take_number (self, "max-attempts", attempts_max, &settings->max_attempts);
    rc = rc ? rc : dtctl_take_number (self, "max-open", open_max, &settings->max_open);
    return rc || settings->max_open ? rc : dtctl_usage (self, "--max-open must be at least 1");
}

static int s_take_start (dtctl_t *self, const char *text, dt_queue_start_t *start)
{
    dt_topic_read_t read = {0};
    const int rc = text ? dtctl_start_parse (self, text, &read) : 0;
    *start = (dt_queue_start_t){read.from, read.number};
    return rc;
}

// Report the result of a write, and free it.
static int s_report (dtctl_t *self, const dt_queue_name_t *queue, const char *done, int code,
                     dt_result_t **result_p)
{
    if (!dt_code_is_success (code)) {
        const int rc = dtctl_queue_fail ("queue", queue, code, *result_p);
        dt_result_free (result_p);
        return rc;
    }
    dtctl_report_t report = {queue->topic, "consumer", queue->consumer, done, NULL, 0};
    report.counted = dt_result_count (*result_p, &report.count) ? "jobs" : NULL;
    dtctl_partitions_label (self, queue->topic, ": ");
    return dtctl_report (self, &report, result_p);
}

// An action on the queue of one name in each partition, or in an ordinary topic.
typedef struct {
    dt_bytes_t name;
    bool is_partitioned;
    dt_queue_settings_t settings;
    dt_queue_flow_t flow;
    dt_queue_start_t start;
    const char *done;    // The word for a change of settings.
    uint32_t written;    // So many queues have been created or removed.
    uint64_t unfinished; // These three are set by s_confirm, if it has to look.
    uint64_t dead;
    uint64_t ids[DT_PARTITIONS_MAX];
    bool is_new[DT_PARTITIONS_MAX];
} s_change_t;

static int s_count_losses (dtctl_t *self, dt_bytes_t path, uint32_t number, void *user)
{
    s_change_t *change = user;
    const dt_queue_name_t queue = {path, change->name};
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result;
    dt_topic_t topic;
    dt_consumer_t consumer;
    int rc = 0;
    const int code = dt_client_queue_get (self->client, &queue, &options, &consumer, &result);
    if (code == DT_SUCCESS && dt_result_topic (result, &topic)) {
        change->ids[number] = consumer.queue.id;
        change->unfinished += topic_lag (&topic, &consumer);
        change->dead += consumer.queue.dead;
    } else if (code != DT_NOT_FOUND || !change->is_partitioned) {
        rc = code ? dtctl_queue_fail ("queue", &queue, code, result) : dtctl_fail_answer ("queue");
    }
    dt_result_free (&result);
    return rc;
}

// Ask before dead letters, or unfinished messages too, may be dropped.
static int s_confirm (dtctl_t *self, const dtctl_partitions_t *topics, s_change_t *change,
                      bool drops_unfinished)
{
    if (dtctl_args_has (&self->args, "yes")) {
        return 0;
    }
    const int rc = dtctl_partitions_each (topics, self, s_count_losses, change);
    if (rc) {
        return rc;
    }
    const char *action = self->args.arguments[0];
    char question[160];
    const int facts =
        snprintf (question, sizeof question,
                  "the queue has %" PRIu64 " unfinished messages and %" PRIu64 " dead letters",
                  change->unfinished, change->dead);
    (void) snprintf (question + facts, sizeof question - (size_t) facts, "; %s %s?", action,
                     drops_unfinished ? "anyway" : "the dead letters");
    if ((change->dead > 0 || (drops_unfinished && change->unfinished > 0)) &&
        !dtctl_confirm (question)) {
        dtctl_complain ("queue %s: nothing was changed, because %.*s; give --yes to go ahead",
                        action, facts, question);
        return DTCTL_EXIT_USAGE;
    }
    return 0;
}

static int s_confirm_one (dtctl_t *self, const dt_queue_name_t *queue, bool drops_unfinished)
{
    const dtctl_partitions_t topic = {.path = queue->topic, .count = 1};
    return s_confirm (self, &topic, &(s_change_t){.name = queue->consumer}, drops_unfinished);
}

// The setting that was not given counts too. A user who may not read it gets no note.
static void s_note_backoff (dtctl_t *self, const dt_queue_name_t *queue)
{
    const dt_call_options_t options = {.group = self->group};
    dt_consumer_t consumer;
    if ((dtctl_args_has (&self->args, "backoff") || dtctl_args_has (&self->args, "max-backoff")) &&
        dt_client_queue_get (self->client, queue, &options, &consumer, NULL) == DT_SUCCESS &&
        consumer.queue.settings.backoff_ms > consumer.queue.settings.max_backoff_ms) {
        dt_buffer_t limit = {0};
        dtctl_text_duration (&limit, consumer.queue.settings.max_backoff_ms);
        dtctl_complain ("note: retries wait only %.*s, because --max-backoff is below --backoff",
                        (int) limit.bytes, (char *) limit.data);
        dt_buffer_deinit (&limit);
    }
}

static int s_change_one (dtctl_t *self, dt_bytes_t path, uint32_t number, void *user)
{
    const s_change_t *change = user;
    if (change->is_new[number]) {
        return 0;
    }
    const dt_queue_name_t queue = {path, change->name};
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const int code =
        dt_client_queue_configure (self->client, &queue, DT_QUEUE_CHANGE, &change->settings,
                                   &change->flow, NULL, &options, &result);
    if (dt_code_is_success (code) && number == 0) {
        s_note_backoff (self, &queue);
    }
    return s_report (self, &queue, change->done, code, &result);
}

static int s_add_one (dtctl_t *self, dt_bytes_t path, uint32_t number, void *user)
{
    s_change_t *change = user;
    const dt_queue_name_t queue = {path, change->name};
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const int code =
        dt_client_queue_configure (self->client, &queue, DT_QUEUE_CREATE, &change->settings,
                                   &change->flow, &change->start, &options, &result);
    if (code == DT_IS_TOPIC) { // The queue exists.
        dt_result_free (&result);
        return 0;
    }
    change->is_new[number] = code == DT_SUCCESS;
    if (code == DT_SUCCESS && change->written++ == 0) {
        s_note_backoff (self, &queue);
    }
    return s_report (self, &queue, "created", code, &result);
}

static int s_add_topic (dtctl_t *self, dt_bytes_t path)
{
    const dt_call_options_t options = dtctl_write_options (self, DT_PARENTS);
    const dt_topic_settings_t unlimited = {0};
    dt_result_t *result;
    const int code = dt_client_topic_add (self->client, path, &unlimited, &options, &result);
    if (code == DT_SUCCESS) {
        dtctl_complain ("note: the new topic keeps every message; dtctl topic set limits that");
    } else if (code != DT_IS_TOPIC) {
        return dtctl_fail_free ("topic add", path, code, &result);
    }
    dt_result_free (&result);
    return 0;
}

static int s_add (dtctl_t *self, const dtctl_partitions_t *topics, dt_bytes_t name)
{
    s_change_t change = {.name = name, .done = "changed"};
    const char *from = dtctl_args_value (&self->args, "from");
    int rc = dtctl_queue_take_settings (self, &change.settings);
    rc = rc ? rc : dtctl_queue_take_flow (self, &change.flow);
    rc = rc ? rc : s_take_start (self, from, &change.start);
    if (rc == 0 && topics->partitioned && change.start.from == DT_FROM_OFFSET) {
        return dtctl_usage (
            self, "--from %s: each partition has its own offsets; give first, end or a time", from);
    }
    if (rc == 0 && !topics->partitioned && dtctl_args_has (&self->args, "parents")) {
        rc = s_add_topic (self, topics->path);
    }
    rc = rc ? rc : dtctl_partitions_each (topics, self, s_add_one, &change);
    if (rc == 0 && change.written == 0) {
        return dtctl_queue_fail ("queue", &(dt_queue_name_t){topics->path, name}, DT_IS_TOPIC,
                                 NULL);
    }
    if (rc == 0 && from && change.written < topics->count) {
        dtctl_complain ("note: --from does not move the queues that already existed");
    }
    // A worker may have created some of the queues, with the default settings.
    return rc ? rc : dtctl_partitions_each (topics, self, s_change_one, &change);
}

static int s_set (dtctl_t *self, const dtctl_partitions_t *topics, dt_bytes_t name)
{
    s_change_t change = {.name = name, .done = "changed"};
    int rc = dtctl_queue_take_settings (self, &change.settings);
    rc = rc ? rc : dtctl_queue_take_flow (self, &change.flow);
    if (rc == 0 && dtctl_queue_is_unchanged (&change.settings, &change.flow)) {
        return dtctl_usage (self, "queue set needs a setting, such as --lease 2m");
    }
    return rc ? rc : dtctl_partitions_each (topics, self, s_change_one, &change);
}

static int s_pause (dtctl_t *self, const dtctl_partitions_t *topics, dt_bytes_t name)
{
    s_change_t change = {
        .name = name, .settings = DT_QUEUE_UNCHANGED, .flow = DT_QUEUE_FLOW_UNCHANGED};
    change.settings.paused = strcmp (self->args.arguments[0], "pause") == 0;
    change.done = change.settings.paused ? "paused" : "resumed";
    return dtctl_partitions_each (topics, self, s_change_one, &change);
}

// Count the open jobs before an offset. False if they cannot be listed.
static bool s_count_open (dtctl_t *self, const dt_queue_name_t *queue, uint64_t before,
                          uint64_t *count)
{
    const dt_call_options_t options = {.group = self->group};
    dt_job_list_t list = {.states = (1U << DT_JOB_DEAD) - 1};
    bool is_listed = true;
    for (bool has_more = true; is_listed && has_more && list.offset < before;) {
        dt_result_t *result;
        dt_iterator_t jobs = {0};
        is_listed = dt_client_job_list (self->client, queue, &list, &options, &result) == 0 &&
                    dt_result_jobs (result, &jobs, &has_more);
        for (dt_job_info_t job; is_listed && dt_job_info_next (&jobs, &job);) {
            *count += job.offset < before;
            list.offset = job.offset + 1;
        }
        is_listed &= !jobs.malformed;
        dt_result_free (&result);
    }
    return is_listed;
}

// Say what a seek has left in the queue. A user who may not read that gets no note.
static void s_note_kept (dtctl_t *self, const dt_queue_name_t *queue)
{
    const dt_call_options_t options = {.group = self->group};
    dt_result_t *result;
    dt_consumer_t consumer;
    dt_topic_t topic;
    uint64_t open = 0;
    if (dt_client_queue_get (self->client, queue, &options, &consumer, &result) == DT_SUCCESS &&
        dt_result_topic (result, &topic) && s_count_open (self, queue, topic.first, &open) &&
        open + consumer.queue.dead > 0) {
        dtctl_complain ("note: %" PRIu64 " open jobs and %" PRIu64
                        " dead letters before that place stay in the queue",
                        open, consumer.queue.dead);
    }
    dt_result_free (&result);
}

static int s_seek (dtctl_t *self, const dt_queue_name_t *queue)
{
    dt_queue_start_t start;
    int rc = s_take_start (self, self->args.arguments[3], &start);
    rc = rc ? rc : s_confirm_one (self, queue, true);
    if (rc) {
        return rc;
    }
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const int code = dt_client_queue_seek (self->client, queue, &start, &options, &result);
    if (dt_code_is_success (code)) {
        s_note_kept (self, queue);
    }
    return s_report (self, queue, "moved", code, &result);
}

static int s_remove_one (dtctl_t *self, dt_bytes_t path, uint32_t number, void *user)
{
    s_change_t *change = user;
    const dt_queue_name_t queue = {path, change->name};
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const int code =
        dt_client_queue_remove (self->client, &queue, change->ids[number], &options, &result);
    if (code == DT_NOT_FOUND && change->is_partitioned && change->ids[number] == 0) {
        dt_result_free (&result);
        return 0;
    }
    change->written += code == DT_SUCCESS;
    return s_report (self, &queue, "removed", code, &result);
}

static int s_remove (dtctl_t *self, const dtctl_partitions_t *topics, dt_bytes_t name)
{
    s_change_t change = {.name = name, .is_partitioned = topics->partitioned != NULL};
    int rc = s_confirm (self, topics, &change, true);
    rc = rc ? rc : dtctl_partitions_each (topics, self, s_remove_one, &change);
    return rc || change.written ? rc
                                : dtctl_queue_fail ("queue", &(dt_queue_name_t){topics->path, name},
                                                    DT_NOT_FOUND, NULL);
}

static int s_settle_dead (dtctl_t *self, const dt_queue_name_t *queue)
{
    const char *const *words = self->args.arguments;
    const bool is_all = dtctl_args_has (&self->args, "all");
    const bool discards = strcmp (words[0], "discard") == 0;
    dt_dead_settle_t settle = {.action = discards ? DT_DEAD_DISCARD : DT_DEAD_REDRIVE,
                               .count = is_all ? DT_ALL_OFFSETS : 1};
    if (is_all == (self->args.arguments_count == 4) ||
        (!is_all && dtctl_parse_number (words[3], INT64_MAX, &settle.offset) != 0)) {
        return dtctl_usage (self, "queue %s needs either an offset or --all", words[0]);
    }
    uint64_t count;
    const int rc = discards && is_all ? s_confirm_one (self, queue, false) : 0;
    if (rc) {
        return rc;
    }
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const int code = dt_client_dead_settle (self->client, queue, &settle, &options, &result);
    if (code == DT_SUCCESS && !is_all && dt_result_count (result, &count) && count == 0) {
        dtctl_complain ("queue %s: there is no dead letter at offset %s", words[0], words[3]);
        dt_result_free (&result);
        return DTCTL_EXIT_NOT_FOUND;
    }
    return s_report (self, queue, discards ? "discarded" : "redriven", code, &result);
}

static int s_cancel (dtctl_t *self, const dt_queue_name_t *queue)
{
    const char *word = self->args.arguments[3];
    uint64_t offset, count;
    if (dtctl_parse_number (word, INT64_MAX, &offset) != 0) {
        return dtctl_usage (self, "queue cancel: '%s' is not an offset", word);
    }
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const int code = dt_client_job_cancel (self->client, queue, offset, &options, &result);
    if (code == DT_SUCCESS && dt_result_count (result, &count) && count == 0) {
        dtctl_complain ("queue cancel: there is no job at offset %s; it is finished or cancelled, "
                        "or has not been published",
                        word);
        dt_result_free (&result);
        return DTCTL_EXIT_NOT_FOUND;
    }
    return s_report (self, queue, "cancelled", code, &result);
}

typedef struct {
    dtctl_action_t base;
    int (*run) (dtctl_t *self, const dt_queue_name_t *queue); // NULL if it has run_all.
    int (*run_all) (dtctl_t *self, const dtctl_partitions_t *topics, dt_bytes_t name);
    const char *arguments;
    size_t arguments_min;
    size_t arguments_max;
} s_action_t;

static int s_run (dtctl_t *self, const s_action_t *action)
{
    const size_t count = self->args.arguments_count - 1;
    if (count < action->arguments_min || count > action->arguments_max) {
        return dtctl_usage (self, "give queue %s %s", action->base.name, action->arguments);
    }
    const bool lists = action->run == dtctl_queue_list;
    dt_queue_name_t queue = {.consumer = dt_text (lists ? NULL : self->args.arguments[2])};
    int rc = lists ? 0 : dtctl_check_consumer (self, "queue", queue.consumer);
    rc = rc ? rc : dtctl_connect (self);
    rc = rc ? rc
            : dtctl_take_path (self, count ? self->args.arguments[1] : ".", lists, &queue.topic);
    if (rc || lists) {
        return rc ? rc : action->run (self, &queue);
    }
    dtctl_partitions_t topics;
    rc = dtctl_partitions_open (&topics, self, queue.topic);
    if (rc == 0) {
        rc = action->run_all      ? action->run_all (self, &topics, queue.consumer)
             : topics.partitioned ? dtctl_need_one_partition (queue.topic, topics.count, false)
                                  : action->run (self, &queue);
    }
    dtctl_partitions_close (&topics);
    return rc;
}

#define S_SETTINGS                                                                                 \
    "lease max-attempts backoff max-backoff max-open order-by-key fair jitter rate rate-per-key"

static int dtctl_queue (dtctl_t *self)
{
    static const s_action_t actions[] = {
        {{"add", S_SETTINGS " from parents"}, NULL, s_add, "PATH NAME", 2, 2},
        {{"set", S_SETTINGS}, NULL, s_set, "PATH NAME", 2, 2},
        {{"show", ""}, NULL, dtctl_queue_show, "PATH NAME", 2, 2},
        {{"ls", ""}, dtctl_queue_list, NULL, "[PATH]", 0, 1},
        {{"list", ""}, dtctl_queue_list, NULL, "[PATH]", 0, 1},
        {{"rm", "yes"}, NULL, s_remove, "PATH NAME", 2, 2},
        {{"pause", ""}, NULL, s_pause, "PATH NAME", 2, 2},
        {{"resume", ""}, NULL, s_pause, "PATH NAME", 2, 2},
        {{"seek", "yes"}, s_seek, NULL, "PATH NAME PLACE", 3, 3},
        {{"jobs", "values"}, dtctl_queue_jobs, NULL, "PATH NAME [OFFSET]", 2, 3},
        {{"dead", "values"}, dtctl_queue_jobs, NULL, "PATH NAME [OFFSET]", 2, 3},
        {{"cancel", ""}, s_cancel, NULL, "PATH NAME OFFSET", 3, 3},
        {{"redrive", "all"}, s_settle_dead, NULL, "PATH NAME OFFSET", 2, 3},
        {{"discard", "all yes"}, s_settle_dead, NULL, "PATH NAME OFFSET", 2, 3},
        {.base.name = NULL},
    };
    const s_action_t *action = dtctl_take_action (
        self, actions, sizeof *actions,
        "give add, set, show, ls, rm, pause, resume, seek, jobs, dead, cancel, redrive or discard",
        "does not take");
    return action ? s_run (self, action) : DTCTL_EXIT_USAGE;
}

// clang-format off
static const dtctl_flag_t s_queue_flags[] = {
    {"from", 0, "PLACE", "add: where to start (default: first)", false},
    {"parents", 'p', NULL, "add: create the topic and its parent directories if missing", false},
    {"lease", 0, "DURATION", "add, set: how long a silent worker keeps a job (default: 30s)",
     false},
    {"max-attempts", 0, "NUMBER", "add, set: attempts of a job; 0: no limit (default: 5)", false},
    {"backoff", 0, "DURATION", "add, set: first retry delay, which doubles (default: 1s)", false},
    {"max-backoff", 0, "DURATION", "add, set: longest retry delay (default: 1h)", false},
    {"max-open", 0, "NUMBER", "add, set: most jobs that are open at once (default: 10000)", false},
    {"order-by-key", 0, "yes|no", "add, set: run the jobs of each key in order (default: no)",
     false},
    {"fair", 0, "yes|no", "add, set: let the keys take turns (default: no)", false},
    {"jitter", 0, "PERCENT", "add, set: shorten each retry delay by up to this (default: 0%)", false},
    {"rate", 0, "N/PERIOD", "add, set: most jobs that start, such as 100/s; 0: no limit", false},
    {"rate-per-key", 0, "N/PERIOD", "add, set: the same for each key, such as 10/m", false},
    {"values", 'v', NULL, "jobs, dead: also print the messages", false},
    {"all", 0, NULL, "redrive, discard: all dead letters", false},
    {"yes", 'y', NULL, "rm, seek, discard: do not ask for confirmation", false},
    {0},
};

const dtctl_command_t dtctl_command_queue = {
    "queue", DTCTL_SECTION_TOPICS,
    "add|set|show|ls|rm|pause|resume|seek|jobs|dead|cancel|redrive|discard PATH NAME [PLACE]",
    "manage a work queue and its dead letters",
    "add      create the queue NAME of the topic PATH\n"
    "set      change the given settings\n"
    "show     print the state, the numbers of jobs, the age of the oldest waiting one, and the settings\n"
    "ls       print the queues of the topics at or below PATH (default: all). It takes no NAME\n"
    "rm       remove the queue with its jobs and dead letters\n"
    "pause    hand out no more jobs. Workers can finish those that they hold\n"
    "resume   hand out jobs again\n"
    "seek     continue at PLACE (see dtctl read --help). The queue forgets all open jobs, and the dead\n"
    "         letters from there on. A seek to the topic's oldest offset keeps the open jobs before it,\n"
    "         because they exist only as the queue's copies. dtctl says how many stay\n"
    "jobs     print the open jobs: offset, state, attempts, and the cause and reason of the last failure.\n"
    "         With an offset after NAME, print only that job\n"
    "dead     the same for dead letters\n"
    "cancel   remove the job at an offset, in any state. A worker that holds it can no longer finish it\n"
    "redrive  retry the dead letter at an offset, or --all. Its attempts start again\n"
    "discard  delete the dead letter at an offset, or --all\n"
    "\n"
    "In a partitioned topic, seek, jobs, dead, cancel, redrive and discard need one partition. The other\n"
    "actions cover all partitions, and each partition has its own rate.\n"
    "\n"
    "If rm, seek or discard --all could drop messages, confirm on the terminal or with -y.\n"
    "\n"
    "  dtctl queue add jobs.resize thumbnails --from end --lease 2m --max-attempts 10\n"
    "  dtctl queue set jobs.resize thumbnails --fair yes --rate 100/s --jitter 50%\n"
    "  dtctl queue show jobs.resize thumbnails\n"
    "  dtctl queue dead jobs.resize thumbnails --values\n"
    "  dtctl queue redrive jobs.resize thumbnails --all\n"
    "  dtctl queue discard jobs.resize thumbnails 17\n",
    s_queue_flags, 1, 4, dtctl_queue};
// clang-format on
