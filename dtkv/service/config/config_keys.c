// From a document to keys.

#include "dtkv/service/config/config_keys.h"

#include "base/dt_assert.h"
#include "dtkv/service/config/config_private.h"
#include "transport/protocol/protocol_name.h"
#include "transport/protocol/protocol_types.h"

typedef struct {
    config_key_fn *visit;
    void *context;
    dt_buffer_t path;    // of the current directory, with a final dot unless it is the root
    dt_buffer_t segment; // scratch space
    int rc;              // the first result of `visit` that is not 0
} s_walk_t;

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

static void s_visit (s_walk_t *self, const config_value_t *value, config_span_t text)
{
    config_key_t key = {(const char *) self->path.data, self->path.bytes,
                        value && config_value_is_container (value), text.data, text.bytes};
    self->rc = self->rc ? self->rc : self->visit (self->context, &key, value);
}

static void s_visit_part (void *user, size_t part, const void *json, size_t bytes)
{
    s_walk_t *self = user;
    size_t start = self->path.bytes;
    protocol_types_append_segment (&self->path, part);
    s_visit (self, NULL, (config_span_t){json, bytes});
    self->path.bytes = start;
}

// A file cannot say that a value is secret, so that mark stays as it is stored.
static protocol_traits_t s_traits (const config_value_t *value, const config_value_t *old)
{
    return protocol_traits (value->type == CONFIG_MAP ? PROTOCOL_TYPE_TEXT
                                                      : (protocol_type_t) value->type,
                            value->marks | (old ? old->marks & PROTOCOL_MARK_SECRET : 0));
}

static void s_visit_types (s_walk_t *self, const config_value_t *value,
                           const config_value_t *existing)
{
    protocol_types_t types = {0};
    protocol_types_set_traits (&types, PROTOCOL_TYPES_SELF, 1, s_traits (value, existing));
    for (size_t i = 0; i < value->count; i++) {
        const config_value_t *child = value->children[i];
        dt_buffer_clear (&self->segment);
        const config_value_t *old = s_segment (child, existing, &self->segment);
        if (child->is_placed) {
            protocol_types_append (&types, self->segment.data, self->segment.bytes);
        }
        if (!config_value_is_container (child)) {
            protocol_types_set_traits (&types, self->segment.data, self->segment.bytes,
                                       s_traits (child, old));
        }
    }
    protocol_types_write (&types, SIZE_MAX, true, s_visit_part, self);
    protocol_types_deinit (&types);
}

static void s_walk (s_walk_t *self, const config_value_t *value, const config_value_t *existing)
{
    size_t start = self->path.bytes;
    s_visit_types (self, value, existing);
    for (size_t i = 0; self->rc == 0 && i < value->count; i++) {
        const config_value_t *child = value->children[i];
        const config_value_t *old = s_segment (child, existing, &self->path);
        s_visit (self, child, config_text (child));
        if (self->rc == 0 && config_value_is_container (child)) {
            config_print (&self->path, ".");
            s_walk (self, child, old);
        }
        self->path.bytes = start;
    }
}

int config_flatten (const config_value_t *document, const config_value_t *existing,
                    config_key_fn *visit, void *context)
{
    dt_assert (config_value_is_container (document));
    s_walk_t walk = {.visit = visit, .context = context};
    s_walk (&walk, document, existing);
    dt_buffer_deinit (&walk.segment);
    dt_buffer_deinit (&walk.path);
    return walk.rc;
}
