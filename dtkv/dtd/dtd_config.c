#include "dtkv/dtd/dtd_config.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_text.h"
#include "base/dt_zpl.h"
#include "dtkv/dtd/dtd_environment.h"
#include "dtkv/node/node_members.h"

extern char **environ;

enum {
    FILE_BYTES_MAX = 64 * 1024,
    NAME_WIDTH = 17, // of a setting
};

// --- sources -------------------------------------------------------------------------------------

// Who knows what was meant reads on from there.
static void s_hint (node_complaint_t *why, const char *name, size_t bytes)
{
    const char *near = node_setting_near (name, bytes);
    size_t used = strlen (why->text);
    snprintf (why->text + used, sizeof why->text - used, near ? "; is %s meant?" : "%s",
              near ? near : "; dtd --help lists the settings");
}

static int s_read_lines (node_texts_t *texts, const char *path, char *text, size_t bytes,
                         node_complaint_t *why)
{
    dt_zpl_t lines;
    const char *reason = dt_zpl_begin (&lines, text, bytes);
    while (!reason && dt_zpl_next (&lines, &reason)) {
        int at = node_setting_find (lines.name, strlen (lines.name));
        if (at < 0) {
            (void) node_complain (why, "%s, line %u: unknown key '%.60s'", path, lines.line,
                                  lines.name);
            s_hint (why, lines.name, strlen (lines.name));
            return DT_ERR_USAGE;
        }
        int rc = node_setting_set (texts, at, lines.value, NODE_SOURCE_FILE, why);
        if (rc != 0) {
            return rc;
        }
    }
    return !reason      ? 0
           : lines.line ? node_complain (why, "%s, line %u: %s", path, lines.line, reason)
                        : node_complain (why, "configuration file %s: %s", path, reason);
}

static int s_read_text (node_texts_t *texts, const char *path, const char *bytes, size_t count,
                        node_complaint_t *why)
{
    dt_text_t decoder = {0};
    dt_buffer_t text = {0};
    int rc = dt_text_decode (&decoder, bytes, count, &text);
    rc = rc ? rc : dt_text_end (&decoder, &text);
    if (rc != 0) {
        rc = node_complain (
            why, "configuration file %s: it is no text that is known here; save it as UTF-8", path);
    } else {
        dt_buffer_reserve (&text, 1);
        rc = s_read_lines (texts, path, (char *) text.data, text.bytes, why);
    }
    dt_buffer_deinit (&text);
    return rc;
}

int dtd_config_read_file (node_texts_t *texts, const char *path, node_complaint_t *why)
{
    FILE *file = fopen (path, "rb");
    if (!file) {
        return node_complain (why, "cannot read configuration file %s: %s", path, strerror (errno));
    }
    char *text = dt_malloc (FILE_BYTES_MAX + 2);
    size_t bytes = fread (text, 1, FILE_BYTES_MAX + 1, file);
    int rc = 0;
    if (ferror (file)) { // a directory can be opened, not read
        rc = node_complain (why, "cannot read configuration file %s: %s", path, strerror (errno));
    } else if (bytes > FILE_BYTES_MAX) {
        rc = node_complain (why, "configuration file %s is over %d bytes", path, FILE_BYTES_MAX);
    } else {
        rc = s_read_text (texts, path, text, bytes, why);
    }
    fclose (file);
    free (text);
    return rc;
}

// A variable that is no setting may be another program's: it is told, and passed over. But without
// its list of members, whatever that is called, a node would begin a cluster alone.
static int s_pass_over (dtd_config_t *self, const char *name, size_t bytes, const char *value,
                        node_complaint_t *why)
{
    raft_config_t *members = dt_zalloc (1, sizeof *members);
    const char *at, *reason;
    bool names_members =
        node_members_parse (value, false, members, &at, &reason) == 0 && members->voters.count > 0;
    free (members);
    if (names_members) {
        return node_complain (why,
                              "DTD_%.*s names members, but is no setting; is DTD_MEMBERS meant?",
                              (int) bytes, name);
    }
    (void) node_complain (why, "the environment's DTD_%.*s is no setting", (int) bytes, name);
    s_hint (why, name, bytes);
    dt_buffer_append (&self->remarks, why->text, strlen (why->text) + 1);
    return 0;
}

