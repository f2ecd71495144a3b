#include "dtkv/server/dtd/dtd_config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "base/dt_moment_posix.h"
#include "base/dt_memory.h"
#include "base/dt_settings_posix.h"
#include "dtkv/server/dtd/dtd_environment.h"
#include "raft/engine/node_members.h"

enum { NAME_WIDTH = 17 }; // of a setting

// --- sources -------------------------------------------------------------------------------------

typedef struct {
    dt_settings_t settings;
    node_texts_t *texts;
    node_complaint_t *why;
    dtd_config_t *config; // NULL while only a file is read
} s_reader_t;

static int s_find (const char *name, size_t bytes, dt_source_t source)
{
    (void) source;
    return node_setting_find (name, bytes);
}

static int s_set (void *context, int at, const char *value, dt_source_t source)
{
    s_reader_t *reader = context;
    node_source_t from = source == DT_SOURCE_FILE   ? NODE_SOURCE_FILE
                         : source == DT_SOURCE_FLAG ? NODE_SOURCE_FLAG
                                                    : NODE_SOURCE_ENVIRONMENT;
    return node_setting_set (reader->texts, at, value, from, reader->why);
}

// An unknown variable may be another program's, so it only causes a warning. A misspelled setting
// or a list of members under a wrong name is an error, because the node would run without it.
static int s_other_variable (void *context, const char *variable)
{
    s_reader_t *reader = context;
    node_complaint_t *why = reader->why;
    const char *name = variable + strlen ("DTD_");
    int bytes = (int) strcspn (name, "=");
    const char *value = name + bytes + 1;
    if (strncasecmp (name, "config=", strlen ("config=")) == 0) {
        reader->config->config_file = value;
        return 0;
    }
    if (dtd_environment_is_foreign (variable)) {
        return 0;
    }
    raft_config_t *members = dt_zalloc (1, sizeof *members);
    const char *at, *reason;
    bool names_members =
        node_members_parse (value, false, members, &at, &reason) == 0 && members->voters.count > 0;
    free (members);
    if (names_members) {
        return node_complain (why, "DTD_%.*s is not a setting; did you mean DTD_MEMBERS?", bytes,
                              name);
    }
    if (node_setting_near (name, (size_t) bytes)) {
        (void) node_complain (why, "DTD_%.*s is not a setting; correct or unset it", bytes, name);
        return dt_settings_suggest (&reader->settings, name, (size_t) bytes);
    }
    (void) node_complain (why, "ignoring the variable DTD_%.*s, which is not a setting", bytes,
                          name);
    (void) dt_settings_suggest (&reader->settings, name, (size_t) bytes);
    dt_buffer_append (&reader->config->remarks, why->text, strlen (why->text) + 1);
    return 0;
}

static const dt_settings_t *s_reader_init (s_reader_t *self, node_texts_t *texts,
                                           node_complaint_t *why)
{
    self->settings = (dt_settings_t){"dtd", s_find,    node_setting_near, s_set, s_other_variable,
                                     self,  why->text, sizeof why->text};
    self->texts = texts;
    self->why = why;
    return &self->settings;
}

int dtd_config_read_file (node_texts_t *texts, const char *path, node_complaint_t *why)
{
    s_reader_t reader = {0};
    return dt_settings_read_file (s_reader_init (&reader, texts, why), path);
}

// Whoever looks for the data by the file, as dtd --restore does, would find another directory.
static void s_compare_data_dirs (dtd_config_t *self, const node_texts_t *file)
{
    int at = node_setting_find ("data-dir", strlen ("data-dir"));
    const char *here = self->texts.values[at];
    const char *there = file->values[at];
    node_complaint_t remark;
    if (here && there && strcmp (here, there) != 0) {
        (void) node_complain (
            &remark, "using %.200s as data-dir, although the file %.60s sets data-dir to %.200s",
            here, self->config_file, there);
        dt_buffer_append (&self->remarks, remark.text, strlen (remark.text) + 1);
    }
}

// Read one source over another: what a stronger source has set stays.
static int s_read_file_below (dtd_config_t *self, node_complaint_t *why)
{
    node_texts_t *texts = &self->texts;
    node_texts_t file = {0};
    int rc = dtd_config_read_file (&file, self->config_file, why);
    s_compare_data_dirs (self, &file);
    for (int i = 0; i < node_settings_count; i++) {
        if (rc == 0 && file.values[i] && !texts->values[i]) {
            texts->values[i] = file.values[i];
            texts->sources[i] = NODE_SOURCE_FILE;
        } else {
            free (file.values[i]);
        }
    }
    return rc;
}

