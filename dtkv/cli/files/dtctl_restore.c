// dtctl_restore - backup restore and snapshot restore: show the plan, ask, and report.

#include <inttypes.h>

#include "base/dt_moment_posix.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/files/dtctl_backup.h"
#include "dtkv/cli/files/dtctl_source.h"
#include "dtkv/service/backup/backup_series.h"
#include "dtkv/service/backup/backup_until.h"
#include "dtkv/service/restore/restore.h"

enum { SESSION_MS = 60000 };

typedef struct {
    dtctl_caller_t caller;
    dtctl_t *ctl;
    dtctl_progress_t progress;
    restore_t restore;
} s_command_t;

static int s_check_limits (service_caller_t *base, const dt_bytes_t *path, dt_bytes_t value)
{
    const dtctl_caller_t *caller = (dtctl_caller_t *) base;
    const int rc = path ? dtctl_check_key (caller->dtctl, base->action, *path, false) : 0;
    return rc ? rc : dtctl_check_value (caller->dtctl, base->action, value);
}

static void s_show_progress (service_caller_t *base, uint64_t changes, uint64_t bytes)
{
    dtctl_progress_show (((dtctl_caller_t *) base)->progress, changes, bytes);
}

static void s_warn_late (const restore_topic_t *topic, uint64_t messages)
{
    dtctl_complain ("warning: %" PRIu64 " more messages of %.*s are gone, which were "
                    "published after this command had started",
                    messages, (int) topic->to.bytes, (const char *) topic->to.data);
}

// --- showing the plan ----------------------------------------------------------------------------

// The user is told before being asked.
static bool s_is_doubtful (const restore_t *self)
{
    const size_t disputes = backup_reader_find_disputes (self->reader);
    const bool is_disputed =
        backup_reader_is_disputed (self->reader, self->from.data, self->from.bytes);
    if (is_disputed) {
        dtctl_complain ("warning: the groups disagreed when this backup was taken, so it may give "
                        "an old copy, or nothing, for the subtrees above. Use an earlier backup");
    } else if (disputes > 0) {
        dtctl_complain ("note: the groups disagreed when this backup was taken, but not about what "
                        "is restored now");
    }
    const bool is_torn = backup_reader_defects (self->reader).is_torn;
    if (is_torn) {
        dtctl_complain ("warning: this backup may have only a part of a transaction across groups. "
                        "Use an earlier backup, or check the restored data");
    }
    return is_disputed || is_torn;
}

static void s_show_keys (s_command_t *self, const restore_part_t *part)
{
    static const char *const marks[] = {"", "-", "~", "+"};
    static const char *const names[] = {"", "remove", "set", "create"};
    for (size_t i = 0; i < part->plan.count; i++) {
        const restore_step_t *step = &part->plan.steps[i];
        const restore_kind_t kind = step->goes_last ? RESTORE_REMOVE : step->kind;
        if (kind != RESTORE_NOTHING) {
            dtctl_show_change_in (
                self->ctl, marks[kind], names[kind], restore_step_path (&self->restore, part, step),
                step->directory || step->is_mount, part->names_group ? part->group : 0);
        }
    }
}

static void s_show_topic (dtctl_output_t *out, const restore_topic_t *item)
{
    const bool names_group = item->names_group || item->holder;
    dtctl_output_simple (out, "%s ", item->old_id ? "~" : "+");
    dtctl_output_simple_bytes (out, item->to.data, item->to.bytes);
    dtctl_output_simple (out, ".\t(topic, %" PRIu64 " messages", item->end - item->first);
    if (names_group) {
        dtctl_output_simple (out, ", group %" PRIu32, item->group);
    }
    dtctl_output_simple (out, ")\n");
    dtctl_output_begin (out);
    dtctl_output_text (out, "action", item->old_id ? "set" : "create");
    dtctl_output_bytes (out, "path", item->to.data, item->to.bytes);
    dtctl_output_bool (out, "directory", true);
    if (names_group) {
        dtctl_output_number (out, "group", item->group);
    }
    dtctl_output_number (out, "messages", item->end - item->first);
    const restore_old_messages_t old = restore_topics_old (item, 1);
    dtctl_output_number (out, "discarded_messages", old.discarded);
    dtctl_output_number (out, "replaced_messages", old.replaced);
    dtctl_output_end (out);
}

