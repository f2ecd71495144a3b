// dtctl_topic - the command topic, and those of its actions that write.

#include <inttypes.h>
#include <stdio.h>

#include "base/dt_quantity.h"
#include "dtkv/cli/queue/dtctl_queue.h"
#include "dtkv/cli/queue/dtctl_start.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "transport/protocol/protocol_topic.h"

static bool s_is_none (const char *text, uint64_t *number)
{
    *number = 0;
    return strcmp (text, "none") == 0 || strcmp (text, "0") == 0;
}

// A unit is required: taking `--keep 7` for seconds would delete a week of messages.
static bool s_parse_keep (const char *text, uint64_t *ms)
{
    return s_is_none (text, ms) ||
           (strpbrk (text, "smhd") && dt_quantity_duration (text, ms) == 0 &&
            *ms >= PROTOCOL_TOPIC_KEEP_MS_MIN);
}

static bool s_parse_size (const char *text, uint64_t *bytes)
{
    return s_is_none (text, bytes) ||
           (dt_quantity_size (text, bytes) == 0 && *bytes >= PROTOCOL_TOPIC_BYTES_MIN);
}

static bool s_parse_count (const char *text, uint64_t *count)
{
    return s_is_none (text, count) || dtctl_parse_number (text, UINT64_MAX, count) == 0;
}

static bool s_parse_yes (const char *text, uint64_t *yes)
{
    *yes = strcmp (text, "yes") == 0;
    return *yes || strcmp (text, "no") == 0;
}

static int s_take_settings (dtctl_t *self, dt_topic_settings_t *settings, bool needs_one)
{
    const struct {
        const char *flag;
        uint64_t *value;
        bool (*parse) (const char *text, uint64_t *value);
        const char *expected;
    } rows[] = {
        {"keep", &settings->keep_ms, s_parse_keep,
         "a duration of at least 1s with its unit, such as 7d, or none"},
        {"max-bytes", &settings->max_bytes, s_parse_size, "a size of at least 64KiB, or none"},
        {"max-messages", &settings->max_messages, s_parse_count, "a whole number, or none"},
        {"until-consumed", &settings->until_consumed, s_parse_yes, "yes or no"},
        {"refuse-when-full", &settings->refuse_when_full, s_parse_yes, "yes or no"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const char *text = dtctl_args_value (&self->args, rows[i].flag);
        if (text && (!rows[i].parse (text, rows[i].value) || *rows[i].value == DT_UNCHANGED)) {
            return dtctl_usage (self, "--%s %s: give %s", rows[i].flag, text, rows[i].expected);
        }
        needs_one &= !text;
    }
    return needs_one ? dtctl_usage (self, "topic set needs a setting, such as --keep 7d") : 0;
}

// Report the result of a write, and free it.
static int s_report (dtctl_t *self, dt_bytes_t path, const char *done, int code,
                     dt_result_t **result_p)
{
    if (!dt_code_is_success (code)) {
        char action[32];
        (void) snprintf (action, sizeof action, "topic %s", self->args.arguments[0]);
        return dtctl_fail_free (action, path, code, result_p);
    }
    uint64_t messages;
    dtctl_output_simple (self->out, "%s", done);
    dtctl_output_begin (self->out);
    dtctl_output_bytes (self->out, "topic", path.data, path.bytes);
    dtctl_output_text (self->out, "result", done);
    if (dt_result_offset (*result_p, &messages)) {
        dtctl_output_simple (self->out, " %" PRIu64, messages);
        dtctl_output_number (self->out, "messages", messages);
    }
    dtctl_output_simple (self->out, ", index %" PRIu64 "\n", (*result_p)->index);
    dtctl_output_number (self->out, "index", (*result_p)->index);
    dtctl_output_end (self->out);
    dt_result_free (result_p);
    return 0;
}

static void s_warn_if_never_full (const dt_topic_settings_t *settings)
{
    if (settings->refuse_when_full && !settings->max_bytes && !settings->max_messages) {
        dtctl_complain (
            "warning: --refuse-when-full has no effect without --max-bytes or --max-messages");
    }
}

// The other settings count too. A user who may not read them gets no warning.
static void s_review (dtctl_t *self, dt_bytes_t path)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result;
    dt_topic_t topic;
    if (dt_client_topic_get (self->client, path, &options, &result) == 0 &&
        dt_result_topic (result, &topic)) {
        s_warn_if_never_full (&topic.settings);
    }
    dt_result_free (&result);
}

static int s_add (dtctl_t *self, dt_bytes_t path)
{
    dt_topic_settings_t settings = {0};
    const int rc = s_take_settings (self, &settings, false);
    if (rc) {
        return rc;
    }
    const dt_call_options_t options = dtctl_write_options (self, DT_PARENTS);
    dt_result_t *result;
    const int code = dt_client_topic_add (self->client, path, &settings, &options, &result);
    if (code == DT_SUCCESS) {
        dtctl_note_slashes (path);
        s_warn_if_never_full (&settings);
    }
    return s_report (self, path, "created", code, &result);
}

