#include "dtkv/cli/text/dtctl_args.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_word.h"
#include "dtkv/cli/text/dtctl_text.h"

void dtctl_args_init (dtctl_args_t *self)
{
    memset (self, 0, sizeof *self);
}

void dtctl_args_deinit (dtctl_args_t *self)
{
    for (size_t i = 0; i < self->flags_count; i++) {
        dt_buffer_deinit (&self->each[i]);
        free (self->values[i]);
    }
    memset (self, 0, sizeof *self);
}

void dtctl_args_allow (dtctl_args_t *self, const dtctl_flag_t *flags)
{
    for (; flags && flags->name; flags++) {
        dt_assert (self->flags_count < DTCTL_FLAGS_MAX);
        self->flags[self->flags_count++] = flags;
    }
}

static bool s_is_name (const char *name, const char *text, size_t bytes)
{
    return strncmp (name, text, bytes) == 0 && strlen (name) == bytes;
}

static size_t s_find_exactly (const dtctl_args_t *self, const char *name, size_t bytes)
{
    size_t i = 0;
    while (i < self->flags_count && !s_is_name (self->flags[i]->name, name, bytes)) {
        i++;
    }
    return i;
}

// A flag by its name, or by what other programs call it.
static size_t s_find_name (const dtctl_args_t *self, const char *name, size_t bytes)
{
    static const char *const words[][2] = {
        {"endpoints", "endpoint"}, {"command-timeout", "timeout"},
        {"write-out", "output"},   {"rev", "at"},
        {"prev-kv", "previous"},   {"recurse", "recursive"},
        {"prefix", "recursive"}};
    size_t flag = s_find_exactly (self, name, bytes);
    for (size_t i = 0; flag == self->flags_count && i < sizeof words / sizeof *words; i++) {
        if (s_is_name (words[i][0], name, bytes)) {
            flag = s_find_exactly (self, words[i][1], strlen (words[i][1]));
        }
    }
    return flag;
}

// A flag by its letter; if none has it, what it means elsewhere: etcdctl -w json, rm -rf.
static size_t s_find_letter (const dtctl_args_t *self, char letter)
{
    size_t i = 0;
    while (i < self->flags_count && self->flags[i]->letter != letter) {
        i++;
    }
    const char *name = letter == 'w' ? "output" : letter == 'f' ? "yes" : NULL;
    return i == self->flags_count && name ? s_find_exactly (self, name, strlen (name)) : i;
}

// What takes the place of a flag that other programs have.
static const char *s_instead (const char *argument, size_t bytes)
{
    static const char *const words[][2] = {
        {"--prefix", "to read all keys below a directory, run dtctl ls -Rv PATH; to watch them, "
                     "run dtctl watch PATH"},
        {"--keys-only", "to list only the names of keys, run dtctl ls -R PATH"},
        {"--print-value-only", "dtctl get prints only the value by default"},
        {"--lease", "for a temporary key, run dtctl put --ttl DURATION KEY VALUE, or dtctl put "
                    "--attach ID KEY VALUE with the id of a session"},
        {"--data-dir", "dtctl connects to a running node (--endpoint); to restore a backup into a "
                       "data directory, run dtd --restore FILE --data-dir DIR"},
    };
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (s_is_name (words[i][0], argument, bytes)) {
            return words[i][1];
        }
    }
    return NULL;
}

