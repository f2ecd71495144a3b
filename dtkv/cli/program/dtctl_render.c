// dtctl render: fills templates from one view, replaces the files, and has their program reload.
//
// A round drafts every file before it replaces any, so that an error leaves all as they were. A
// marker beside the first file records that a reload is owed. Without it, a run after a failed
// reload or a crash would find nothing to change, and the program would keep its old settings.

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_memory.h"
#include "base/dt_quantity.h"
#include "base/dt_text.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/program/dtctl_draft.h"
#include "dtkv/cli/program/dtctl_feed.h"
#include "dtkv/cli/program/dtctl_notice.h"
#include "dtkv/cli/program/dtctl_preview.h"
#include "dtkv/cli/run/dtctl_child.h"
#include "dtkv/service/config/config_secrets.h"

#define S_UNCHANGED "; no file was changed"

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
    dtctl_template_t template; // The last valid one.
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
    bool has_mode;         // It was given.
    uint64_t command_ms;   // --command-timeout
    char marker[PATH_MAX]; // Empty if there is no reload command.
    dtctl_feed_t *feed;
    dtctl_notice_t notice;
    bool needs_secrets; // A file of the last round depends on a secret.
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
    config_template_aim (parsed, self->path);
    config_template_destroy (&self->template.parsed);
    self->template = (dtctl_template_t){.file = self->source, .parsed = parsed};
    dt_buffer_clear (&self->text);
    dt_buffer_append (&self->text, self->seen.data, self->seen.bytes);
    dtctl_notice_clear (&self->notice);
    return true;
}

