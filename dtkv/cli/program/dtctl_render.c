// dtctl render: fills templates from one view, replaces the files, and has their program reload.
//
// A round drafts every file before it replaces any, so that an error leaves all as they were. A
// marker beside the first file records that a reload is owed. Without it, a run after a failed
// reload or a crash would find nothing to change, and the program would keep its old settings.

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_memory.h"
#include "base/dt_quantity.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/program/dtctl_document.h"
#include "dtkv/cli/program/dtctl_draft.h"
#include "dtkv/cli/program/dtctl_feed.h"
#include "dtkv/cli/program/dtctl_notice.h"
#include "dtkv/cli/run/dtctl_child.h"
#include "dtkv/config/config_template.h"

enum {
    S_FILES_MAX = 1000,
    S_TEMPLATE_BYTES_MAX = 16 << 20,
    S_LOOK_MS = 250,
    S_RETRY_MS_MIN = 500,
    S_RETRY_MS_MAX = 30000,
    S_COMMAND_MS = 60000,
};

typedef struct {
    char *source;              // The template's path. Owned.
    const char *path;          // The file's path, inside `source`.
    bool is_renewable;         // The template is a regular file, and not a pipe.
    config_template_t *parsed; // The last valid one.
    dt_buffer_t text;          // What it was parsed from.
    dt_buffer_t seen;          // What the template's file held at the last look.
    dtctl_notice_t notice;     // About the template's file.
    dtctl_draft_t draft;
} s_file_t;

typedef struct {
    dtctl_t *ctl;
    s_file_t *files;
    size_t count;          // Of the files. The arguments after them are the reload command.
    mode_t mode;           // --mode
    uint64_t command_ms;   // --command-timeout
    char marker[PATH_MAX]; // Empty if there is no reload command.
    dtctl_feed_t *feed;
    dtctl_document_t document;
    dtctl_notice_t notice;
    bool owes_reload;   // Files have changed since the last reload that succeeded.
    bool is_reload_due; // A failed reload waits for its retry, or for files to change again.
    bool is_partial;    // Only some files of the last round could be replaced.
    bool is_stopped;    // A signal came while a command ran.
} s_render_t;

// `why` is NULL after a success. Returns whether it is.
static bool s_wrote (s_render_t *self, const char *path, const char *why)
{
    if (why) {
        dtctl_notice (&self->notice, "cannot write %s: %s", path, why);
    }
    return !why;
}

static bool s_parse (s_file_t *self, const char *consequence)
{
    config_template_t *parsed;
    config_error_t error;
    if (config_template_new (self->source, self->seen.data, self->seen.bytes, &parsed, &error) !=
        0) {
        dtctl_notice (&self->notice, "%s%s", error.text, consequence);
        return false;
    }
    config_template_destroy (&self->parsed);
    self->parsed = parsed;
    dt_buffer_clear (&self->text);
    dt_buffer_append (&self->text, self->seen.data, self->seen.bytes);
    dtctl_notice_clear (&self->notice);
    return true;
}

// True: there is a new template. A changed one must be the same at two looks, because an editor
// may be in the middle of writing it.
static bool s_read_template (s_file_t *self)
{
    const char *consequence = self->parsed ? "; keeping the previous template" : "";
    dt_buffer_t text = {0};
    const char *why =
        dtctl_draft_read (open (self->source, O_RDONLY | O_CLOEXEC), S_TEMPLATE_BYTES_MAX, &text);
    bool is_new = !self->parsed || (dtctl_draft_equals (&text, &self->seen) &&
                                    !dtctl_draft_equals (&text, &self->text));
    if (why) {
        dtctl_notice (&self->notice, "cannot read the template %s: %s%s", self->source, why,
                      consequence);
        dt_buffer_deinit (&text);
        return false;
    }
    dt_buffer_deinit (&self->seen);
    self->seen = text;
    return is_new && s_parse (self, consequence);
}

static bool s_is_stopped (const s_render_t *self)
{
    return self->is_stopped || dtctl_interrupted ();
}

