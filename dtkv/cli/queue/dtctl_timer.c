// dtctl_timer - the command timer: set, move, cancel, resume, list and show.

#include <inttypes.h>
#include <unistd.h>

#include "base/dt_escape.h"
#include "base/dt_moment_posix.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/queue/dtctl_message.h"
#include "dtkv/cli/queue/dtctl_queue.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/client/calls/client_named.h"
#include "dtkv/client/wire/client_timer_body.h"
#include "dtkv/service/service_retry.h"
#include "transport/protocol/protocol_revoked.h"

typedef struct {
    dtctl_t *dtctl;
    dt_bytes_t path;
    dt_bytes_t name; // Empty for list.
} s_timer_t;

int dtctl_take_due (dtctl_t *self, dtctl_due_t *due)
{
    const char *delay = dtctl_args_value (&self->args, "delay");
    const char *at = dtctl_args_value (&self->args, "at");
    if (delay && at) {
        return dtctl_usage (self, "give only one of --delay and --at");
    }
    if (delay && !topic_parse_delay (delay, &due->when.delay_ms)) {
        return dtctl_usage (self, "--delay %s: give " TOPIC_DELAY_FORM, delay);
    }
    if (at && !dt_moment_parse_utc (at, &due->when.at_ms)) {
        return dtctl_usage (self, "--at %s: give " TOPIC_AT_FORM, at);
    }
    due->is_given = delay || at;
    return 0;
}

static int s_fail (const s_timer_t *self, int code, dt_result_t **result_p)
{
    dt_buffer_t action = {0};
    dt_buffer_printf (&action, "timer %s of%c", self->dtctl->args.arguments[2], 0);
    const int rc =
        dtctl_fail_topic (self->dtctl, (char *) action.data, self->path, true, code, *result_p);
    dt_result_free (result_p);
    dt_buffer_deinit (&action);
    return rc;
}

// Report the result of a write, and free it.
static int s_report (const s_timer_t *self, const char *done, int code, dt_result_t **result_p)
{
    const dtctl_report_t report = {self->path, "timer", self->name, done, NULL, 0};
    return dt_code_is_success (code) ? dtctl_report (self->dtctl, &report, result_p)
                                     : s_fail (self, code, result_p);
}

static int s_take_due (dtctl_t *dtctl, dt_due_t *due)
{
    dtctl_due_t given = {0};
    const int rc = dtctl_take_due (dtctl, &given);
    *due = given.when;
    return rc || given.is_given
               ? rc
               : dtctl_usage (dtctl, "timer %s needs --delay or --at", dtctl->args.arguments[0]);
}

static int s_take_schedule (dtctl_t *dtctl, dt_due_t *due, dt_schedule_t *schedule)
{
    const dtctl_args_t *args = &dtctl->args;
    *schedule = (dt_schedule_t){.cron = dt_text (dtctl_args_value (args, "cron")),
                                .zone = dt_text (dtctl_args_value (args, "zone"))};
    if (!schedule->cron.data) {
        return schedule->zone.data ? dtctl_usage (dtctl, "--zone needs --cron")
                                   : s_take_due (dtctl, due);
    }
    return dtctl_args_has (args, "delay") || dtctl_args_has (args, "at")
               ? dtctl_usage (dtctl, "give only one of --delay, --at and --cron")
               : 0;
}

static int s_set (const s_timer_t *self)
{
    dtctl_t *dtctl = self->dtctl;
    dtctl_outbox_t outbox = {0};
    dt_due_t due = {0};
    dt_schedule_t schedule;
    int rc = s_take_schedule (dtctl, &due, &schedule);
    rc = rc ? rc : dtctl_publish_collect (dtctl, 3, &outbox);
    if (rc == 0 && outbox.count == 0) {
        rc = dtctl_usage (dtctl, "timer set: the input is empty; give VALUE, --file or --nil, or "
                                 "change only the time with dtctl timer move");
    }
    if (rc == 0) {
        const bool keeps = dtctl_args_has (&dtctl->args, "keep-existing");
        const dt_timer_set_t timer = {self->name, outbox.messages, outbox.count, due, keeps};
        const dt_call_options_t options = dtctl_write_options (dtctl, 0);
        dt_result_t *result;
        const int code =
            schedule.cron.data
                ? dt_client_schedule_set (dtctl->client, self->path, &timer, &schedule, &options,
                                          &result)
                : dt_client_timer_set (dtctl->client, self->path, &timer, &options, &result);
        rc = s_report (self,
                       code == DT_SUCCESS ? "created"
                       : keeps            ? "kept"
                                          : "replaced",
                       code, &result);
    }
    dtctl_outbox_clear (&outbox);
    return rc;
}