static void s_unknown (const dtctl_args_t *self, const char *argument, size_t bytes,
                       dt_buffer_t *problem)
{
    const char *names[DTCTL_FLAGS_MAX + 1] = {0};
    for (size_t i = 0; i < self->flags_count; i++) {
        names[i] = self->flags[i]->name;
    }
    dt_buffer_printf (problem, "unknown flag %.*s", (int) bytes, argument);
    const char *instead = s_instead (argument, bytes);
    if (instead) {
        dt_buffer_printf (problem, "; %s", instead);
        return;
    }
    if (bytes > 2 && argument[1] == '-') {
        char word[64] = "";
        memcpy (word, argument + 2, bytes - 2 < 63 ? bytes - 2 : 63);
        const char *nearest = dt_word_nearest (word, names);
        if (nearest) {
            dt_buffer_printf (problem, "; did you mean --%s?", nearest);
            return;
        }
    }
    char other = (char) (islower ((unsigned char) argument[1]) ? toupper (argument[1])
                                                               : tolower (argument[1]));
    size_t flag = bytes == 2 ? s_find_letter (self, other) : self->flags_count;
    if (flag < self->flags_count) { // rm -r, ls -R
        dt_buffer_printf (problem, "; did you mean -%c, --%s?", other, self->flags[flag]->name);
        return;
    }
    dt_buffer_printf (problem, "; if it is an argument and not a flag, write -- before it");
}

// Take a flag's value. DT_ERR_USAGE: it was given already.
static int s_set (dtctl_args_t *self, size_t flag, const char *value, dt_buffer_t *problem)
{
    if (self->flags[flag]->repeats) {
        dt_buffer_append (&self->each[flag], value, strlen (value) + 1);
    }
    if (!self->values[flag]) {
        self->values[flag] = dt_strdup (value);
        return 0;
    }
    if (!self->flags[flag]->value) {
        return 0;
    }
    if (!self->flags[flag]->repeats) {
        dt_buffer_printf (problem, "--%s is given twice", self->flags[flag]->name);
        return DT_ERR_USAGE;
    }
    size_t before = strlen (self->values[flag]);
    size_t more = strlen (value) + 1;
    self->values[flag] = dt_realloc (self->values[flag], before + 1 + more);
    self->values[flag][before] = ',';
    memcpy (self->values[flag] + before + 1, value, more);
    return 0;
}

// Set a switch, or leave it alone for --name=false.
static int s_set_switch (dtctl_args_t *self, size_t flag, const char *value, dt_buffer_t *problem)
{
    if (strcmp (value, "false") == 0 || strcmp (value, "0") == 0) {
        return 0;
    }
    if (strcmp (value, "true") != 0 && strcmp (value, "1") != 0) {
        dt_buffer_printf (problem, "--%s is a switch: its value can only be true or false",
                          self->flags[flag]->name);
        return DT_ERR_USAGE;
    }
    return s_set (self, flag, "", problem);
}

static int s_needs_value (const dtctl_flag_t *flag, dt_buffer_t *problem)
{
    dt_buffer_printf (problem, "--%s needs a value: --%s %s", flag->name, flag->name, flag->value);
    return DT_ERR_USAGE;
}

// Read --name, --name=VALUE or --name VALUE. *next is the argument after it, taken if needed.
static int s_parse_long (dtctl_args_t *self, const char *argument, const char *next, int *taken,
                         dt_buffer_t *problem)
{
    size_t bytes = strcspn (argument, "=");
    size_t flag = s_find_name (self, argument + 2, bytes - 2);
    if (flag == self->flags_count) {
        s_unknown (self, argument, bytes, problem);
        return DT_ERR_USAGE;
    }
    bool has_value = argument[bytes] == '=';
    if (!self->flags[flag]->value) {
        return s_set_switch (self, flag, has_value ? argument + bytes + 1 : "true", problem);
    }
    if (has_value) {
        return s_set (self, flag, argument + bytes + 1, problem);
    }
    if (!next) {
        return s_needs_value (self->flags[flag], problem);
    }
    *taken = 1;
    return s_set (self, flag, next, problem);
}