static int s_set (dtctl_t *self, dt_bytes_t path)
{
    dt_topic_settings_t settings = DT_TOPIC_UNCHANGED;
    const int rc = s_take_settings (self, &settings, true);
    if (rc) {
        return rc;
    }
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const int code = dt_client_topic_set (self->client, path, &settings, &options, &result);
    if (dt_code_is_success (code) &&
        (settings.refuse_when_full == 1 || !settings.max_bytes || !settings.max_messages)) {
        s_review (self, path);
    }
    return s_report (self, path, "changed", code, &result);
}

static int s_trim (dtctl_t *self, dt_bytes_t path)
{
    const char *before = dtctl_args_value (&self->args, "before");
    dt_position_t place = {.topic = path};
    const int rc = before ? dtctl_start_find (self, before, &place)
                          : dtctl_usage (self, "topic trim needs --before PLACE");
    if (rc) {
        return rc;
    }
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const int code =
        dt_client_topic_trim (self->client, path, place.offset, place.topic_id, &options, &result);
    return s_report (self, path, "trimmed", code, &result);
}

// Queues keep copies of their jobs, so even a topic without messages may have something to lose.
static int s_confirm_removal (dtctl_t *self, dt_bytes_t path, dt_topic_t *topic)
{
    dt_result_t *result;
    const int rc = dtctl_topic_get (self, path, topic, &result);
    if (rc) {
        return rc;
    }
    uint64_t open = 0, dead = 0;
    for (dt_consumer_t each; dt_consumer_next (&topic->consumers, &each);) {
        open += each.queue.held + each.queue.delayed + each.queue.ready;
        dead += each.queue.dead;
    }
    dt_result_free (&result);
    const uint64_t messages = topic->end - topic->first;
    char jobs[80] = "", question[160];
    if (open + dead > 0) {
        (void) snprintf (jobs, sizeof jobs, ", %" PRIu64 " open jobs and %" PRIu64 " dead letters",
                         open, dead);
    }
    (void) snprintf (question, sizeof question, "remove the topic and its %" PRIu64 " messages%s?",
                     messages, jobs);
    if (messages + open + dead > 0 && !dtctl_confirm (question)) {
        dtctl_complain ("topic rm %s: not removed, because it has %" PRIu64
                        " messages%s; give --yes to remove them",
                        self->args.arguments[1], messages, jobs);
        return DTCTL_EXIT_USAGE;
    }
    return 0;
}

static int s_remove (dtctl_t *self, dt_bytes_t path)
{
    dt_topic_t topic = {0};
    const int rc = dtctl_args_has (&self->args, "yes") ? 0 : s_confirm_removal (self, path, &topic);
    if (rc) {
        return rc;
    }
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const int code = dt_client_topic_remove (self->client, path, topic.id, &options, &result);
    return s_report (self, path, "removed", code, &result);
}

typedef struct {
    const char *name;
    int (*run) (dtctl_t *self, dt_bytes_t path);
    const char *flags; // The names of those that it takes.
} s_action_t;

static int s_run (dtctl_t *self, const s_action_t *action)
{
    for (const dtctl_flag_t *flag = self->command->flags; flag->name; flag++) {
        if (dtctl_args_has (&self->args, flag->name) && !strstr (action->flags, flag->name)) {
            return dtctl_usage (self, "topic %s does not take --%s", action->name, flag->name);
        }
    }
    const bool lists = action->run == dtctl_topic_list;
    const bool has_path = self->args.arguments_count > 1;
    if (!has_path && !lists) {
        return dtctl_usage (self, "topic %s needs the path of a topic", action->name);
    }
    dt_bytes_t path;
    int rc = dtctl_connect (self);
    rc = rc ? rc : dtctl_take_path (self, has_path ? self->args.arguments[1] : ".", lists, &path);
    return rc ? rc : action->run (self, path);
}

int dtctl_topic (dtctl_t *self)
{
    static const char settings[] = "keep max-bytes max-messages until-consumed refuse-when-full";
    static const s_action_t actions[] = {
        {"add", s_add, settings},       {"set", s_set, settings},
        {"show", dtctl_topic_show, ""}, {"list", dtctl_topic_list, ""},
        {"ls", dtctl_topic_list, ""},   {"trim", s_trim, "before"},
        {"rm", s_remove, "yes"},
    };
    for (size_t i = 0; i < sizeof actions / sizeof *actions; i++) {
        if (strcmp (self->args.arguments[0], actions[i].name) == 0) {
            return s_run (self, &actions[i]);
        }
    }
    return dtctl_usage (self, "topic %s: give add, set, show, list, trim or rm",
                        self->args.arguments[0]);
}