static int s_move (const s_timer_t *self)
{
    dt_due_t due;
    const int rc = s_take_due (self->dtctl, &due);
    if (rc) {
        return rc;
    }
    const dt_call_options_t options = dtctl_write_options (self->dtctl, 0);
    dt_result_t *result;
    const int code =
        dt_client_timer_move (self->dtctl->client, self->path, self->name, due, &options, &result);
    return s_report (self, "moved", code, &result);
}

static int s_cancel (const s_timer_t *self)
{
    const dt_call_options_t options = dtctl_write_options (self->dtctl, 0);
    dt_result_t *result;
    bool existed = false;
    const int code = dt_client_timer_cancel (self->dtctl->client, self->path, self->name, &options,
                                             &existed, &result);
    if (code == DT_SUCCESS && !existed) {
        dtctl_complain ("timer cancel: there is no timer %s; it may have fired already",
                        self->dtctl->args.arguments[2]);
        dt_result_free (&result);
        return DTCTL_EXIT_NOT_FOUND;
    }
    return s_report (self, "cancelled", code, &result);
}

// `at_ms` is the timer's time of day, or 0. The end of a delay is estimated by this machine's clock.
static uint64_t s_due_ms (const dt_timer_t *timer, uint64_t at_ms)
{
    return at_ms ? at_ms : service_wall_ms () + timer->left_ms;
}

static void s_print_line (const s_timer_t *self, const dt_timer_t *timer, client_timer_more_t more)
{
    const uint64_t at_ms = more.at_ms;
    dt_buffer_t line = {0};
    dtctl_text_duration (&line, timer->left_ms);
    dt_buffer_printf (&line, " left\t%" PRIu64 " messages\t%" PRIu64 " bytes", timer->count,
                      timer->bytes);
    if (more.schedule.cron.data) {
        dt_buffer_printf (&line, "\tschedule ");
        dt_escape (&line, more.schedule.cron.data, more.schedule.cron.bytes, "");
        dt_buffer_printf (&line, "\t");
        dt_escape (&line, more.schedule.zone.data, more.schedule.zone.bytes, "");
        dt_buffer_printf (&line, at_ms ? "\tnext " : "\twaiting: the node lacks this time zone");
        if (at_ms) {
            dtctl_text_time (&line, at_ms);
        }
    } else if (isatty (STDOUT_FILENO)) { // Scripts rely on the released columns.
        dt_buffer_printf (&line, at_ms ? "\ttime of day " : "\tdelay until about ");
        dtctl_text_time (&line, s_due_ms (timer, at_ms));
    }
    if (more.revoked & PROTOCOL_REVOKED_STOPPED) {
        dt_buffer_printf (&line, "\theld: its principal may not publish here");
    }
    dtctl_partitions_label (self->dtctl, self->path, "\t");
    dtctl_output_simple_bytes (self->dtctl->out, timer->name.data, timer->name.bytes);
    dtctl_output_simple (self->dtctl->out, "\t%.*s\n", (int) line.bytes, (char *) line.data);
    dt_buffer_deinit (&line);
}

static void s_output_text (dtctl_output_t *out, const char *name, dt_bytes_t bytes)
{
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "%.*s%c", (int) bytes.bytes, (const char *) bytes.data, 0);
    dtctl_output_text (out, name, (const char *) text.data);
    dt_buffer_deinit (&text);
}

// `message` may be NULL.
static void s_record (const s_timer_t *self, const dt_timer_t *timer, client_timer_more_t more,
                      const dt_message_t *message)
{
    dtctl_output_t *out = self->dtctl->out;
    dtctl_output_begin (out);
    dtctl_output_bytes (out, "topic", self->path.data, self->path.bytes);
    dtctl_output_bytes (out, "timer", timer->name.data, timer->name.bytes);
    dtctl_output_duration (out, "left", timer->left_ms);
    dtctl_output_number (out, "messages", timer->count);
    dtctl_output_number (out, "bytes", timer->bytes);
    dtctl_output_time (out, "modify_time", timer->time_ms);
    if (dtctl_output_format (out) == DTCTL_FORMAT_JSON) {
        const dt_schedule_t *schedule = &more.schedule;
        dtctl_output_text (out, "kind",
                           schedule->cron.data ? "schedule"
                           : more.at_ms        ? "time_of_day"
                                               : "delay");
        if (schedule->cron.data) {
            s_output_text (out, "cron", schedule->cron);
            s_output_text (out, "zone", schedule->zone);
        }
        dtctl_output_time (out, "due_time", s_due_ms (timer, more.at_ms));
        dtctl_output_bool (out, "held", more.revoked & PROTOCOL_REVOKED_STOPPED);
    }
    if (message) {
        dtctl_message_content (out, message, self->dtctl->hex);
    }
    dtctl_output_end (out);
}

