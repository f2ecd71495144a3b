#include "dtkv/etcd/dtetcd_options.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_env.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_text.h"
#include "base/dt_word.h"
#include "base/dt_zpl.h"

enum { FILE_BYTES_MAX = 64 * 1024, NAME_BYTES = 32, NAME_WIDTH = 10 };

typedef struct {
    const char *name; // as in the struct: cert_key is --cert-key
    const char *preset, *help;
    size_t at; // in dtetcd_options_t
} s_setting_t;

static const s_setting_t s_settings[] = {
#define S_ROW(name, preset, help) {#name, preset, help, offsetof (dtetcd_options_t, name)},
    DTETCD_SETTINGS (S_ROW)
#undef S_ROW
};

enum { SETTINGS = sizeof s_settings / sizeof *s_settings };

__attribute__ ((format (printf, 1, 2))) static int s_complain (const char *format, ...)
{
    va_list arguments;
    va_start (arguments, format);
    fputs ("dtetcd: ", stderr);
    vfprintf (stderr, format, arguments);
    fputc ('\n', stderr);
    va_end (arguments);
    return DT_ERR_USAGE;
}

static char **s_value (dtetcd_options_t *self, const s_setting_t *setting)
{
    return (char **) ((char *) self + setting->at);
}

// The name as flags and files have it, or the environment.
static void s_spell (const s_setting_t *setting, bool environment, char name[NAME_BYTES])
{
    snprintf (name, NAME_BYTES, "%s%s", environment ? "DTETCD_" : "", setting->name);
    for (char *at = name; *at; at++) {
        *at = environment ? (char) toupper ((unsigned char) *at) : *at == '_' ? '-' : *at;
    }
}

static const s_setting_t *s_find (const char *name, size_t bytes)
{
    for (size_t i = 0; i < SETTINGS; i++) {
        char known[NAME_BYTES];
        s_spell (&s_settings[i], false, known);
        if (strlen (known) == bytes && memcmp (known, name, bytes) == 0) {
            return &s_settings[i];
        }
    }
    return NULL;
}

// What was meant, for who mistyped it.
static const char *s_near (const char *name, size_t bytes, char hint[64])
{
    char names[SETTINGS][NAME_BYTES];
    const char *candidates[SETTINGS + 1] = {0};
    for (size_t i = 0; i < SETTINGS; i++) {
        s_spell (&s_settings[i], false, names[i]);
        candidates[i] = names[i];
    }
    char word[NAME_BYTES];
    snprintf (word, sizeof word, "%.*s", (int) (bytes < sizeof word ? bytes : sizeof word), name);
    const char *near = dt_word_nearest (word, candidates);
    snprintf (hint, 64, near ? "is %s meant?" : "dtetcd --help lists the settings", near);
    return hint;
}

// Set what no stronger source has set.
static void s_set (dtetcd_options_t *self, const s_setting_t *setting, const char *text)
{
    char **value = s_value (self, setting);
    if (!*value) {
        *value = dt_strdup (text);
    }
}

// --- sources -------------------------------------------------------------------------------------

static int s_read_flags (dtetcd_options_t *self, int argc, char **argv, const char **file)
{
    for (int i = 1; i < argc; i++) {
        const char *flag = argv[i] + strspn (argv[i], "-"); // etcd takes -name, too
        if (flag == argv[i] || flag > argv[i] + 2 || !*flag) {
            return s_complain ("unexpected argument '%s'; see dtetcd --help", argv[i]);
        }
        const char *equals = strchr (flag, '=');
        size_t bytes = equals ? (size_t) (equals - flag) : strlen (flag);
        const s_setting_t *setting = s_find (flag, bytes);
        bool names_file = bytes == 6 && memcmp (flag, "config", 6) == 0;
        char hint[64];
        if (!setting && !names_file) {
            return s_complain ("unknown flag '%s'; %s", argv[i], s_near (flag, bytes, hint));
        }
        const char *value = equals ? equals + 1 : argv[++i];
        if (!value || (!equals && strncmp (value, "--", 2) == 0)) {
            return s_complain ("--%.*s needs a value", (int) bytes, flag);
        }
        if (names_file) {
            *file = value;
            continue;
        }
        free (*s_value (self, setting)); // the last one counts
        *s_value (self, setting) = dt_strdup (value);
    }
    return 0;
}

static void s_read_environment (dtetcd_options_t *self)
{
    for (size_t i = 0; i < SETTINGS; i++) {
        char name[NAME_BYTES];
        s_spell (&s_settings[i], true, name);
        const char *value = getenv (name);
        if (value) {
            s_set (self, &s_settings[i], value);
        }
    }
}

static int s_read_lines (dtetcd_options_t *self, const char *path, dt_buffer_t *text)
{
    dt_zpl_t lines;
    dt_buffer_reserve (text, 1);
    const char *why = dt_zpl_begin (&lines, (char *) text->data, text->bytes);
    while (!why && dt_zpl_next (&lines, &why)) {
        const s_setting_t *setting = s_find (lines.name, strlen (lines.name));
        char hint[64];
        if (!setting) {
            return s_complain ("%s, line %u: unknown key '%.60s'; %s", path, lines.line, lines.name,
                               s_near (lines.name, strlen (lines.name), hint));
        }
        s_set (self, setting, lines.value);
    }
    return why ? s_complain ("%s, line %u: %s", path, lines.line, why) : 0;
}

