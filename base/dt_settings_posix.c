#include "base/dt_settings_posix.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_text.h"
#include "base/dt_zpl.h"

extern char **environ;

enum { FILE_BYTES_MAX = 64 * 1024, HELP_COLUMNS = 94 };

#define FAIL(self, ...) (snprintf ((self)->error, (self)->error_bytes, __VA_ARGS__), DT_ERR_USAGE)

int dt_settings_suggest (const dt_settings_t *self, const char *name, size_t bytes)
{
    const char *near = self->near (name, bytes);
    size_t used = strlen (self->error);
    snprintf (self->error + used, self->error_bytes - used,
              near ? "; did you mean %s?" : "; %s --help lists the settings",
              near ? near : self->program);
    return DT_ERR_USAGE;
}

static const dt_settings_flag_t *s_find_flag (const dt_settings_flag_t *flag, bool is_switch,
                                              const char *name, size_t bytes)
{
    for (; flag->name; flag++) {
        if ((flag->on != NULL) == is_switch && strlen (flag->name) == bytes &&
            memcmp (flag->name, name, bytes) == 0) {
            return flag;
        }
    }
    return NULL;
}

void dt_settings_read_switches (const dt_settings_flag_t *flags, int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        const dt_settings_flag_t *flag = s_find_flag (flags, true, argv[i], strlen (argv[i]));
        if (flag) {
            *flag->on = true;
        }
    }
}

int dt_settings_read_flags (const dt_settings_t *self, const dt_settings_flag_t *flags, int argc,
                            char **argv)
{
    int rc = 0;
    for (int i = 1; rc == 0 && i < argc; i++) {
        if (s_find_flag (flags, true, argv[i], strlen (argv[i]))) {
            continue;
        }
        size_t dashes = strspn (argv[i], "-");
        const char *name = argv[i] + dashes;
        if (dashes < 1 || dashes > 2 || !isalpha ((unsigned char) *name)) {
            return FAIL (self, "unexpected argument '%s'; see %s --help", argv[i], self->program);
        }
        size_t bytes = strcspn (name, "=");
        const dt_settings_flag_t *flag = s_find_flag (flags, false, name, bytes);
        int row = self->find (name, bytes, DT_SOURCE_FLAG);
        if (row < 0 && !flag) {
            (void) FAIL (self, "unknown flag '--%.60s'", name);
            return dt_settings_suggest (self, name, bytes);
        }
        const char *value = name[bytes] ? name + bytes + 1 : argv[++i];
        if (!value || (!name[bytes] && strncmp (value, "--", 2) == 0)) {
            return FAIL (self, "--%s needs a value", name);
        }
        if (flag) {
            *flag->value = value;
        } else {
            rc = self->set (self->context, row, value, DT_SOURCE_FLAG);
        }
    }
    return rc;
}

int dt_settings_read_environment (const dt_settings_t *self, const char *prefix)
{
    int rc = 0;
    for (char **variable = environ; rc == 0 && *variable; variable++) {
        const char *equals = strchr (*variable, '=');
        if (!equals || strncmp (*variable, prefix, strlen (prefix)) != 0) {
            continue;
        }
        const char *name = *variable + strlen (prefix);
        int row = self->find (name, (size_t) (equals - name), DT_SOURCE_ENVIRONMENT);
        if (row >= 0) {
            rc = self->set (self->context, row, equals + 1, DT_SOURCE_ENVIRONMENT);
        } else if (self->other_variable) {
            rc = self->other_variable (self->context, *variable);
        }
    }
    return rc;
}

static int s_read_lines (const dt_settings_t *self, const char *path, dt_buffer_t *text)
{
    dt_zpl_t lines;
    dt_buffer_reserve (text, 1);
    const char *why = dt_zpl_begin (&lines, (char *) text->data, text->bytes);
    if (why) {
        return FAIL (self, "configuration file %s: %s", path, why);
    }
    int rc = 0;
    while (rc == 0 && dt_zpl_next (&lines, &why)) {
        int row = self->find (lines.name, strlen (lines.name), DT_SOURCE_FILE);
        if (row < 0) {
            (void) FAIL (self, "%s, line %u: unknown key '%.60s'", path, lines.line, lines.name);
            return dt_settings_suggest (self, lines.name, strlen (lines.name));
        }
        rc = self->set (self->context, row, lines.value, DT_SOURCE_FILE);
    }
    return why ? FAIL (self, "%s, line %u: %s", path, lines.line, why) : rc;
}

int dt_settings_read_file (const dt_settings_t *self, const char *path)
{
    char *bytes = dt_malloc (FILE_BYTES_MAX + 1);
    FILE *file = fopen (path, "rb");
    size_t count = file ? fread (bytes, 1, FILE_BYTES_MAX + 1, file) : 0;
    dt_text_t decoder = {0};
    dt_buffer_t text = {0};
    int rc;
    if (!file || ferror (file)) { // A directory can be opened, but not read.
        rc = FAIL (self, "cannot read configuration file %s: %s", path, strerror (errno));
    } else if (count > FILE_BYTES_MAX) {
        rc = FAIL (self, "configuration file %s is larger than %d bytes", path, FILE_BYTES_MAX);
    } else if (dt_text_decode (&decoder, bytes, count, &text) != 0 ||
               dt_text_end (&decoder, &text) != 0) {
        rc = FAIL (self,
                   "configuration file %s is not a text file, or has an unknown text encoding; "
                   "save it as UTF-8, or as UTF-16 with a byte order mark",
                   path);
    } else {
        rc = s_read_lines (self, path, &text);
    }
    if (file) {
        fclose (file);
    }
    free (bytes);
    dt_buffer_deinit (&text);
    return rc;
}

void dt_settings_print_help (const char *name, const char *preset, const char *help)
{
    printf ("  --%s (default%s%s)\n", name, *preset ? " " : ": empty", preset);
    while (*help) {
        int bytes = (int) strnlen (help, HELP_COLUMNS);
        while (bytes > 1 && help[bytes] && help[bytes] != ' ') {
            bytes--;
        }
        printf ("      %.*s\n", bytes, help);
        help += bytes + (help[bytes] == ' ');
    }
}