static int s_read_until (dtd_config_t *self, const char *text, node_complaint_t *why)
{
    if (!self->restore) {
        return node_complain (why, "--until requires --restore DIR, where DIR is a backup-dir");
    }
    dt_env_t env;
    dt_moment_t moment;
    dt_env_posix_init (&env, -1, DT_LOG_ERROR);
    if (!dt_moment_parse (text, (uint64_t) env.wall_ms (&env), false, &moment)) {
        return node_complain (why, "--until %.60s: %s", text, moment.text);
    }
    self->node.restore_until_ms = moment.time_ms;
    return 0;
}

int dtd_config_read (dtd_config_t *self, int argc, char **argv, node_complaint_t *why)
{
    *self = (dtd_config_t){0};
    node_texts_t *texts = &self->texts;
    const char *until = NULL;
    const dt_settings_flag_t flags[] = {
        {"--check-config", .on = &self->check_config},
        {"--print-config", .on = &self->print_config},
        {"--create", .on = &self->create},
        {"--help", .on = &self->help},
        {"-h", .on = &self->help},
        {"--version", .on = &self->version},
        {"-v", .on = &self->version},
        {"-V", .on = &self->version},
        {"--salvage", .on = &self->salvage},
        {"config", .value = &self->config_file},
        {"restore", .value = &self->restore},
        {"decrypt-with", .value = &self->decrypt_with},
        {"until", .value = &until},
        {0},
    };
    dt_settings_read_switches (flags, argc, argv);
    if (self->help || self->version) { // whatever the settings are
        return 0;
    }
    s_reader_t reader = {.config = self};
    int rc = dt_settings_read_environment (s_reader_init (&reader, texts, why), "DTD_");
    if (rc == 0) {
        rc = dt_settings_read_flags (&reader.settings, flags, argc, argv);
    }
    if (rc == 0 && self->salvage && !self->restore) {
        rc = node_complain (
            why, "--salvage requires --restore DIR, where DIR is the damaged data directory");
    }
    if (rc == 0 && self->create && (self->restore || self->check_config || self->print_config)) {
        rc = node_complain (
            why, "--create cannot be combined with --restore, --check-config or --print-config");
    }
    if (rc == 0 && self->decrypt_with && !self->restore) {
        rc = node_complain (why, "--decrypt-with requires --restore DIR, where DIR is a backup");
    }
    if (rc == 0 && self->config_file && *self->config_file) {
        rc = s_read_file_below (self, why);
    }
    if (rc == 0) {
        rc = node_config_load (&self->node, texts, why);
    }
    return rc || !until ? rc : s_read_until (self, until, why);
}

int dtd_config_load (dtd_config_t *self, int argc, char **argv)
{
    node_complaint_t why;
    int rc = dtd_config_read (self, argc, argv, &why);
    if (rc != 0) {
        fprintf (stderr, "dtd: %s\n", why.text);
    }
    return rc;
}

void dtd_config_remark (const dtd_config_t *self, const dt_env_t *env)
{
    const char *end = (const char *) self->remarks.data + self->remarks.bytes;
    for (const char *line = end - self->remarks.bytes; line < end; line += strlen (line) + 1) {
        dt_log_warn (env, "dtd", "%s", line);
    }
}

const char *dtd_config_source (node_source_t source)
{
    static const char *const names[] = {"default", "file", "environment", "flag", "kept", "set"};
    return names[source];
}

void dtd_config_write (const dtd_config_t *self, dt_buffer_t *text)
{
    for (int i = 0; i < node_settings_count; i++) {
        const char *value = self->texts.values[i];
        const char *quote = strchr (value, '"') ? "'" : "\"";
        int room = 30 - (int) strlen (value);
        dt_buffer_printf (text, "%-*s = %s%s%s%*s # %s\n", NAME_WIDTH, node_setting_name (i), quote,
                          value, quote, room > 0 ? room : 0, "",
                          dtd_config_source (self->texts.sources[i]));
    }
}

void dtd_config_print (const dtd_config_t *self)
{
    dt_buffer_t text = {0};
    dtd_config_write (self, &text);
    printf ("%.*s", (int) text.bytes, (const char *) text.data);
    dt_buffer_deinit (&text);
}

void dtd_config_deinit (dtd_config_t *self)
{
    node_texts_deinit (&self->texts);
    node_config_deinit (&self->node);
    dt_buffer_deinit (&self->remarks);
}