static int s_show (const s_timer_t *self)
{
    const dt_call_options_t options = dtctl_call_options (self->dtctl, 0);
    dt_result_t *result;
    dt_timer_t timer;
    client_timer_more_t more;
    dt_timer_page_t page;
    const int code =
        dt_client_timer_get (self->dtctl->client, self->path, self->name, &options, &result);
    if (code) {
        return s_fail (self, code, &result);
    }
    const bool is_readable = client_result_timer (result, &timer, &more, &page);
    if (is_readable) {
        s_print_line (self, &timer, more);
    }
    for (dt_message_t message; is_readable && dt_timer_message_next (&page, &message);) {
        if (dtctl_output_format (self->dtctl->out) == DTCTL_FORMAT_SIMPLE) {
            dtctl_message_print (self->dtctl, &message, DTCTL_MESSAGE_PENDING);
        }
        s_record (self, &timer, more, &message);
    }
    dt_result_free (&result);
    return is_readable && !page.messages.malformed ? 0 : dtctl_fail_answer ("timer show");
}

static bool s_visit (void *user, dt_iterator_t *items, dt_bytes_t *name)
{
    const s_timer_t *self = user;
    dt_timer_t timer;
    client_timer_more_t more;
    if (!client_timer_next (items, &timer, &more)) {
        return false;
    }
    *name = timer.name;
    s_print_line (self, &timer, more);
    s_record (self, &timer, more, NULL);
    return !dtctl_output_is_unread (self->dtctl->out);
}

static int s_list_topic (dtctl_t *dtctl, dt_bytes_t path, uint32_t number, void *user)
{
    (void) number;
    (void) user;
    s_timer_t self = {.dtctl = dtctl, .path = path};
    const dt_call_options_t options = dtctl_call_options (dtctl, 0);
    dt_result_t *result;
    const int code = client_named_list (dtctl->client, DT_OPERATION_TIMER_LIST, path, s_visit,
                                        &self, &options, &result);
    return code ? dtctl_fail_free ("timer list", path, code, &result) : 0;
}

typedef struct {
    s_timer_t timer;
    uint64_t count;
    int rc;
} s_resume_t;

// Moving a held timer to its own time makes it this client's.
static bool s_resume_timer (void *user, dt_iterator_t *items, dt_bytes_t *name)
{
    s_resume_t *self = user;
    dtctl_t *dtctl = self->timer.dtctl;
    dt_timer_t timer;
    client_timer_more_t more;
    if (!client_timer_next (items, &timer, &more)) {
        return false;
    }
    *name = timer.name;
    if (!(more.revoked & PROTOCOL_REVOKED_STOPPED)) {
        return true;
    }
    const dt_due_t due = {more.at_ms ? 0 : timer.left_ms, more.at_ms};
    const dt_call_options_t options = dtctl_write_options (dtctl, 0);
    dt_result_t *result;
    const int code =
        dt_client_timer_move (dtctl->client, self->timer.path, timer.name, due, &options, &result);
    self->count += dt_code_is_success (code);
    if (!dt_code_is_success (code) && code != DT_NOT_FOUND) {
        self->rc = dtctl_fail ("timer resume", self->timer.path, code, result);
    }
    dt_result_free (&result);
    return self->rc == 0;
}

static int s_resume_topic (dtctl_t *dtctl, dt_bytes_t path, uint32_t number, void *user)
{
    (void) number;
    (void) user;
    s_resume_t self = {.timer = {.dtctl = dtctl, .path = path}};
    const dt_call_options_t options = dtctl_call_options (dtctl, 0);
    dt_result_t *result;
    const int code = client_named_list (dtctl->client, DT_OPERATION_TIMER_LIST, path,
                                        s_resume_timer, &self, &options, &result);
    if (code) {
        return dtctl_fail_free ("timer resume", path, code, &result);
    }
    dtctl_partitions_label (dtctl, path, "\t");
    dtctl_output_simple (dtctl->out, "%" PRIu64 " timers resumed\n", self.count);
    dtctl_output_begin (dtctl->out);
    dtctl_output_bytes (dtctl->out, "topic", path.data, path.bytes);
    dtctl_output_number (dtctl->out, "resumed", self.count);
    dtctl_output_end (dtctl->out);
    return self.rc;
}

typedef struct {
    dtctl_action_t base;
    int (*run) (const s_timer_t *self); // For one timer. NULL for list and resume.
    bool writes;
} s_action_t;