static void s_warn_replaced (const restore_topic_t *item)
{
    const restore_old_messages_t old = restore_topics_old (item, 1);
    dtctl_complain ("warning: the topic %.*s exists. Restoring it discards %" PRIu64
                    " message%s beyond the backup's end, resets its consumers, queues, timers and "
                    "producers, and gives the offsets from %" PRIu64
                    " on to new messages. To keep it, use --to or --keep-new",
                    (int) item->to.bytes, (const char *) item->to.data, old.discarded,
                    dtctl_plural (old.discarded), item->end);
    if (old.replaced > 0 && !item->is_same_topic) {
        dtctl_complain ("warning: it also replaces %" PRIu64 " message%s before that offset, which "
                        "may differ from the saved messages: the topic is not the one that was "
                        "saved, or has been restored or revived since",
                        old.replaced, dtctl_plural (old.replaced));
    }
}

// Say what each replacement discards. In a dry run, also show each change.
static void s_show_topics (const s_command_t *self, bool is_dry_run)
{
    for (size_t i = 0; i < self->restore.count; i++) {
        const restore_topic_t *item = &self->restore.items[i];
        if (item->old_id) {
            s_warn_replaced (item);
        }
        if (is_dry_run && item->partitions == 0) {
            s_show_topic (self->ctl->out, item);
        } else if (is_dry_run) {
            dt_buffer_t key = {0};
            dt_buffer_append (&key, item->to.data, item->to.bytes);
            dt_buffer_printf (&key, "." PROTOCOL_PARTITIONS_KEY);
            dtctl_show_change_in (self->ctl, "+", "create", dt_bytes (key.data, key.bytes), false,
                                  item->names_group ? item->group : 0);
            dt_buffer_deinit (&key);
        }
    }
}

// Ask before anything goes that is there.
static int s_permit (const s_command_t *command)
{
    const restore_t *self = &command->restore;
    const uint64_t replaced = self->replaced;
    if (self->set + self->removed + replaced == self->implied ||
        dtctl_args_has (&command->ctl->args, "yes")) {
        return 0;
    }
    dt_buffer_t question = {0};
    if (self->other_group) {
        dt_buffer_printf (&question, "in group %" PRIu32 ": ", self->other_group);
    }
    if (replaced > 0) {
        dt_buffer_printf (&question, "replace %" PRIu64 " topics, ", replaced);
    }
    dt_buffer_printf (&question,
                      "create %" PRIu64 " keys, change %" PRIu64 ", remove %" PRIu64 "?%c",
                      self->created, self->set, self->removed, 0);
    bool yes = dtctl_confirm ((const char *) question.data);
    dt_buffer_deinit (&question);
    if (!yes && replaced > 0) {
        dtctl_complain ("%s: nothing was done: it would replace %" PRIu64 " topics, change %" PRIu64
                        " keys and remove %" PRIu64
                        "; give --yes to proceed, or --dry-run to list them",
                        command->caller.base.action, replaced, self->set, self->removed);
    } else if (!yes) {
        dtctl_complain ("%s: nothing was done: it would change %" PRIu64 " keys and remove %" PRIu64
                        "; give --yes to proceed, or --dry-run to list those keys",
                        command->caller.base.action, self->set, self->removed);
    }
    return yes ? 0 : DTCTL_EXIT_USAGE;
}

static void s_report (dtctl_output_t *out, const restore_t *self)
{
    dtctl_output_simple (out,
                         "restored: %" PRIu64 " created, %" PRIu64 " changed, %" PRIu64
                         " removed, %" PRIu64 " as they were\n",
                         self->created, self->set, self->removed, self->same);
    dtctl_output_begin (out);
    dtctl_output_number (out, "created", self->created);
    dtctl_output_number (out, "changed", self->set);
    dtctl_output_number (out, "removed", self->removed);
    dtctl_output_number (out, "same", self->same);
    dtctl_output_number (out, "left_out", self->left_out);
    if (self->topics > 0) {
        const restore_old_messages_t old = restore_topics_old (self->items, self->count);
        dtctl_output_simple (out,
                             "restored: %" PRIu64 " topic%s with %" PRIu64 " message%s; %" PRIu64
                             " replaced, %" PRIu64 " message%s beyond the backup's end discarded\n",
                             self->topics, dtctl_plural (self->topics), self->messages,
                             dtctl_plural (self->messages), self->replaced, old.discarded,
                             dtctl_plural (old.discarded));
        dtctl_output_number (out, "topics", self->topics);
        dtctl_output_number (out, "messages", self->messages);
        dtctl_output_number (out, "replaced_topics", self->replaced);
        dtctl_output_number (out, "discarded_messages", old.discarded);
        dtctl_output_number (out, "replaced_messages", old.replaced);
    }
    dtctl_output_end (out);
}