static int s_read_environment (dtd_config_t *self, node_texts_t *texts, node_complaint_t *why)
{
    for (char **variable = environ; *variable; variable++) {
        const char *value = strchr (*variable, '=');
        if (strncmp (*variable, "DTD_", 4) != 0 || !value) {
            continue;
        }
        const char *name = *variable + 4;
        size_t bytes = (size_t) (value++ - name);
        int at = node_setting_find (name, bytes);
        int rc = 0;
        if (bytes == strlen ("config") && strncasecmp (name, "config", bytes) == 0) {
            self->config_file = value;
        } else if (at >= 0) {
            rc = node_setting_set (texts, at, value, NODE_SOURCE_ENVIRONMENT, why);
        } else if (!dtd_environment_is_foreign (*variable)) {
            rc = s_pass_over (self, name, bytes, value, why);
        }
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

static bool s_read_switch (dtd_config_t *self, const char *flag)
{
    const struct {
        const char *name;
        bool *target;
    } switches[] = {
        {"--check-config", &self->check_config},
        {"--print-config", &self->print_config},
        {"--help", &self->help},
        {"-h", &self->help},
        {"--version", &self->version},
        {"-v", &self->version},
        {"-V", &self->version},
        {"--salvage", &self->salvage},
    };
    for (size_t i = 0; i < sizeof switches / sizeof *switches; i++) {
        if (strcmp (flag, switches[i].name) == 0) {
            *switches[i].target = true;
            return true;
        }
    }
    return false;
}

// Flags that name a file and are no settings of the node.
static const char **s_find_file (dtd_config_t *self, const char *flag, size_t bytes)
{
    if (bytes == 6 && strncmp (flag, "config", 6) == 0) {
        return &self->config_file;
    }
    return bytes == 7 && strncmp (flag, "restore", 7) == 0 ? &self->restore : NULL;
}

static int s_read_flag (dtd_config_t *self, node_texts_t *texts, const char *flag, const char *next,
                        bool *took_next, node_complaint_t *why)
{
    const char *equals = strchr (flag, '=');
    size_t bytes = equals ? (size_t) (equals - flag) : strlen (flag);
    const char **file = s_find_file (self, flag, bytes);
    int at = node_setting_find (flag, bytes);
    if (at < 0 && !file) {
        (void) node_complain (why, "unknown flag '--%.60s'", flag);
        s_hint (why, flag, bytes);
        return DT_ERR_USAGE;
    }
    *took_next = !equals;
    const char *value = equals ? equals + 1 : next;
    if (!value || (!equals && strncmp (value, "--", 2) == 0)) {
        return node_complain (why, "--%s needs a value", flag);
    }
    if (file) {
        *file = value;
        return 0;
    }
    return node_setting_set (texts, at, value, NODE_SOURCE_FLAG, why);
}

static int s_read_flags (dtd_config_t *self, node_texts_t *texts, int argc, char **argv,
                         node_complaint_t *why)
{
    int rc = 0;
    for (int i = 1; rc == 0 && i < argc; i++) {
        if (s_read_switch (self, argv[i])) { // again
            continue;
        }
        // etcd and Consul take -data-dir, too.
        const char *flag = argv[i] + 1 + (argv[i][0] == '-' && argv[i][1] == '-');
        if (argv[i][0] != '-' || !isalpha ((unsigned char) *flag)) {
            return node_complain (why, "unexpected argument '%s'; see dtd --help", argv[i]);
        }
        bool took_next = false;
        rc = s_read_flag (self, texts, flag, argv[i + 1], &took_next, why);
        i += took_next;
    }
    return rc;
}

// Whoever looks for the data by the file, as dtd --restore does, would find another directory.
static void s_compare_data_dirs (dtd_config_t *self, const node_texts_t *file)
{
    int at = node_setting_find ("data-dir", strlen ("data-dir"));
    const char *here = self->texts.values[at];
    const char *there = file->values[at];
    node_complaint_t remark;
    if (here && there && strcmp (here, there) != 0) {
        (void) node_complain (&remark, "data-dir is %.200s, though %.60s says %.200s", here,
                              self->config_file, there);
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

int dtd_config_read (dtd_config_t *self, int argc, char **argv, node_complaint_t *why)
{
    *self = (dtd_config_t){0};
    node_texts_t *texts = &self->texts;
    for (int i = 1; i < argc; i++) {
        (void) s_read_switch (self, argv[i]);
    }
    if (self->help || self->version) { // whatever the settings are
        return 0;
    }
    int rc = s_read_environment (self, texts, why);
    if (rc == 0) {
        rc = s_read_flags (self, texts, argc, argv, why);
    }
    if (rc == 0 && self->salvage && !self->restore) {
        rc = node_complain (why, "--salvage goes with --restore DIR, the damaged data directory");
    }
    if (rc == 0 && self->config_file && *self->config_file) {
        rc = s_read_file_below (self, why);
    }
    if (rc == 0) {
        rc = node_config_load (&self->node, texts, why);
    }
    return rc;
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

void dtd_config_help (void)
{
    printf (
        "usage: dtd [--config FILE] [--SETTING VALUE]...\n"
        "       dtd --restore BACKUP [--salvage] [--config FILE] [--SETTING VALUE]...\n"
        "       dtd --check-config | --print-config | --help | --version\n\n"
        "Runs one node: keeps a tree of keys and values durably under data-dir and serves it to\n"
        "clients on ZeroMQ (docs/PROTOCOL.md). Stop it with SIGTERM: what it accepted is "
        "answered.\n\n"
        "A flag beats the environment (DTD_DATA_DIR for data-dir), that the file (ZPL: lines like\n"
        "`data-dir = ./data`, what --print-config prints), that the "
        "default.\n\n"
        "--restore makes data-dir, which must be empty, out of a group's snapshot, and ends: for a "
        "new\n"
        "cluster, with a cluster-id of its own. BACKUP may also be -, standard input, or the data\n"
        "directory of a node that does not run; with --salvage a damaged one: what stands before "
        "the\n"
        "damage is brought back. Every group of a directory is restored, unless the flag --groups\n"
        "names only some.\n"
        "docs/OPERATIONS.md says how.\n\nsettings:\n");
    for (int i = 0; i < node_settings_count; i++) {
        printf ("  --%-*s %s (%s%s)\n", NAME_WIDTH, node_setting_name (i), node_setting_help (i),
                *node_setting_preset (i) ? "default " : "default: empty", node_setting_preset (i));
    }
    printf ("\nexamples:\n"
            "  dtd --data-dir ./data\n"
            "  dtd --config /etc/dongting/dtd.zpl --log-level debug\n"
            "  dtd --node-id 1 --cluster-id 7 --data-dir ./1 --replicate tcp://127.0.0.1:9331 \\\n"
            "      --members \"1=tcp://127.0.0.1:9331,tcp://127.0.0.1:9332 "
            "2=tcp://127.0.0.1:9341,tcp://127.0.0.1:9342 ...\"\n"
            "  DTD_SERVICE=tcp://127.0.0.1:7000 dtd --data-dir ./a --groups 1,2\n"
            "\nexit codes: 0 stopped in order, 1 failed, 2 usage or configuration, 9 data corrupt, "
            "10 in use\n");
}

void dtd_config_deinit (dtd_config_t *self)
{
    node_texts_deinit (&self->texts);
    node_config_deinit (&self->node);
    dt_buffer_deinit (&self->remarks);
}