static int s_run (dtctl_t *dtctl, const s_action_t *action)
{
    const bool sets = action->run == s_set, lists = !action->run;
    const size_t count = dtctl->args.arguments_count;
    if ((count > 2) == lists || (count > 3 && !sets)) {
        return dtctl_usage (dtctl, "give timer %s PATH%s", action->base.name,
                            sets    ? " NAME [VALUE]"
                            : lists ? ""
                                    : " NAME");
    }
    s_timer_t self = {.dtctl = dtctl,
                      .name = dt_text (count > 2 ? dtctl->args.arguments[2] : NULL)};
    dtctl->session_ttl_ms = action->writes && !dtctl->owner_session ? DTCTL_QUEUE_SESSION_MS : 0;
    int rc = lists ? 0 : dtctl_check_name (dtctl, "timer", self.name);
    rc = rc ? rc : dtctl_connect (dtctl);
    rc = rc ? rc : dtctl_take_path (dtctl, dtctl->args.arguments[1], false, &self.path);
    const dt_bytes_t key = dt_text (dtctl_args_value (&dtctl->args, "message-key"));
    dtctl_partitions_t topics = {0};
    rc = rc || !(key.data || lists) ? rc : dtctl_partitions_open (&topics, dtctl, self.path);
    if (topics.partitioned && key.data) {
        self.path = dt_partitioned_path_for (topics.partitioned, key);
    }
    if (rc == 0) {
        rc = lists ? dtctl_partitions_each (&topics, dtctl,
                                            action->writes ? s_resume_topic : s_list_topic, NULL)
                   : action->run (&self);
    }
    dtctl_partitions_close (&topics);
    return rc;
}

static int dtctl_timer (dtctl_t *self)
{
    static const s_action_t actions[] = {
        {{"set", NULL}, s_set, true},
        {{"move", "message-key delay at"}, s_move, true},
        {{"cancel", "message-key"}, s_cancel, true},
        {{"resume", ""}, NULL, true},
        {{"show", "message-key"}, s_show, false},
        {{"list", ""}, NULL, false},
        {{"ls", ""}, NULL, false},
        {.base.name = NULL},
    };
    const s_action_t *action =
        dtctl_take_action (self, actions, sizeof *actions,
                           "give set, move, cancel, resume, list or show", "does not take");
    return action ? s_run (self, action) : DTCTL_EXIT_USAGE;
}

// clang-format off
static const dtctl_flag_t s_timer_flags[] = {
    {"delay", 0, "DURATION", "set, move: fire after this time", false},
    {"at", 0, "TIME", "set, move: fire at this time, such as 2031-05-01T09:00:00Z", false},
    {"cron", 0, "EXPRESSION", "set: fire at each time that matches, such as '0 9 * * mon-fri'", false},
    {"zone", 0, "ZONE", "set: the time zone of --cron, such as Europe/Berlin (default: UTC)", false},
    {"keep-existing", 0, NULL, "set: if the timer exists, leave it as it is", false},
    {"file", 'f', "FILE", "set: read the value from a file", false},
    {"nil", 0, NULL, "set: the message has no value", false},
    {"message-key", 'k', "TEXT", "the message's key, which also selects the partition", false},
    {"input", 0, "FORMAT", "set: the format of the lines, text (default) or raw", false},
    {"header", 'H', "NAME=VALUE", "set: a header of the message; repeat the flag for more", true},
    {0},
};

const dtctl_command_t dtctl_command_timer = {
    "timer", DTCTL_SECTION_TOPICS, "set|move|cancel|resume|list|show PATH [NAME] [VALUE]",
    "publish a message later or on a schedule, or move or cancel it",
    "set     create or replace the timer NAME, which publishes VALUE to the topic PATH once. As with\n"
    "        publish, the VALUE - stands for all of standard input, and without VALUE, --file or --nil,\n"
    "        each line of standard input is a message. With --cron, the timer is a schedule: it repeats\n"
    "        until you cancel it, and setting it again neither skips nor repeats an occurrence\n"
    "move    change when a timer is due, and keep its messages\n"
    "cancel  remove a timer. The exit code is 3 if it does not exist, for example because it has fired\n"
    "resume  take over the timers of PATH that are held because their principal may no longer publish\n"
    "        there. They keep their times, and those that are overdue fire at once\n"
    "list    print each timer's name, time left, number of messages and size. A terminal and JSON also\n"
    "        get its due time, and whether it is a delay or a time of day. A schedule always has its\n"
    "        expression, zone and next time\n"
    "show    print that line, and then each message's key, headers and value. With -o json, print one\n"
    "        record for each message\n"
    "\n"
    "The default zone of --at is UTC, and a time in the past fires at once. In a partitioned topic, list\n"
    "and resume cover all partitions, and the other actions need -k or the path of one partition.\n"
    "dtctl txn changes timers together with keys.\n"
    "\n"
    "  dtctl timer set jobs.mail order-17 --delay 2d 'remind the customer'\n"
    "  dtctl timer set jobs.mail digest --cron '0 9 * * mon-fri' --zone Europe/Berlin 'send the digest'\n"
    "  dtctl timer move jobs.mail order-17 --at 2031-05-01T09:00:00Z\n"
    "  dtctl timer cancel jobs.mail order-17\n",
    s_timer_flags, 2, 4, dtctl_timer};
// clang-format on
