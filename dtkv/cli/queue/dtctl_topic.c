// dtctl_topic - the command topic, and those of its actions that write.

#include <inttypes.h>
#include <stdio.h>

#include "base/dt_quantity.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/queue/dtctl_queue.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/service/cluster/admin_mounts.h"
#include "dtkv/service/topic/topic_layout.h"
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
    dtctl_report_t report = {.topic = path, .done = done};
    if ((*result_p)->operation != DT_OPERATION_TOPIC_SOURCE &&
        dt_result_offset (*result_p, &report.count)) {
        report.counted = "messages";
    }
    dtctl_partitions_label (self, path, ": ");
    return dtctl_report (self, &report, result_p);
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

// source->data stays NULL without --source.
static int s_take_source (dtctl_t *self, bool is_partitioned, dt_bytes_t *source)
{
    const char *text = dtctl_args_value (&self->args, "source");
    const bool ends = dtctl_args_has (&self->args, "no-source");
    if (text && ends) {
        return dtctl_usage (self, "give only one of --source and --no-source");
    }
    if ((text || ends) && is_partitioned) {
        return dtctl_usage (self, "a partitioned topic cannot be a change feed");
    }
    if ((text || ends) && self->guard_count > 0) {
        return dtctl_usage (self, "a lock cannot guard the change of a source: give --guard none");
    }
    return text ? dtctl_take_path (self, text, false, source) : 0;
}

// Remove the topic that has just been added, unless somebody has used it.
static bool s_undo_add (dtctl_t *self, dt_bytes_t path)
{
    const dt_call_options_t options = {.group = self->group};
    dt_result_t *result;
    dt_topic_t topic = {0};
    const int code = dt_client_topic_get (self->client, path, &options, &result);
    const bool is_unused =
        code == DT_DENIED ||
        (code == DT_SUCCESS && dt_result_topic (result, &topic) && topic.end + topic.timers == 0);
    dt_result_free (&result);
    return is_unused &&
           dt_client_topic_remove (self->client, path, topic.id, &options, NULL) == DT_SUCCESS;
}

static int s_set_source (dtctl_t *self, dt_bytes_t path, dt_bytes_t source, const char *done)
{
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const int code = dt_client_topic_source (self->client, path, source, &options, &result);
    if (source.data && dt_code_is_success (code) &&
        dt_client_get (self->client, source, &(dt_call_options_t){.group = self->group}, NULL) ==
            DT_NOT_FOUND) {
        dtctl_complain ("note: the source %.*s does not exist yet", (int) source.bytes,
                        (const char *) source.data);
    }
    return s_report (self, path, done, code, &result);
}

static int s_take_layout (dtctl_t *self, topic_layout_t *layout)
{
    uint64_t count = 0;
    const int rc = dtctl_take_number (self, "partitions", DT_PARTITIONS_MAX, &count);
    if (rc || count == 0) {
        return rc ? rc
                  : dtctl_usage (self, "give --partitions with a number from 1 to %d",
                                 DT_PARTITIONS_MAX);
    }
    layout->count = (uint32_t) count;
    const char *list = dtctl_args_value (&self->args, "groups");
    if (list && (self->group || self->guard_count || self->owner_session)) {
        return dtctl_usage (self, "--groups cannot be used with --group, --guard or --session, "
                                  "which belong to one group");
    }
    for (const char *text = list; text; text = *text ? text + 1 : NULL) {
        uint64_t group;
        if (dt_quantity_digits (&text, UINT32_MAX, &group) != 0 || group == 0 ||
            (*text && *text != ',') || layout->group_count == count) {
            return dtctl_usage (
                self,
                "--groups %s: give group ids such as 2,3,4, and no more than there are partitions",
                list);
        }
        layout->groups[layout->group_count++] = (uint32_t) group;
    }
    return 0;
}

static void s_note_partition (dt_bytes_t path, const char *text)
{
    dtctl_complain ("note: %.*s %s", (int) path.bytes, (const char *) path.data, text);
}

