#include "raft/engine/node_value.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_quantity.h"
#include "raft/engine/node_listen.h"

static void s_replace (char **text, const char *by)
{
    char *copy = dt_strdup (by); // which may be a part of it
    free (*text);
    *text = copy;
}

static int s_read (node_value_kind_t kind, const char *text, uint64_t *number)
{
    if (kind == KIND_SIZE) {
        return dt_quantity_size (text, number);
    }
    if (kind == KIND_DURATION) {
        return dt_quantity_duration (text, number);
    }
    return dt_quantity_digits (&text, UINT64_MAX, number) == 0 && !*text ? 0 : DT_ERR_INVALID;
}

// A bound in the unit that people would write it in.
static void s_print_bound (node_value_kind_t kind, uint64_t value, char text[32])
{
    static const struct {
        node_value_kind_t kind;
        uint64_t factor;
        const char *name;
    } units[] = {
        {KIND_SIZE, 1 << 20, "MiB"},
        {KIND_SIZE, 1 << 10, "KiB"},
        {KIND_DURATION, 1000, "s"},
        {KIND_DURATION, 1, "ms"},
    };
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        if (units[i].kind == kind && value % units[i].factor == 0) {
            snprintf (text, 32, "%llu%s", (unsigned long long) (value / units[i].factor),
                      units[i].name);
            return;
        }
    }
    snprintf (text, 32, "%llu", (unsigned long long) value);
}

int node_value_number (const node_setting_t *setting, const char *text, const char *example,
                       uint64_t *number, node_complaint_t *why)
{
    uint64_t value;
    if (s_read (setting->kind, text, &value) != 0) {
        return node_complain (why, "%s: '%s' is not a valid value; an example is %s", setting->name,
                              text, example);
    }
    if (value < setting->low || value > setting->high) {
        char low[32];
        char high[32];
        s_print_bound (setting->kind, setting->low, low);
        s_print_bound (setting->kind, setting->high, high);
        return node_complain (
            why, "%s: %s is outside of %s .. %s%s", setting->name, text, low, high,
            setting->kind == KIND_DURATION ? "; a number without a unit is in seconds" : "");
    }
    *number = value;
    return 0;
}

// Other words for a choice.
static const char *s_plain_word (const char *text)
{
    static const char *const words[][2] = {
        {"on", "yes"},   {"true", "yes"}, {"1", "yes"},        {"off", "no"},
        {"false", "no"}, {"0", "no"},     {"warning", "warn"},
    };
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (strcasecmp (text, words[i][0]) == 0) {
            return words[i][1];
        }
    }
    return text;
}

static int s_parse_choice (const node_setting_t *setting, char **text, uint64_t *choice,
                           node_complaint_t *why)
{
    if (setting->high > 0 && isdigit ((unsigned char) **text)) {
        int rc = node_value_number (setting, *text, "4", choice, why);
        *choice += NODE_VALUE_NUMBER;
        return rc;
    }
    const char *word = s_plain_word (*text);
    for (int i = 0; setting->choices[i]; i++) {
        if (strcasecmp (setting->choices[i], word) == 0) {
            *choice = (uint64_t) i;
            s_replace (text, setting->choices[i]);
            return 0;
        }
    }
    char list[256] = "";
    for (int i = 0; setting->choices[i]; i++) {
        size_t used = strlen (list);
        snprintf (list + used, sizeof list - used, "%s%s", i ? ", " : "", setting->choices[i]);
    }
    if (setting->high > 0) {
        size_t used = strlen (list);
        snprintf (list + used, sizeof list - used, ", or a number up to %" PRIu64, setting->high);
    }
    return node_complain (why, "%s: '%s' is not one of: %s", setting->name, *text, list);
}

// The address of a page, as the node logs it, says where it listens, too.
static void s_strip_page (char **text)
{
    static const char scheme[] = "http://";
    size_t skipped = strlen (scheme);
    if (strncasecmp (*text, scheme, skipped) == 0) {
        (*text)[skipped + strcspn (*text + skipped, "/")] = 0;
        s_replace (text, *text + skipped);
    }
}

static int s_parse_endpoint (const node_setting_t *setting, char **text, node_complaint_t *why)
{
    char endpoint[NODE_LISTEN_BYTES];
    if (setting->high > 1) {
        s_strip_page (text);
    }
    const char *reason = **text ? node_listen_read (*text, setting->high > 0, endpoint) : NULL;
    if (reason) {
        reason = strstr (*text + 1, "tcp://") ? "it must be one endpoint, not a list" : reason;
        return node_complain (why,
                              "%s: '%.100s' is not a valid endpoint (like tcp://127.0.0.1:9332, "
                              "with a port up to 65535): %s",
                              setting->name, *text, reason);
    }
    if (**text) {
        s_replace (text, endpoint);
    }
    return 0;
}

// What shells, editors and files for the environment leave around a value: blanks, quotes, a
// carriage return. A path is taken as it is, or not at all: nobody should find an empty directory
// beside the one with the data.
static int s_strip (const node_setting_t *setting, char **text, node_complaint_t *why)
{
    static const char blanks[] = " \t\r\n";
    const char *start = *text + strspn (*text, blanks);
    size_t bytes = strlen (start);
    while (bytes > 0 && strchr (blanks, start[bytes - 1])) {
        bytes--;
    }
    if (bytes > 1 && (*start == '"' || *start == '\'') && start[bytes - 1] == *start) {
        start++;
        bytes -= 2;
    }
    if (bytes == strlen (*text)) {
        return 0;
    }
    if (setting->kind == KIND_PATH) {
        return node_complain (
            why, "%s: '%.200s' has spaces, quotes or a line break around it; remove them",
            setting->name, *text);
    }
    char *bare = dt_memdup (start, bytes + 1);
    bare[bytes] = 0;
    free (*text);
    *text = bare;
    return 0;
}

static int s_check_name (const node_setting_t *setting, const char *text, node_complaint_t *why)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
    size_t bytes = strlen (text);
    if (bytes > setting->high) {
        return node_complain (why, "%s: the name has %zu bytes, but may have at most %u",
                              setting->name, bytes, (unsigned) setting->high);
    }
    if (strspn (text, allowed) != bytes) {
        return node_complain (why, "%s: '%s' may contain only letters, digits, '-', '_' and '.'",
                              setting->name, text);
    }
    return 0;
}

int node_value_read (const node_setting_t *setting, char **text, uint64_t *number,
                     node_complaint_t *why)
{
    int rc = s_strip (setting, text, why);
    if (rc != 0) {
        return rc;
    }
    if (!**text && *setting->preset) {
        return node_complain (why, "%s has no value; omit the setting, or give a value like %s",
                              setting->name, setting->preset);
    }
    switch (setting->kind) {
    case KIND_PATH:
    case KIND_MEMBERS:
    case KIND_GROUPS:
    case KIND_TEXT:
        return 0;
    case KIND_NAME:
        return s_check_name (setting, *text, why);
    case KIND_ENDPOINT:
        return s_parse_endpoint (setting, text, why);
    case KIND_CHOICE:
        return s_parse_choice (setting, text, number, why);
    default:
        // A preset of 0 shows no unit.
        return node_value_number (setting, *text,
                                  setting->kind == KIND_SIZE && strcmp (setting->preset, "0") == 0
                                      ? "4GiB"
                                      : setting->preset,
                                  number, why);
    }
}