static bool s_run (s_render_t *self, const dtctl_args_t *args, size_t first, const char *role,
                   const char *consequence)
{
    dtctl_child_t child;
    dtctl_supervisor_end_t end;
    const dtctl_child_options_t options = {.args = args, .first = first, .input = -1};
    if (s_is_stopped (self) || dtctl_child_start (&child, &options) != 0) {
        return false;
    }
    for (uint64_t until_ms = dtctl_now_ms () + self->command_ms;
         !dtctl_child_ended (&child, &end);) {
        if (dtctl_now_ms () >= until_ms) {
            dtctl_complain ("the %s command has exceeded --command-timeout: killing it", role);
            dtctl_supervisor_tell (&child.supervisor, DTCTL_SUPERVISOR_KILL);
            until_ms = UINT64_MAX;
        }
        poll (&(struct pollfd){child.supervisor.fd, POLLIN, 0}, 1, S_LOOK_MS);
    }
    self->is_stopped = child.ended_by != 0;
    int code = dtctl_child_exit (&end);
    if (code) {
        dtctl_complain ("the %s command failed with exit code %d; %s", role, code, consequence);
    }
    return code == 0;
}

static bool s_check (s_render_t *self)
{
    const char *command = dtctl_args_value (&self->ctl->args, "check");
    dtctl_args_t args = {.arguments = {"/bin/sh", "-c", command, "check"}, .arguments_count = 4};
    for (size_t i = 0; i < self->count; i++) {
        const dtctl_draft_t *draft = &self->files[i].draft;
        args.arguments[args.arguments_count++] =
            *draft->temporary ? draft->temporary : draft->target;
    }
    return !command || s_run (self, &args, 0, "check", "no file was changed");
}

static bool s_draft_all (s_render_t *self, const dt_view_t *view, bool *changed)
{
    config_error_t error;
    dt_buffer_t content = {0};
    int rc = dtctl_document_update (&self->document, view, &error);
    bool done = rc == 0;
    for (size_t i = 0; done && i < self->count; i++) {
        s_file_t *file = &self->files[i];
        dt_buffer_clear (&content);
        rc = config_template_render (file->parsed, self->document.root, &content, &error);
        done = rc == 0 && s_wrote (self, file->path, dtctl_draft_init (&file->draft, file->path)) &&
               s_wrote (self, file->path, dtctl_draft_write (&file->draft, &content, self->mode)) &&
               s_wrote (self, file->path, dtctl_feed_check_draft (self->feed, &file->draft));
        *changed |= *file->draft.temporary != 0;
    }
    if (rc) {
        dtctl_notice (&self->notice, "%s; no file was changed", error.text);
    }
    dt_buffer_deinit (&content);
    return done;
}

static bool s_mark (s_render_t *self)
{
    if (!*self->marker) {
        return true;
    }
    int fd = open (self->marker, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0) {
        close (fd);
    } else if (errno != EEXIST) {
        return s_wrote (self, self->marker, strerror (errno));
    }
    self->owes_reload = true;
    return true;
}

static bool s_commit_all (s_render_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        s_file_t *file = &self->files[i];
        if (!*file->draft.temporary) {
            continue;
        }
        if (!s_wrote (self, file->path, dtctl_draft_commit (&file->draft))) {
            self->is_partial = true;
            return false;
        }
        dtctl_complain ("wrote %s", file->path);
    }
    return true;
}

static bool s_update_files (s_render_t *self)
{
    const dt_view_t *view = dtctl_feed_view (self->feed);
    bool changed = false;
    bool done = view && s_draft_all (self, view, &changed) &&
                (!changed || (s_check (self) && s_mark (self) && s_commit_all (self)));
    for (size_t i = 0; i < self->count; i++) {
        dtctl_draft_discard (&self->files[i].draft);
    }
    if (done) {
        self->is_partial = false;
        self->owes_reload |= *self->marker && access (self->marker, F_OK) == 0;
        self->is_reload_due |= changed;
        dtctl_notice_clear (&self->notice);
        dtctl_feed_used (self->feed, changed);
    }
    return done;
}