static int s_fail_layout (dtctl_t *self, const topic_layout_t *layout, int code,
                          const dt_result_t *result)
{
    if (layout->existing) {
        dtctl_complain ("topic add %s: it already exists, with %u partitions",
                        self->args.arguments[1], layout->existing);
        return DTCTL_EXIT_PRECONDITION;
    }
    if (layout->unknown_group) {
        return dtctl_usage (
            self, "--groups: no node that answers has group %u; dtctl group ls lists the groups",
            layout->unknown_group);
    }
    const dt_bytes_t partition = dt_bytes (layout->partition.data, layout->partition.bytes);
    const int rc =
        dtctl_fail ("topic add", partition.bytes ? partition : layout->path, code, result);
    if (layout->has_begun) {
        dtctl_complain ("topic add: the topic is incomplete; once the problem is solved, run the "
                        "same command again");
    }
    return rc;
}

static int s_add_partitioned (dtctl_t *self, dt_bytes_t path, const dt_topic_settings_t *settings)
{
    topic_layout_t layout = {
        .client = self->client, .path = path, .settings = settings, .note = s_note_partition};
    int rc = s_take_layout (self, &layout);
    if (rc) {
        return rc;
    }
    layout.home = layout.group_count > 0 ? dtctl_group_id (self) : 0;
    layout.options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const int code = topic_layout_add (&layout, &result);
    if (layout.has_begun && layout.group_count > 0) {
        admin_mounts_update_catalog (self->client);
    }
    rc = code ? s_fail_layout (self, &layout, code, result) : 0;
    dt_result_free (&result);
    dt_buffer_deinit (&layout.partition);
    if (rc == 0) {
        dtctl_output_simple (self->out, "created, %u partitions\n", layout.count);
        dtctl_output_begin (self->out);
        dtctl_output_bytes (self->out, "topic", path.data, path.bytes);
        dtctl_output_text (self->out, "result", "created");
        dtctl_output_number (self->out, "partitions", layout.count);
        dtctl_output_end (self->out);
    }
    return rc;
}

static int s_add (dtctl_t *self, const dtctl_partitions_t *topics)
{
    const dt_bytes_t path = topics->path;
    const bool is_partitioned =
        dtctl_args_has (&self->args, "partitions") || dtctl_args_has (&self->args, "groups");
    dt_topic_settings_t settings = {0};
    dt_bytes_t source = {0};
    int rc = s_take_settings (self, &settings, false);
    rc = rc ? rc : s_take_source (self, is_partitioned, &source);
    if (rc) {
        return rc;
    }
    dtctl_note_slashes (path);
    s_warn_if_never_full (&settings);
    if (is_partitioned) {
        return s_add_partitioned (self, path, &settings);
    }
    const dt_call_options_t options = dtctl_write_options (self, DT_PARENTS);
    dt_result_t *result;
    const int code = dt_client_topic_add (self->client, path, &settings, &options, &result);
    if (code != DT_SUCCESS || !source.data) {
        return s_report (self, path, "created", code, &result);
    }
    dt_result_free (&result);
    rc = s_set_source (self, path, source, "created");
    if (rc) {
        dtctl_complain ("topic add: %s",
                        rc != DTCTL_EXIT_UNKNOWN && s_undo_add (self, path)
                            ? "the source could not be set, so the new topic has been removed"
                            : "the topic may exist without its source; run dtctl topic set "
                              "--source, or dtctl topic rm");
    }
    return rc;
}

static int s_set_one (dtctl_t *self, dt_bytes_t path, uint32_t number, void *user)
{
    const dt_topic_settings_t *settings = user;
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const int code = dt_client_topic_set (self->client, path, settings, &options, &result);
    if (dt_code_is_success (code) && number == 0 &&
        (settings->refuse_when_full == 1 || !settings->max_bytes || !settings->max_messages)) {
        s_review (self, path);
    }
    return s_report (self, path, "changed", code, &result);
}

