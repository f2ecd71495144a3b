#include "dtkv/server/console/api/console_file.h"

#include <stdio.h>
#include <strings.h>

#include "base/dt_error.h"
#include "base/dt_heap_posix.h"
#include "dtkv/server/console/api/console_body.h"
#include "dtkv/service/tree/document_entries.h"

enum {
    FILE_MIB_MAX = 2,
    // These two are above what a document may have, because a dump of Consul or etcd has several values
    // for each key, and because the expansion includes 128 bytes for each value.
    VALUES_MAX = 250000,
    EXPANSION_MIB_MAX = 24,
    SMALL_COST = 2 << 20, // A short file exceeds this only if aliases or merge keys multiply it.
};

bool console_file_format (console_call_t *call, dt_bytes_t name, config_format_t *format)
{
    char word[32];
    (void) snprintf (word, sizeof word, "%.*s", (int) name.bytes,
                     name.bytes ? (const char *) name.data : "");
    *format = strlen (word) == name.bytes ? config_format_named (word) : CONFIG_FORMAT_NONE;
    return *format != CONFIG_FORMAT_NONE ||
           console_invalid (call, "unknown format '%s'; give one of " CONFIG_FORMAT_NAMES, word);
}

const char *console_file_type (config_format_t format)
{
    switch (format) {
    case CONFIG_FORMAT_YAML:
        return "application/yaml";
    case CONFIG_FORMAT_TOML:
        return "application/toml";
    case CONFIG_FORMAT_JSON:
    case CONFIG_FORMAT_JSONC:
    case CONFIG_FORMAT_CONSUL:
    case CONFIG_FORMAT_ETCD:
        return "application/json";
    default:
        return "text/plain; charset=utf-8";
    }
}

config_format_t console_file_format_of_type (const char *type)
{
    for (config_format_t format = CONFIG_FORMAT_YAML; type && format <= CONFIG_FORMAT_TOML;
         format++) {
        const char *own = console_file_type (format);
        if (strcspn (type, "; \t") == strlen (own) && strncasecmp (type, own, strlen (own)) == 0) {
            return format;
        }
    }
    return CONFIG_FORMAT_JSON;
}

// Add up the values and their bytes. CONFIG_DEPTH_MAX bounds the recursion.
static void s_measure (const config_value_t *value, size_t *count, size_t *bytes)
{
    *count += 1;
    *bytes += value->name_bytes + value->bytes;
    for (size_t i = 0; i < value->count; i++) {
        s_measure (value->children[i], count, bytes);
    }
}

typedef struct {
    console_caller_t *caller;
    bool is_permitted; // The node has been asked.
} s_reading_t;

static bool s_permit (s_reading_t *self)
{
    self->is_permitted = self->is_permitted || console_body_permit (self->caller->call);
    self->caller->is_refused |= !self->is_permitted;
    return self->is_permitted;
}

static bool s_reserve (void *user, size_t bytes)
{
    s_reading_t *self = user;
    return (bytes <= SMALL_COST || s_permit (self)) && console_caller_reserve (self->caller, bytes);
}

bool console_file_fits (console_call_t *call, uint64_t bytes, int code)
{
    return bytes <= (uint64_t) FILE_MIB_MAX << 20 ||
           console_refuse (call, 413, code, "the file is larger than %d MiB; use dtctl apply",
                           FILE_MIB_MAX);
}

bool console_file_read (console_caller_t *caller, config_format_t format,
                        const config_options_t *options, dt_bytes_t text, config_value_t **document,
                        config_error_t *error)
{
    const service_room_t *room = caller->base.room;
    // If the file is only a part of the body, then the permission was checked before that was parsed.
    s_reading_t reading = {caller, caller->call->body &&
                                       caller->call->request->body.bytes > CONSOLE_UNASKED_BYTES};
    const config_limits_t limits = {VALUES_MAX, EXPANSION_MIB_MAX, true, s_reserve, &reading};
    *document = NULL;
    if (!console_file_fits (caller->call, text.bytes, DT_TOO_BIG)) {
        return false;
    }
    if (text.bytes > CONSOLE_UNASKED_BYTES && !s_permit (&reading)) {
        return false;
    }
    size_t count = 0, bytes = 0;
    // Without the name of a file, the text of an error is only the cause.
    const int rc =
        config_load (&limits, options, format, NULL, text.data, text.bytes, document, error);
    if (rc == 0) {
        s_measure (*document, &count, &bytes);
    }
    caller->document_bytes = document_entries_cost (count, bytes);
    const bool fits = rc != DT_ERR_TOO_BIG && count <= room->count_max && bytes <= room->bytes_max;
    if (rc == DT_ERR_TOO_BIG && !caller->is_refused) {
        console_refuse (caller->call, 413, DT_TOO_BIG, "%s; use dtctl apply", error->text);
    } else if (rc == 0 && !fits) {
        config_value_destroy (document);
        console_refuse (caller->call, 413, DT_TOO_BIG,
                        "the document has more than %s; use dtctl apply", room->text);
    }
    if (!*document && caller->charged > SMALL_COST) {
        // Otherwise the allocator keeps that memory for each thread.
        dt_heap_trim ();
        dt_heap_trim_thread ();
    }
    return fits;
}