// --- the command ---------------------------------------------------------------------------------

// A backup directory needs the catalog. A snapshot file needs only the id of the first group.
static int s_plan (s_command_t *self)
{
    restore_t *restore = &self->restore;
    const backup_group_t *first = backup_reader_manifest (restore->reader)->groups;
    const bool is_file = backup_reader_is_file (restore->reader);
    dtctl_source_t source;
    dtctl_source_init (&source, self->ctl, self->caller.base.action);
    int rc = is_file || restore->is_root_named ? 0 : dtctl_source_survey (&source);
    restore->catalog = &source.save.view.catalog;
    restore->root = is_file || restore->is_root_named ? dtctl_group_id (self->ctl)
                                                      : restore->catalog->first_group;
    if (is_file && restore->root == 0) {
        dtctl_complain ("%s: no member of the first group answers", self->caller.base.action);
        rc = DTCTL_EXIT_UNAVAILABLE;
    }
    rc = rc ? rc : restore_plan (restore);
    if (rc == 0 && restore->other_group) {
        const dt_bytes_t to = restore->to.bytes ? restore->to : dt_text (".");
        dtctl_complain ("note: the file is a backup of group %" PRIu32
                        ", but the restore replaces keys at %.*s, which are in group %" PRIu32,
                        first->id, (int) to.bytes, (const char *) to.data, restore->other_group);
    }
    restore->catalog = NULL;
    dtctl_source_deinit (&source);
    return rc;
}

static int s_try_out (s_command_t *self)
{
    for (size_t i = 0; i < self->restore.parts_count; i++) {
        s_show_keys (self, &self->restore.parts[i]);
    }
    s_show_topics (self, true);
    return restore_check_topics (&self->restore);
}

static int s_write_keys (s_command_t *self)
{
    restore_t *restore = &self->restore;
    dtctl_progress_init (&self->progress, "restored");
    const int rc = dtctl_backup_exit_of (restore_write_keys (restore));
    dtctl_progress_clear (&self->progress);
    if (rc != 0) {
        dtctl_complain (
            "%s: %" PRIu64 " of %" PRIu64
            " changes were made%s; the same command does the rest if you run it again%s",
            self->caller.base.action, restore->done,
            restore->created + restore->set + restore->removed,
            rc == DTCTL_EXIT_UNKNOWN ? ", perhaps more" : "",
            rc == DTCTL_EXIT_LIMIT || rc == DTCTL_EXIT_DENIED
                ? ", but only after you have fixed the cause"
                : "");
    }
    return rc;
}

static void s_tell_unfinished (const restore_t *self)
{
    dtctl_complain ("%s: %sthe topics are not all restored; remove the cause and run the same "
                    "command again",
                    self->caller->action, self->done ? "the keys were restored, but " : "");
    for (size_t i = 0; i < self->count; i++) {
        if (self->items[i].id) {
            dtctl_complain ("%s: a topic that dtctl topic list shows with `restore not finished`, "
                            "such as %.*s, cannot be used until then. To give one up, use dtctl "
                            "topic rm",
                            self->caller->action, (int) self->items[i].to.bytes,
                            (const char *) self->items[i].to.data);
            return;
        }
    }
}

// The topics are written by a second client, which has a session.
static int s_write_topics (s_command_t *self)
{
    dtctl_t *ctl = self->ctl;
    dt_client_t *usual = ctl->client;
    const uint32_t group = ctl->group;
    ctl->client = NULL;
    ctl->session_ttl_ms = SESSION_MS;
    ctl->group = self->restore.items->group;
    dtctl_progress_init (&self->progress, "restored");
    int rc = dtctl_connect (ctl);
    self->caller.base.client = ctl->client;
    rc = rc ? rc : restore_write_topics (&self->restore);
    dtctl_progress_clear (&self->progress);
    dt_client_close (&ctl->client);
    ctl->client = self->caller.base.client = usual;
    ctl->session_ttl_ms = 0;
    ctl->group = group;
    if (rc != 0) {
        s_tell_unfinished (&self->restore);
    }
    return rc;
}