// False: something is left to do.
static bool s_round (s_render_t *self)
{
    bool done = s_update_files (self);
    if (self->owes_reload && self->is_reload_due && !self->is_partial &&
        s_run (self, &self->ctl->args, self->count, "reload",
               dtctl_args_has (&self->ctl->args, "watch")
                   ? "it will be run again"
                   : "the next dtctl render runs it again")) {
        unlink (self->marker);
        self->owes_reload = false;
    }
    self->is_reload_due = false;
    return done && !self->owes_reload;
}

// True: a template has changed, or a file that was up to date has been removed.
static bool s_look_at_disk (s_render_t *self, bool is_up_to_date)
{
    bool changed = false;
    for (size_t i = 0; i < self->count; i++) {
        s_file_t *file = &self->files[i];
        changed |= file->is_renewable && s_read_template (file);
        changed |= is_up_to_date && access (file->path, F_OK) != 0;
    }
    return changed;
}

static void s_follow (s_render_t *self)
{
    uint64_t retry_ms = 0, look_ms = 0, pause_ms = S_RETRY_MS_MIN;
    for (bool changed = true; !s_is_stopped (self); changed = dtctl_feed_wait (self->feed, -1)) {
        if (dtctl_now_ms () >= look_ms) {
            changed |= s_look_at_disk (self, retry_ms == UINT64_MAX);
            look_ms = dtctl_now_ms () + S_LOOK_MS;
        }
        bool is_retry = self->is_reload_due = dtctl_now_ms () >= retry_ms;
        if (!changed && !is_retry) {
            continue;
        }
        if (s_round (self)) {
            retry_ms = UINT64_MAX;
            pause_ms = S_RETRY_MS_MIN;
        } else if (is_retry || retry_ms == UINT64_MAX) {
            retry_ms = dtctl_now_ms () + pause_ms;
            pause_ms = 2 * pause_ms < S_RETRY_MS_MAX ? 2 * pause_ms : S_RETRY_MS_MAX;
        }
    }
}

static int s_take_file (s_render_t *self, s_file_t *file, const char *argument)
{
    struct stat status;
    file->source = dt_strdup (argument);
    char *colon = strchr (file->source, ':');
    if (!colon || colon == file->source || !colon[1]) {
        return dtctl_usage (
            self->ctl, "%s: give TEMPLATE:FILE, and put -- before the reload command", argument);
    }
    *colon = 0;
    file->path = colon + 1;
    file->is_renewable = stat (file->source, &status) == 0 && S_ISREG (status.st_mode);
    return s_read_template (file) &&
                   s_wrote (self, file->path, dtctl_draft_init (&file->draft, file->path))
               ? 0
               : DTCTL_EXIT_USAGE;
}

static int s_refuse_overlaps (const s_render_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        char source[PATH_MAX];
        bool has_source = realpath (self->files[i].source, source) != NULL;
        for (size_t j = 0; j < self->count; j++) {
            const s_file_t *other = &self->files[j];
            if (j > i && strcmp (self->files[i].draft.target, other->draft.target) == 0) {
                return dtctl_usage (self->ctl, "%s would be written twice", other->path);
            }
            if (has_source && strcmp (source, other->draft.target) == 0) {
                return dtctl_usage (self->ctl, "%s is a template, and would be overwritten",
                                    other->path);
            }
        }
    }
    return 0;
}