// Read -x, -xyz, -xVALUE or -x VALUE.
static int s_parse_short (dtctl_args_t *self, const char *argument, const char *next, int *taken,
                          dt_buffer_t *problem)
{
    for (const char *letter = argument + 1; *letter; letter++) {
        size_t flag = s_find_letter (self, *letter);
        if (flag == self->flags_count) {
            s_unknown (self, argument, strlen (argument), problem);
            return DT_ERR_USAGE;
        }
        if (self->flags[flag]->value) {
            if (letter[1]) {
                return s_set (self, flag, letter + 1 + (letter[1] == '='), problem);
            }
            if (!next) {
                return s_needs_value (self->flags[flag], problem);
            }
            *taken = 1;
            return s_set (self, flag, next, problem);
        }
        int rc = s_set (self, flag, "", problem);
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

// Nor is a number below 0 a flag, or a key in PEM (`-----BEGIN ...`), which no message should show.
static bool s_is_flag (const char *argument)
{
    return argument[0] == '-' && argument[1] && !isdigit ((unsigned char) argument[1]) &&
           strncmp (argument, "---", 3) != 0;
}

int dtctl_args_parse (dtctl_args_t *self, int count, char *const *arguments, dt_buffer_t *problem)
{
    bool flags = true;
    for (int i = 0; i < count; i++) {
        const char *argument = arguments[i];
        if (flags && strcmp (argument, "--") == 0) {
            flags = false;
            self->before_dashes = self->arguments_count;
        } else if (flags && s_is_flag (argument)) {
            const char *next = i + 1 < count ? arguments[i + 1] : NULL;
            int taken = 0;
            int rc = argument[1] == '-' ? s_parse_long (self, argument, next, &taken, problem)
                                        : s_parse_short (self, argument, next, &taken, problem);
            if (rc != 0) {
                return rc;
            }
            i += taken;
        } else {
            if (self->arguments_count == DTCTL_ARGUMENTS_MAX) {
                dt_buffer_printf (problem, "more than %d arguments", DTCTL_ARGUMENTS_MAX);
                return DT_ERR_USAGE;
            }
            self->arguments[self->arguments_count++] = argument;
        }
    }
    return 0;
}

const dtctl_flag_t *dtctl_args_open_flag (const dtctl_args_t *self, const char *argument)
{
    if (!s_is_flag (argument)) {
        return NULL;
    }
    if (argument[1] == '-') {
        size_t flag = s_find_name (self, argument + 2, strlen (argument + 2));
        return flag < self->flags_count && self->flags[flag]->value ? self->flags[flag] : NULL;
    }
    for (const char *letter = argument + 1; *letter; letter++) {
        size_t flag = s_find_letter (self, *letter);
        if (flag < self->flags_count && self->flags[flag]->value) {
            return letter[1] ? NULL : self->flags[flag];
        }
    }
    return NULL;
}

int dtctl_args_find_command (const dtctl_args_t *self, int count, char *const *arguments)
{
    int i = 0;
    while (i < count && strcmp (arguments[i], "--") != 0) {
        if (!s_is_flag (arguments[i])) {
            return i;
        }
        i += dtctl_args_open_flag (self, arguments[i]) ? 2 : 1;
    }
    return count;
}

static size_t s_flag (const dtctl_args_t *self, const char *name)
{
    size_t flag = s_find_name (self, name, strlen (name));
    dt_assert (flag < self->flags_count);
    return flag;
}

const char *dtctl_args_value (const dtctl_args_t *self, const char *name)
{
    return self->values[s_flag (self, name)];
}

const char *dtctl_args_next (const dtctl_args_t *self, const char *name, const char *previous)
{
    const dt_buffer_t *each = &self->each[s_flag (self, name)];
    const char *first = (const char *) each->data;
    const size_t start = previous ? (size_t) (previous - first) + strlen (previous) + 1 : 0;
    return start < each->bytes ? first + start : NULL;
}

void dtctl_args_default (dtctl_args_t *self, const char *name, const char *value)
{
    size_t flag = s_flag (self, name);
    if (!self->values[flag]) {
        self->values[flag] = dt_strdup (value);
    }
}

void dtctl_args_replace (dtctl_args_t *self, const char *name, const char *value)
{
    size_t flag = s_flag (self, name);
    free (self->values[flag]);
    self->values[flag] = dt_strdup (value);
}

bool dtctl_args_has (const dtctl_args_t *self, const char *name)
{
    return dtctl_args_value (self, name) != NULL;
}