// A feed allows only some settings, so it ends before they change and starts afterwards.
static int s_set (dtctl_t *self, const dtctl_partitions_t *topics)
{
    static const dt_topic_settings_t unchanged = DT_TOPIC_UNCHANGED;
    dt_topic_settings_t settings = unchanged;
    dt_bytes_t source = {0};
    const bool ends = dtctl_args_has (&self->args, "no-source");
    int rc = s_take_source (self, topics->partitioned != NULL, &source);
    rc = rc ? rc : s_take_settings (self, &settings, !source.data && !ends);
    rc = rc || !ends ? rc : s_set_source (self, topics->path, source, "source removed");
    if (rc == 0 && memcmp (&settings, &unchanged, sizeof settings) != 0) {
        rc = dtctl_partitions_each (topics, self, s_set_one, &settings);
    }
    return rc || !source.data ? rc : s_set_source (self, topics->path, source, "source set");
}

static int s_partition (dtctl_t *self, const dtctl_partitions_t *topics)
{
    const dt_bytes_t key = dt_text (dtctl_args_value (&self->args, "message-key"));
    if (!key.data) {
        return dtctl_usage (self, "topic partition needs a message's key: give -k TEXT");
    }
    dt_topic_t topic;
    const int rc = topics->partitioned ? 0 : dtctl_topic_get (self, topics->path, &topic, NULL);
    if (rc) {
        return rc;
    }
    const dt_bytes_t path = dtctl_partitions_path (topics, dt_partition_of (key, topics->count));
    dtctl_output_simple_bytes (self->out, path.data, path.bytes);
    dtctl_output_simple (self->out, "\n");
    dtctl_output_begin (self->out);
    dtctl_output_bytes (self->out, "topic", path.data, path.bytes);
    dtctl_output_end (self->out);
    return 0;
}

// What the queues of a topic have missed; 0 for a user who may not read that.
static uint64_t s_missed_by_queues (dtctl_t *self, dt_bytes_t path)
{
    const dt_call_options_t options = {.group = self->group};
    dt_result_t *result;
    dt_topic_t topic;
    uint64_t missed = 0;
    if (dt_client_topic_get (self->client, path, &options, &result) == DT_SUCCESS &&
        dt_result_topic (result, &topic)) {
        for (dt_consumer_t each; dt_consumer_next (&topic.consumers, &each);) {
            missed += each.is_queue ? each.queue.missed : 0;
        }
    }
    dt_result_free (&result);
    return missed;
}

static int s_trim (dtctl_t *self, const dtctl_partitions_t *topics)
{
    const dt_bytes_t path = topics->path;
    if (topics->partitioned) {
        return dtctl_need_one_partition (path, topics->count, false);
    }
    const char *before = dtctl_args_value (&self->args, "before");
    dt_position_t place = {.topic = path};
    const int rc = before ? dtctl_start_find (self, before, &place)
                          : dtctl_usage (self, "topic trim needs --before PLACE");
    if (rc) {
        return rc;
    }
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const uint64_t before_trim = s_missed_by_queues (self, path);
    const int code =
        dt_client_topic_trim (self->client, path, place.offset, place.topic_id, &options, &result);
    const uint64_t missed = code == DT_SUCCESS ? s_missed_by_queues (self, path) : 0;
    if (missed > before_trim) {
        dtctl_complain ("note: queues have lost %" PRIu64 " unfinished messages or dead letters "
                        "(see `missed` in dtctl queue ls)",
                        missed - before_trim);
    }
    return s_report (self, path, "trimmed", code, &result);
}

// What a removal would lose. Queues keep copies of their jobs, so messages are not all.
typedef struct {
    bool is_partitioned;
    uint64_t messages;
    uint64_t open;
    uint64_t dead;
    uint64_t timers;
    uint64_t ids[DT_PARTITIONS_MAX]; // 0 unless the topic has been looked at.
} s_removal_t;

// Whether an interrupted removal has already got to this partition.
static bool s_is_gone (const dtctl_t *self, const s_removal_t *removal, int code)
{
    return removal->is_partitioned && topic_layout_is_gone (code, self->group);
}

static int s_count_losses (dtctl_t *self, dt_bytes_t path, uint32_t number, void *user)
{
    s_removal_t *removal = user;
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result;
    dt_topic_t topic = {0};
    const int code = dt_client_topic_get (self->client, path, &options, &result);
    if (code && (code == DT_MOVED || !s_is_gone (self, removal, code))) {
        return dtctl_fail_free ("topic rm", path, code, &result);
    }
    const int rc = code || dt_result_topic (result, &topic) ? 0 : dtctl_fail_answer ("topic rm");
    for (dt_consumer_t each; code == 0 && dt_consumer_next (&topic.consumers, &each);) {
        removal->open += each.queue.held + each.queue.delayed + each.queue.ready;
        removal->dead += each.queue.dead;
    }
    removal->messages += topic.end - topic.first;
    removal->timers += topic.timers;
    removal->ids[number] = topic.id;
    dt_result_free (&result);
    return rc;
}

