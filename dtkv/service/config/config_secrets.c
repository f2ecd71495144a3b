#include "dtkv/service/config/config_secrets.h"

#include "base/dt_hash.h"
#include "dtkv/service/config/config_private.h"
#include "dtkv/service/config/config_repeats.h"

enum {
    RENAMED_BYTES_MIN = 4,  // Shorter values are often equal by chance.
    SEARCH_MAX = 100000000, // Steps. Beyond them, every expanded value counts as secret.
};

typedef struct {
    config_value_t *missing; // Table of the hashes of the secrets whose keys the document lacks.
    dt_buffer_t texts;       // Of all secrets, as config_span_t.
    size_t steps;
} s_secrets_t;

static config_span_t s_hash (const config_value_t *value, uint64_t *hash)
{
    *hash = dt_hash64 (value->text, value->bytes, 0);
    return (config_span_t){(const char *) hash, sizeof *hash};
}

static void s_add_text (s_secrets_t *self, const config_value_t *value)
{
    if (value && value->bytes > 0) {
        const config_span_t text = config_text (value);
        dt_buffer_append (&self->texts, &text, sizeof text);
    }
}

static void s_collect (s_secrets_t *self, const config_value_t *old, const config_value_t *value,
                       bool is_secret)
{
    is_secret |= old->marks & PROTOCOL_MARK_SECRET;
    if (is_secret && old->type != CONFIG_BOOLEAN && old->type != CONFIG_NULL) {
        uint64_t hash;
        s_add_text (self, old);
        s_add_text (self, value);
        if (!value && old->bytes >= RENAMED_BYTES_MIN) {
            config_table_set (self->missing, s_hash (old, &hash), old);
        }
    }
    for (size_t i = 0; i < old->count; i++) {
        const config_value_t *child = old->children[i];
        s_collect (self, child, config_value_find (value, child->name, child->name_bytes),
                   is_secret);
    }
}

static bool s_holds_secret (s_secrets_t *self, const config_value_t *value)
{
    const config_span_t *texts = (const config_span_t *) self->texts.data;
    const size_t count =
        value->mark == CONFIG_MARK_EXPANDED ? self->texts.bytes / sizeof *texts : 0;
    for (size_t i = 0; i < count; i++) {
        self->steps += value->bytes;
        if (self->steps > SEARCH_MAX ||
            memmem (value->text, value->bytes, texts[i].data, texts[i].bytes)) {
            return true;
        }
    }
    uint64_t hash;
    return config_table_get (self->missing, s_hash (value, &hash)) != NULL;
}

// Marking an unchanged value would make an applied file drift.
static void s_mark (s_secrets_t *self, config_value_t *value, const config_value_t *old)
{
    if (old && old->marks & PROTOCOL_MARK_SECRET) {
        return;
    }
    if (value->bytes > 0 &&
        (!old || config_span_compare (config_text (old), config_text (value)) != 0) &&
        s_holds_secret (self, value)) {
        value->marks |= PROTOCOL_MARK_SECRET;
    }
    for (size_t i = 0; i < value->count; i++) {
        config_value_t *child = value->children[i];
        s_mark (self, child, config_value_find (old, child->name, child->name_bytes));
    }
}

void config_secrets_follow (config_value_t *document, const config_value_t *stored)
{
    s_secrets_t self = {.missing = config_value_new (CONFIG_MAP, NULL, 0)};
    if (stored && !(stored->marks & PROTOCOL_MARK_SECRET)) {
        s_collect (&self, stored, document, false);
    }
    if (self.texts.bytes > 0) {
        s_mark (&self, document, stored);
    }
    config_value_destroy (&self.missing);
    dt_buffer_deinit (&self.texts);
}

size_t config_secrets_count (const config_value_t *value)
{
    size_t count = (value->marks & PROTOCOL_MARK_SECRET) != 0;
    for (size_t i = 0; i < value->count; i++) {
        count += config_secrets_count (value->children[i]);
    }
    return count;
}

// Returns a new root to take the place of `value`, or NULL.
static config_value_t *s_mask (config_value_t *value, bool is_secret, const char *mask)
{
    is_secret |= value->marks & PROTOCOL_MARK_SECRET;
    for (size_t i = 0; i < value->count; i++) {
        config_value_t *child = value->children[i], *masked = s_mask (child, is_secret, mask);
        if (masked) {
            config_value_replace (child, masked);
            config_value_destroy (&child);
        }
    }
    if (!is_secret || config_value_is_container (value)) {
        return NULL;
    }
    config_value_t *masked = config_value_new (CONFIG_TEXT, mask, strlen (mask));
    masked->marks = PROTOCOL_MARK_SECRET;
    return masked;
}

config_value_t *config_secrets_mask (const config_value_t *document, const char *mask)
{
    config_value_t *copy = config_value_copy (document);
    config_repeats_share_secrets (copy, copy);
    config_value_t *masked = s_mask (copy, false, mask);
    if (masked) {
        config_value_destroy (&copy);
    }
    return masked ? masked : copy;
}