static int s_take_options (s_render_t *self)
{
    const dtctl_args_t *args = &self->ctl->args;
    const char *mode = dtctl_args_value (args, "mode");
    const char *limit = dtctl_args_value (args, "command-timeout");
    unsigned long bits = mode ? strtoul (mode, NULL, 8) : 0666;
    self->mode = (mode_t) bits;
    if (mode && (!*mode || mode[strspn (mode, "01234567")] || bits > 0777)) {
        return dtctl_usage (self->ctl, "--mode %s: give an octal mode such as 600", mode);
    }
    if (limit && (dt_quantity_duration (limit, &self->command_ms) != 0 || self->command_ms == 0 ||
                  self->command_ms > UINT32_MAX)) {
        return dtctl_usage (self->ctl, "--command-timeout %s: give a duration such as 30s", limit);
    }
    int rc = self->count > S_FILES_MAX
                 ? dtctl_usage (self->ctl, "render takes at most %d files", S_FILES_MAX)
                 : 0;
    for (size_t i = 0; rc == 0 && i < self->count; i++) {
        rc = s_take_file (self, &self->files[i], args->arguments[i]);
    }
    if (rc == 0 && self->count < args->arguments_count &&
        !s_wrote (self, self->files->path,
                  dtctl_draft_sibling (&self->files->draft, "dtctl-reload", self->marker))) {
        return DTCTL_EXIT_USAGE;
    }
    return rc ? rc : s_refuse_overlaps (self);
}

static int s_open_feed (s_render_t *self)
{
    const char *path = dtctl_args_value (&self->ctl->args, "from");
    dt_buffer_t job = {0};
    for (size_t i = 0; i < self->count; i++) {
        dt_buffer_printf (&job, "%s%c", self->files[i].draft.target, 0);
    }
    int rc = dtctl_feed_new (&self->feed, self->ctl, path ? path : ".", &job);
    dt_buffer_deinit (&job);
    return rc;
}

static int dtctl_render (dtctl_t *self)
{
    s_render_t run = {.ctl = self, .command_ms = S_COMMAND_MS, .is_reload_due = true};
    run.count = self->args.before_dashes ? self->args.before_dashes : self->args.arguments_count;
    run.files = dt_zalloc (run.count, sizeof *run.files);
    int rc = s_take_options (&run);
    rc = rc ? rc : s_open_feed (&run);
    if (rc == 0) {
        dtctl_catch_signals ();
        if (dtctl_args_has (&self->args, "watch")) {
            s_follow (&run);
        } else if (!s_round (&run)) {
            rc = dtctl_feed_exit (run.feed);
        }
        rc = s_is_stopped (&run) ? DTCTL_EXIT_SIGNAL : rc;
    }
    dtctl_feed_destroy (&run.feed);
    dtctl_document_deinit (&run.document);
    for (size_t i = 0; i < run.count; i++) {
        free (run.files[i].source);
        config_template_destroy (&run.files[i].parsed);
        dt_buffer_deinit (&run.files[i].text);
        dt_buffer_deinit (&run.files[i].seen);
    }
    free (run.files);
    return rc;
}

// clang-format off
static const dtctl_flag_t s_render_flags[] = {
    {"from", 0, "PATH", "the subtree that the templates read (default: the whole tree)", false},
    {"watch", 'w', NULL, "keep running, and follow changes to the keys and templates", false},
    {"check", 0, "COMMAND", "shell command that must accept the new files, given as $1, $2 ...", false},
    {"mode", 0, "OCTAL", "mode of files that do not exist yet, less the umask (default: 666)", false},
    {"command-timeout", 0, "DURATION", "kill a check or reload after this time (default: 1m)", false},
    DTCTL_FLAG_CACHE,
    {0},
};

const dtctl_command_t dtctl_command_render = {
    "render", DTCTL_SECTION_PROGRAMS, "TEMPLATE:FILE... [-- COMMAND...]", "write files from templates and keys",
    "Fills Mustache templates, such as `port = {{db.port}}`, from one consistent state. Each file is\n"
    "replaced atomically, only if it changes, and keeps its owner and mode. COMMAND then runs once, to\n"
    "reload your program. If a template or --check fails, no file is changed.\n"
    "\n"
    "Without --watch, a failed template, check or COMMAND gives exit code 1. With --watch, it is\n"
    "reported and retried. If the cluster is unavailable at the start, render uses the cached state\n"
    "and says so.\n"
    "\n"
    "  dtctl render --from shop app.mustache:app.conf\n"
    "  dtctl render --from web site.mustache:site.conf --watch -- nginx -s reload\n",
    s_render_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_render};
// clang-format on