static int s_confirm_removal (dtctl_t *self, const s_removal_t *removal)
{
    char timers[40] = "", jobs[80] = "", question[200];
    if (removal->timers > 0) {
        (void) snprintf (timers, sizeof timers, ", %" PRIu64 " timers", removal->timers);
    }
    if (removal->open + removal->dead > 0) {
        (void) snprintf (jobs, sizeof jobs, ", %" PRIu64 " open jobs and %" PRIu64 " dead letters",
                         removal->open, removal->dead);
    }
    (void) snprintf (question, sizeof question,
                     "remove the topic and its %" PRIu64 " messages%s%s?", removal->messages,
                     timers, jobs);
    if ((removal->messages > 0 || *timers || *jobs) && !dtctl_confirm (question)) {
        dtctl_complain ("topic rm %s: not removed, because it has %" PRIu64
                        " messages%s%s; give --yes to remove them",
                        self->args.arguments[1], removal->messages, timers, jobs);
        return DTCTL_EXIT_USAGE;
    }
    return 0;
}

static int s_remove_one (dtctl_t *self, dt_bytes_t path, uint32_t number, void *user)
{
    const s_removal_t *removal = user;
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    int code = dt_client_topic_remove (self->client, path, removal->ids[number], &options, &result);
    int rc = s_is_gone (self, removal, code) ? 0 : s_report (self, path, "removed", code, &result);
    dt_result_free (&result);
    if (rc == 0 && removal->is_partitioned) {
        code = topic_layout_unmount (self->client, path, &options, &result);
        rc = code ? dtctl_fail ("topic rm", path, code, result) : 0;
        dt_result_free (&result);
    }
    return rc;
}

// Remove the key `partitions`, and then the directory if it is empty.
static int s_remove_directory (dtctl_t *self, dt_bytes_t path)
{
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    int code = dt_client_partitions_set (self->client, path, 0, &options, &result);
    if (!dt_code_is_success (code) && code != DT_NOT_FOUND) {
        return dtctl_fail_free ("topic rm", path, code, &result);
    }
    dt_result_free (&result);
    code = dt_client_remove (self->client, path, &options, NULL);
    if (code != DT_SUCCESS && code != DT_NOT_FOUND) {
        dtctl_complain ("note: the topic is removed, but its directory stays: %s",
                        dt_code_text (code));
    }
    return 0;
}

static int s_remove (dtctl_t *self, const dtctl_partitions_t *topics)
{
    s_removal_t removal = {.is_partitioned = topics->partitioned != NULL};
    int rc = 0;
    if (!dtctl_args_has (&self->args, "yes")) {
        rc = dtctl_partitions_each (topics, self, s_count_losses, &removal);
        rc = rc ? rc : s_confirm_removal (self, &removal);
    }
    rc = rc ? rc : dtctl_partitions_each (topics, self, s_remove_one, &removal);
    return rc || !removal.is_partitioned ? rc : s_remove_directory (self, topics->path);
}

typedef struct {
    dtctl_action_t base;
    int (*run) (dtctl_t *self, const dtctl_partitions_t *topics);
} s_action_t;

static int s_run (dtctl_t *self, const s_action_t *action)
{
    const bool lists = action->run == dtctl_topic_list;
    const bool has_path = self->args.arguments_count > 1;
    if (!has_path && !lists) {
        return dtctl_usage (self, "topic %s needs the path of a topic", action->base.name);
    }
    dtctl_partitions_t topics = {0};
    int rc = dtctl_connect (self);
    rc = rc ? rc
            : dtctl_take_path (self, has_path ? self->args.arguments[1] : ".", lists, &topics.path);
    if (rc == 0 && !lists && action->run != s_add) {
        rc = dtctl_partitions_open (&topics, self, topics.path);
    }
    rc = rc ? rc : action->run (self, &topics);
    dtctl_partitions_close (&topics);
    return rc;
}