static int s_read_file (dtetcd_options_t *self, const char *path)
{
    FILE *file = fopen (path, "rb");
    char *bytes = dt_malloc (FILE_BYTES_MAX + 1);
    errno = 0;
    size_t count = file ? fread (bytes, 1, FILE_BYTES_MAX + 1, file) : 0;
    bool failed = !file || ferror (file);
    int error = errno;
    if (file) {
        fclose (file);
    }
    dt_text_t decoder = {0};
    dt_buffer_t text = {0};
    int rc = 0;
    if (failed) {
        rc = s_complain ("cannot read configuration file %s: %s", path, strerror (error));
    } else if (count > FILE_BYTES_MAX) {
        rc = s_complain ("configuration file %s is over %d bytes", path, FILE_BYTES_MAX);
    } else if (dt_text_decode (&decoder, bytes, count, &text) != 0 ||
               dt_text_end (&decoder, &text) != 0) {
        rc = s_complain ("configuration file %s is no text; save it as UTF-8", path);
    } else {
        rc = s_read_lines (self, path, &text);
    }
    free (bytes);
    dt_buffer_deinit (&text);
    return rc;
}

// --- all of them ---------------------------------------------------------------------------------

static bool s_has (int argc, char **argv, const char *letter, const char *word)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp (argv[i], letter) == 0 || strcmp (argv[i], word) == 0) {
            return true;
        }
    }
    return false;
}

static int s_check (const dtetcd_options_t *self)
{
    if (!*self->cert != !*self->cert_key) {
        return s_complain ("--cert and --cert-key go together");
    }
    if (*self->client_ca && !*self->cert) {
        return s_complain ("--client-ca goes with --cert and --cert-key");
    }
    if (strcmp (self->insecure, "warn") != 0 && strcmp (self->insecure, "no") != 0 &&
        strcmp (self->insecure, "yes") != 0) {
        return s_complain ("insecure is warn, no or yes, not '%.60s'", self->insecure);
    }
    dt_log_level_t level;
    if (!dt_log_level_parse (self->log_level, &level)) {
        return s_complain ("log-level is debug, info, warn or error, not '%.60s'", self->log_level);
    }
    return 0;
}

int dtetcd_options_read (dtetcd_options_t *self, int argc, char **argv)
{
    *self = (dtetcd_options_t){0};
    self->help = s_has (argc, argv, "-h", "--help");
    self->version = s_has (argc, argv, "-v", "--version") || s_has (argc, argv, "-V", "--version");
    if (self->help || self->version) { // whatever the settings are
        return 0;
    }
    const char *file = getenv ("DTETCD_CONFIG");
    int rc = s_read_flags (self, argc, argv, &file);
    if (rc == 0) {
        s_read_environment (self);
    }
    if (rc == 0 && file && *file) {
        rc = s_read_file (self, file);
    }
    for (size_t i = 0; i < SETTINGS; i++) {
        s_set (self, &s_settings[i], s_settings[i].preset);
    }
    return rc ? rc : s_check (self);
}

void dtetcd_options_help (void)
{
    printf ("usage: dtetcd [--config FILE] [--SETTING VALUE]...\n"
            "       dtetcd --help | --version\n\n"
            "Serves etcd's v3 API, gRPC and JSON, out of a Dongting cluster: programs written for "
            "etcd\n"
            "work with it unchanged (docs/ETCD.md). Stop it with SIGTERM: calls that it has are "
            "answered.\n\n"
            "A flag beats the environment (DTETCD_ROOT for root), that the file (ZPL: lines like\n"
            "`root = etcd`), that the default.\n\nsettings:\n");
    for (size_t i = 0; i < SETTINGS; i++) {
        const s_setting_t *setting = &s_settings[i];
        char name[NAME_BYTES];
        s_spell (setting, false, name);
        printf ("  --%-*s %s (%s%s)\n", NAME_WIDTH, name, setting->help,
                *setting->preset ? "default " : "default: empty", setting->preset);
    }
    printf (
        "\nexamples:\n"
        "  dtetcd\n"
        "  dtetcd --endpoint tcp://db1:9332,tcp://db2:9332 --listen http://10.0.0.7:2379\n"
        "  dtetcd --listen https://0.0.0.0:2379 --cert db1.pem --cert-key db1-key.pem --client-ca "
        "ca.pem\n"
        "\nexit codes: 0 stopped, 1 failed, 2 wrong arguments or settings, 10 address in use\n");
}

void dtetcd_options_deinit (dtetcd_options_t *self)
{
    for (size_t i = 0; i < SETTINGS; i++) {
        free (*s_value (self, &s_settings[i]));
        *s_value (self, &s_settings[i]) = NULL;
    }
}