static int s_carry_out (s_command_t *self)
{
    restore_t *restore = &self->restore;
    int rc = restore_check_topics (restore);
    if (rc == 0) {
        s_show_topics (self, false);
    }
    rc = rc ? rc : s_permit (self);
    rc = rc ? rc : restore_verify_topics (restore);
    rc = rc ? rc : s_write_keys (self);
    // The keys can take more of a quota than was planned, for example by their kept versions.
    rc = rc || restore->done == 0 ? rc : restore_check_topics (restore);
    rc = rc || restore->count == 0 ? rc : s_write_topics (self);
    if (rc == 0) {
        s_report (self->ctl->out, restore);
    }
    return rc;
}

static int s_run (s_command_t *self, const char *name)
{
    restore_t *restore = &self->restore;
    if (backup_reader_is_file (restore->reader) &&
        !backup_reader_manifest (restore->reader)->groups->is_tree) {
        dtctl_complain ("%s: %s: this is a backup of a group that is not a key-value store",
                        self->caller.base.action, name);
        return DTCTL_EXIT_CORRUPT;
    }
    const bool is_doubtful = s_is_doubtful (restore);
    int rc = s_plan (self);
    if (rc == 0) {
        rc = dtctl_args_has (&self->ctl->args, "dry-run") ? s_try_out (self) : s_carry_out (self);
    }
    return rc == 0 && (is_doubtful || restore->is_incomplete) ? DTCTL_EXIT_ERROR : rc;
}

// Make a backup of the moment that is asked for.
static int s_open_moment (dtctl_t *ctl, const char *name, const char *text, const dt_env_t *env,
                          backup_until_t *until)
{
    dt_moment_t moment = {0};
    if (text && !dt_moment_parse (text, (uint64_t) env->wall_ms (env), false, &moment)) {
        return dtctl_usage (ctl, "--until %.60s: %s", text, moment.text);
    }
    const backup_reader_options_t options = {
        .directory = name,
        .key_file = dtctl_args_value (&ctl->args, "decrypt-with"),
        .env = env,
        .is_interrupted = dtctl_interrupted,
    };
    const int rc = backup_until_open (until, &options, moment.time_ms);
    if (rc == 0) {
        dt_moment_write (until->time_ms, moment.text);
        dtctl_complain ("note: restoring the moment %s, from %s and its log", moment.text,
                        until->base);
    }
    return rc;
}

int dtctl_backup_restore (dtctl_t *ctl, const char *action, const char *name, bool is_file,
                          const char *path)
{
    const char *until = dtctl_args_value (&ctl->args, "until");
    const char *to = dtctl_args_value (&ctl->args, "to");
    const char *from = path ? path : ".";
    int rc = dtctl_connect (ctl);
    s_command_t self = {.caller = dtctl_caller (ctl), .ctl = ctl};
    self.caller.base.action = action;
    self.caller.progress = &self.progress;
    self.restore = (restore_t){
        .caller = &self.caller.base,
        .is_root_named = ctl->group != 0,
        .is_to_named = to != NULL,
        .wants_all = !path && !to && ctl->group == 0,
        .keeps_new = dtctl_args_has (&ctl->args, "keep-new"),
        .is_keys_only = dtctl_args_has (&ctl->args, "keys-only"),
        .check = s_check_limits,
        .progress = s_show_progress,
        .warn = s_warn_late,
    };
    dt_env_t env;
    dtctl_backup_env (&env, action);
    rc = rc ? rc : dtctl_take_scope (ctl, from, &self.restore.from);
    rc = rc ? rc : dtctl_take_scope (ctl, to ? to : from, &self.restore.to);
    rc = rc ? rc : dtctl_check_target (ctl, to ? to : from, self.restore.to);
    dtctl_catch_signals ();
    backup_until_t moment = {.spool.fd = -1};
    if (rc == 0 && !is_file && (until || backup_series_is (name))) {
        rc = s_open_moment (ctl, name, until, &env, &moment);
        name = backup_until_path (&moment);
    } else if (rc == 0 && !is_file) {
        backup_series_warn_of_log (name, &env);
    }
    rc = rc ? rc : dtctl_backup_open (ctl, name, is_file, &env, &self.restore.reader);
    rc = rc ? rc : backup_reader_require_key (self.restore.reader);
    rc = rc ? rc : s_run (&self, name);
    restore_deinit (&self.restore);
    backup_reader_close (&self.restore.reader);
    backup_until_close (&moment);
    return dtctl_backup_exit_of (rc);
}