#define S_SETTINGS "keep max-bytes max-messages until-consumed refuse-when-full source"

static int dtctl_topic (dtctl_t *self)
{
    static const s_action_t actions[] = {
        {{"add", S_SETTINGS " partitions groups parents"}, s_add},
        {{"set", S_SETTINGS " no-source"}, s_set},
        {{"show", ""}, dtctl_topic_show},
        {{"list", ""}, dtctl_topic_list},
        {{"ls", ""}, dtctl_topic_list},
        {{"partition", "message-key"}, s_partition},
        {{"trim", "before"}, s_trim},
        {{"rm", "yes"}, s_remove},
        {.base.name = NULL},
    };
    const s_action_t *action =
        dtctl_take_action (self, actions, sizeof *actions,
                           "give add, set, show, list, partition, trim or rm", "does not take");
    return action ? s_run (self, action) : DTCTL_EXIT_USAGE;
}

// clang-format off
static const dtctl_flag_t s_topic_flags[] = {
    {"keep", 0, "DURATION", "add, set: delete messages that are older than this", false},
    {"max-bytes", 0, "SIZE", "add, set: limit the size of the topic", false},
    {"max-messages", 0, "NUMBER", "add, set: limit the number of messages", false},
    {"until-consumed", 0, "yes|no", "add, set: delete messages that all consumers have read",
     false},
    {"refuse-when-full", 0, "yes|no", "add, set: at a limit, refuse messages and delete none",
     false},
    {"source", 0, "PATH", "add, set: make the topic a change feed of this key or directory", false},
    {"no-source", 0, NULL, "set: make a change feed an ordinary topic again", false},
    {"partitions", 0, "NUMBER", "add: create this many partitions, at most 256", false},
    {"groups", 0, "IDS", "add: put the partitions into these groups in turn, such as 2,3,4", false},
    {"message-key", 'k', "TEXT", "partition: the key to look up", false},
    {"before", 0, "PLACE", "trim: the first message to keep", false},
    {"yes", 'y', NULL, "rm: do not ask for confirmation", false},
    DTCTL_FLAG_PARENTS_ALWAYS ("add: "),
    {0},
};

const dtctl_command_t dtctl_command_topic = {
    "topic", DTCTL_SECTION_TOPICS, "add|set|show|list|partition|trim|rm [PATH]",
    "create, inspect or remove a topic",
    "add     create a topic and its parent directories. Without limits, it keeps every message\n"
    "set     change the settings that you give. The value `none` removes a limit\n"
    "show    print the offsets, the settings and the consumers. A consumer's lag is the number of\n"
    "        messages that it can still read; `missed` counts those that were deleted unread\n"
    "list    print the topics at or below PATH, group by group. It follows mount points\n"
    "trim    delete the messages before a PLACE (see dtctl read --help)\n"
    "rm      remove a topic and its consumers. If it has messages, timers, jobs or dead letters,\n"
    "        confirm on the terminal or with -y\n"
    "\n"
    "With --source, the topic gets a message for each change at or below that path, and nobody can\n"
    "publish to it. Give it a retention. If the source is refused, add removes the new topic again.\n"
    "\n"
    "--partitions N creates the topics PATH.0 to PATH.N-1, each with the given settings. set, show and rm\n"
    "then act on all of them, and trim needs one. If add or rm fails partway, run it again.\n"
    "`topic partition PATH -k KEY` prints the path of a key's partition, or PATH for an ordinary topic.\n"
    "\n"
    "  dtctl topic add jobs.resize --keep 7d --max-bytes 100GiB\n"
    "  dtctl topic add feeds.orders --source shop.orders --keep 7d\n"
    "  dtctl topic add events --partitions 6 --groups 2,3,4 --keep 7d\n"
    "  dtctl topic set jobs.resize --keep none --until-consumed yes\n"
    "  dtctl topic show jobs.resize\n"
    "  dtctl topic trim jobs.resize --before 2d\n",
    s_topic_flags, 1, 2, dtctl_topic};
// clang-format on