// True: there is a new template. A changed one must be the same at two looks, because an editor
// may be in the middle of writing it.
static bool s_read_template (s_file_t *self)
{
    const char *consequence = self->template.parsed ? "; keeping the previous template" : "";
    dt_buffer_t text = {0};
    const char *why =
        dtctl_draft_read (open (self->source, O_RDONLY | O_CLOEXEC), S_TEMPLATE_BYTES_MAX, &text);
    bool is_new = !self->template.parsed || (dtctl_draft_equals (&text, &self->seen) &&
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

static bool s_fill (s_render_t *self, s_file_t *file, const config_value_t *document,
                    dt_buffer_t *content)
{
    config_error_t error;
    dt_buffer_clear (content);
    if (dtctl_template_fill (&file->template, document, content, &error) != 0) {
        dtctl_notice (&self->notice, "%s" S_UNCHANGED, error.text);
        return false;
    }
    return true;
}

// An expression can turn a secret into anything, so the template is filled again with other secrets.
static bool s_needs_secrets (s_file_t *file, const config_value_t *masked,
                             const dt_buffer_t *content)
{
    config_error_t error;
    dt_buffer_t other = {0};
    const bool needs =
        masked && (dtctl_template_fill (&file->template, masked, &other, &error) != 0 ||
                   !dtctl_draft_equals (&other, content));
    dt_buffer_deinit (&other);
    return needs;
}

// Returns NULL, or why the file must not be written.
static const char *s_draft (s_render_t *self, dtctl_draft_t *draft, const dt_buffer_t *content,
                            bool is_secret)
{
    const char *why = is_secret ? dtctl_feed_check_secrets (self->feed) : NULL;
    if (is_secret && dtctl_draft_is_public (draft) && !(self->has_mode && (self->mode & S_IROTH))) {
        why = "it would hold a secret, but all users can read it; run chmod o-r on it, or give "
              "--mode 644 to allow that";
    }
    why =
        why ? why
            : dtctl_draft_write (draft, content, is_secret && !self->has_mode ? 0600 : self->mode);
    return why ? why : dtctl_feed_check_draft (self->feed, draft);
}

static bool s_draft_all (s_render_t *self, bool *changed)
{
    const config_value_t *document = dtctl_feed_document (self->feed, &self->notice, S_UNCHANGED);
    dt_buffer_t content = {0};
    bool done = document != NULL;
    char mask[24]; // No secret equals it, so the output differs wherever it has one.
    (void) snprintf (mask, sizeof mask, "secret-%08" PRIx32, randombytes_random ());
    config_value_t *masked =
        done && config_secrets_count (document) > 0 ? config_secrets_mask (document, mask) : NULL;
    self->needs_secrets = false;
    for (size_t i = 0; done && i < self->count; i++) {
        s_file_t *file = &self->files[i];
        done = s_fill (self, file, document, &content) &&
               s_wrote (self, file->path, dtctl_draft_init (&file->draft, file->path));
        const bool is_secret = done && s_needs_secrets (file, masked, &content);
        done =
            done && s_wrote (self, file->path, s_draft (self, &file->draft, &content, is_secret));
        if (done) {
            dtctl_draft_label (&file->draft, &content, !masked);
        }
        self->needs_secrets |= is_secret;
        *changed |= *file->draft.temporary != 0;
    }
    config_value_destroy (&masked);
    dt_buffer_deinit (&content);
    return done;
}

static bool s_preview_file (s_render_t *self, s_file_t *file, dtctl_preview_t preview)
{
    dt_buffer_t before = {0}, after = {0}, diff = {0};
    const bool exists = access (file->path, F_OK) == 0;
    const char *why =
        exists ? dtctl_draft_read (open (file->path, O_RDONLY | O_CLOEXEC), INT32_MAX, &before)
               : NULL;
    if (why) {
        dtctl_complain ("cannot read %s: %s", file->path, why);
    }
    const bool done = !why && s_fill (self, file, preview.document, &after);
    if (done && exists && dtctl_draft_equals (&before, &after)) {
        dtctl_complain ("%s would not change", file->path);
    } else if (done) {
        preview.template = &file->template;
        preview.path = file->path;
        preview.before = exists ? &before : NULL;
        preview.after = &after;
        preview.reveals = dtctl_args_has (&self->ctl->args, "reveal");
        const dtctl_label_t label = dtctl_draft_target_label (&file->draft, &before);
        dtctl_secrecy_t *secrecy = &preview.secrecy;
        secrecy->is_past_lost &= exists && label != DTCTL_LABEL_PUBLIC;
        secrecy->has_removed |=
            label == DTCTL_LABEL_SECRET && config_secrets_count (preview.document) == 0;
        if (dtctl_preview (&preview, &diff) && (secrecy->is_past_lost || secrecy->has_removed)) {
            dtctl_complain ("%s may hold an earlier secret; --reveal shows the masked lines",
                            file->path);
        }
        *dt_buffer_reserve (&diff, 1) = 0;
        dtctl_output_begin (self->ctl->out);
        dtctl_output_text (self->ctl->out, "file", file->path);
        if (strlen ((char *) diff.data) == diff.bytes && dt_utf8_is_valid (diff.data, diff.bytes)) {
            dtctl_output_text (self->ctl->out, "diff", (char *) diff.data);
        } else {
            dtctl_output_bytes (self->ctl->out, "diff_bytes", diff.data, diff.bytes);
        }
        dtctl_output_end (self->ctl->out);
        dtctl_output_simple_lines (self->ctl->out, &diff);
    }
    dt_buffer_deinit (&before);
    dt_buffer_deinit (&after);
    dt_buffer_deinit (&diff);
    return done;
}

static bool s_preview_all (s_render_t *self)
{
    const dtctl_preview_t preview = {.document =
                                         dtctl_feed_document (self->feed, &self->notice, ""),
                                     .secrecy = dtctl_feed_secrecy (self->feed, true)};
    bool done = preview.document != NULL;
    for (size_t i = 0; done && i < self->count; i++) {
        done = s_preview_file (self, &self->files[i], preview);
    }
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
    bool changed = false;
    bool done = s_draft_all (self, &changed) &&
                (!changed || (s_check (self) && s_mark (self) && s_commit_all (self)));
    for (size_t i = 0; i < self->count; i++) {
        dtctl_draft_discard (&self->files[i].draft);
    }
    if (done) {
        self->is_partial = false;
        self->owes_reload |= *self->marker && access (self->marker, F_OK) == 0;
        self->is_reload_due |= changed;
        dtctl_notice_clear (&self->notice);
        dtctl_feed_used (self->feed, changed, self->needs_secrets);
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
    const char *check = dtctl_args_value (args, "check");
    self->mode = (mode_t) bits;
    self->has_mode = mode != NULL;
    if (check && !*check) {
        return dtctl_usage (self->ctl, "--check is empty; give a command, or leave the flag out");
    }
    if (mode && (!*mode || mode[strspn (mode, "01234567")] || bits > 0777)) {
        return dtctl_usage (self->ctl, "--mode %s: give an octal mode such as 600", mode);
    }
    if (limit && (dt_quantity_duration (limit, &self->command_ms) != 0 || self->command_ms == 0 ||
                  self->command_ms > UINT32_MAX)) {
        return dtctl_usage (self->ctl, "--command-timeout %s: give a duration such as 30s", limit);
    }
    if (dtctl_args_has (args, "dry-run") && dtctl_args_has (args, "watch")) {
        return dtctl_usage (self->ctl, "give only one of --dry-run and --watch");
    }
    if (dtctl_args_has (args, "reveal") && !dtctl_args_has (args, "dry-run")) {
        return dtctl_usage (self->ctl, "--reveal needs --dry-run");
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
    dtctl_feed_options_t options = {.flag = "from",
                                    .follows = dtctl_args_has (&self->ctl->args, "watch")};
    for (size_t i = 0; i < self->count; i++) {
        dt_buffer_printf (&options.job, "%s%c", self->files[i].draft.target, 0);
    }
    int rc = dtctl_feed_new (&self->feed, self->ctl, &options);
    dt_buffer_deinit (&options.job);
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
        } else if (!(dtctl_args_has (&self->args, "dry-run") ? s_preview_all (&run)
                                                             : s_round (&run))) {
            rc = dtctl_feed_exit (run.feed);
        }
        rc = s_is_stopped (&run) ? DTCTL_EXIT_SIGNAL : rc;
    }
    dtctl_feed_destroy (&run.feed);
    for (size_t i = 0; i < run.count; i++) {
        free (run.files[i].source);
        config_template_destroy (&run.files[i].template.parsed);
        dt_buffer_deinit (&run.files[i].text);
        dt_buffer_deinit (&run.files[i].seen);
    }
    free (run.files);
    return rc;
}

// clang-format off
static const dtctl_flag_t s_render_flags[] = {
    {"from", 0, "PATH", "the subtree that the templates read (default: all); repeat it for layers", true},
    {"watch", 'w', NULL, "keep running, and follow changes to the keys and templates", false},
    {"dry-run", 'n', NULL, "show how the files would change; write and run nothing", false},
    DTCTL_FLAG_REVEAL,
    {"check", 0, "COMMAND", "shell command that must accept the new files, given as $1, $2 ...", false},
    {"mode", 0, "OCTAL", "mode of files that do not exist yet, less the umask (default: 666; with a secret: 600)", false},
    {"command-timeout", 0, "DURATION", "kill a check or reload after this time (default: 1m)", false},
    DTCTL_FLAGS_FEED,
    {0},
};

const dtctl_command_t dtctl_command_render = {
    "render", DTCTL_SECTION_PROGRAMS, "TEMPLATE:FILE... [-- COMMAND...]", "write files from templates and keys",
    "Fills Mustache templates, such as `port = {{db.port}}`, from one consistent state. Each file is\n"
    "replaced atomically, only if it changes, and keeps its owner and mode. COMMAND then runs once, to\n"
    "reload your program. If a template or --check fails, no file is changed.\n"
    "A JSON file must come out as JSON. A secret goes into no file that all users can read, unless\n"
    "--mode allows that.\n"
    "\n"
    "A tag may hold a jq expression, such as `{{ hosts | join(\",\") }}` or `{{ password | tojson }}`, and\n"
    "a TEMPLATE named *.jq is a jq program. With several --from, later ones win.\n"
    "\n"
    "Without --watch, a failed template, check or COMMAND gives exit code 1. With --watch, it is\n"
    "reported and retried. If the cluster is unavailable at the start, render uses the cached state\n"
    "and says so.\n"
    "\n"
    "  dtctl render --from shop app.mustache:app.conf\n"
    "  dtctl render --from defaults --from shop app.jq:app.json --dry-run\n"
    "  dtctl render --from web site.mustache:site.conf --watch -- nginx -s reload\n",
    s_render_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_render};
// clang-format on
