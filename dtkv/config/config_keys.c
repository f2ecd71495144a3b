// From a document to keys.

#include "dtkv/config/config_keys.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/config/config_private.h"
#include "transport/protocol/protocol_name.h"

#define TYPES_BYTES_MAX ((size_t) 256 << 10)

typedef struct {
    config_key_fn *visit;
    void *context;
    dt_buffer_t path;    // of the current directory, with a final dot unless it is the root
    dt_buffer_t types;   // the unfinished value of a `%types` key
    dt_buffer_t segment; // scratch space
    dt_buffer_t quoted;  // scratch space
} s_walk_t;

bool config_is_types_segment (const char *segment, size_t bytes)
{
    size_t at = strlen ("%types");
    if (bytes < at || memcmp (segment, "%types", at) != 0) {
        return false;
    }
    if (at < bytes && (segment[at] == '0' || (segment[at] == '1' && at + 1 == bytes))) {
        return false;
    }
    while (at < bytes && config_digit (segment[at]) < 10) {
        at++;
    }
    return at == bytes;
}

// Append a child's segment, and return what is stored there now. Lists are always renumbered.
static const config_value_t *s_segment (const config_value_t *child, const config_value_t *existing,
                                        dt_buffer_t *out)
{
    const config_value_t *old = config_value_find (existing, child->name, child->name_bytes);
    if (old && existing->type == CONFIG_MAP) {
        config_value_segment (old, out);
    } else if (child->parent->type == CONFIG_MAP) {
        config_value_segment (child, out);
    } else {
        protocol_name_escape (out, child->name, child->name_bytes);
    }
    return old;
}

static int s_visit (s_walk_t *self, const config_value_t *value, config_span_t text)
{
    config_key_t key = {(const char *) self->path.data, self->path.bytes,
                        value && config_value_is_container (value), text.data, text.bytes};
    return self->visit (self->context, &key, value);
}

static int s_finish_types (s_walk_t *self, size_t part, const char *ending)
{
    size_t start = self->path.bytes;
    config_print (&self->path, "%types");
    if (part > 1) {
        dt_buffer_printf (&self->path, "%zu", part);
    }
    config_print (&self->types, ending);
    dt_buffer_t *types = &self->types;
    int rc = s_visit (self, NULL, config_span (types));
    dt_buffer_clear (types);
    self->path.bytes = start;
    return rc;
}

static int s_by_type_and_name (const void *left, const void *right)
{
    int order = (int) (*(config_value_t *const *) left)->type -
                (int) (*(config_value_t *const *) right)->type;
    return order ? order : config_compare_names (left, right);
}

static int s_visit_types (s_walk_t *self, const config_value_t *value,
                          const config_value_t *existing)
{
    const config_value_t **typed = dt_zalloc (value->count + 1, sizeof *typed);
    size_t count = 0;
    for (size_t i = 0; i < value->count; i++) {
        typed[count] = value->children[i];
        count += typed[count]->type != CONFIG_TEXT && !config_value_is_container (typed[count]);
    }
    qsort (typed, count, sizeof *typed, s_by_type_and_name);

    dt_buffer_t *types = &self->types;
    config_print (types, value->type == CONFIG_LIST ? "{\"list\":true" : "");
    size_t part = 1;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < count; i++) {
        dt_buffer_clear (&self->segment);
        dt_buffer_clear (&self->quoted);
        s_segment (typed[i], existing, &self->segment);
        config_quote (&self->quoted, config_span (&self->segment));
        if (i > 0 &&
            types->bytes + self->quoted.bytes + sizeof "],'datetime':[]}" > TYPES_BYTES_MAX) {
            rc = s_finish_types (self, part++, "]}");
        }
        if (types->bytes > 0 && i > 0 && typed[i]->type == typed[i - 1]->type) {
            config_print (types, ",");
        } else {
            const char *separator = i > 0 ? "]," : ",";
            dt_buffer_printf (types, "%s\"%s\":[", types->bytes ? separator : "{",
                              config_type_name (typed[i]->type));
        }
        dt_buffer_append (types, self->quoted.data, self->quoted.bytes);
    }
    free (typed);
    return rc == 0 && types->bytes > 0 ? s_finish_types (self, part, count ? "]}" : "}") : rc;
}

static int s_walk (s_walk_t *self, const config_value_t *value, const config_value_t *existing)
{
    size_t start = self->path.bytes;
    int rc = s_visit_types (self, value, existing);
    for (size_t i = 0; rc == 0 && i < value->count; i++) {
        const config_value_t *child = value->children[i];
        const config_value_t *old = s_segment (child, existing, &self->path);
        rc = s_visit (self, child, config_text (child));
        if (rc == 0 && config_value_is_container (child)) {
            config_print (&self->path, ".");
            rc = s_walk (self, child, old);
        }
        self->path.bytes = start;
    }
    return rc;
}

int config_flatten (const config_value_t *document, const config_value_t *existing,
                    config_key_fn *visit, void *context)
{
    dt_assert (config_value_is_container (document));
    s_walk_t walk = {.visit = visit, .context = context};
    int rc = s_walk (&walk, document, existing);
    dt_buffer_deinit (&walk.quoted);
    dt_buffer_deinit (&walk.segment);
    dt_buffer_deinit (&walk.types);
    dt_buffer_deinit (&walk.path);
    return rc;
}
