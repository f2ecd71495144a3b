#include "dtkv/service/txn/txn_json.h"

#include <sodium.h>

// The first operation decides. If it does not tell, the first condition does.
static txn_spelling_t s_spelling (const json_t *root, txn_spelling_t native)
{
    const json_t *condition = json_array_get (json_object_get (root, "if"), 0);
    const json_t *first = json_array_get (json_object_get (root, "then"), 0);
    first = first ? first : json_array_get (json_object_get (root, "else"), 0);
    const bool has_do = json_object_get (first, "do"), has_verb = json_object_get (first, "verb");
    if (has_do != has_verb) {
        return has_do ? TXN_SPELLING_DO : TXN_SPELLING_VERB;
    }
    return json_object_get (condition, "verb")   ? TXN_SPELLING_VERB
           : json_object_get (condition, "path") ? TXN_SPELLING_DO
                                                 : native;
}

static bool s_read_item (txn_reader_t *self, bool is_do, json_t *object, txn_statement_t *item)
{
    const bool has_verb = json_object_get (object, "verb");
    const bool looks_like_do =
        json_object_get (object, "do") ||
        (self->section == TXN_IF && !has_verb && json_object_get (object, "path"));
    if (is_do ? has_verb : looks_like_do) {
        return service_json_fail (&self->problem,
                                  "the two spellings are mixed; give every condition and operation "
                                  "a `verb`, or use only `do` and no `verb`");
    }
    return (is_do ? txn_json_do_item : txn_json_verb_item) (self, object, item);
}

static int s_hash (const char *text, size_t bytes, void *state)
{
    return crypto_generichash_update (state, (const uint8_t *) text, bytes);
}

// Take the marker's fields out of the document. Nodes of all versions must compute the same digest.
static bool s_read_once (txn_reader_t *self, json_t *root)
{
    txn_once_t *once = &self->txn->once;
    once->ttl_ms = TXN_MARKER_TTL_MS;
    if (!service_json_path (root, "once", &once->path, &self->problem) ||
        !service_json_number (root, "once_ttl_ms", TXN_MARKER_TTL_MS_MIN, TXN_TTL_MS_MAX,
                              &once->ttl_ms, &self->problem)) {
        return false;
    }
    (void) json_object_del (root, "once");
    (void) json_object_del (root, "once_ttl_ms");
    uint8_t digest[sizeof once->value / 2];
    crypto_generichash_state state;
    (void) crypto_generichash_init (&state, NULL, 0, sizeof digest);
    (void) json_dump_callback (root, s_hash, &state, JSON_COMPACT | JSON_SORT_KEYS);
    (void) crypto_generichash_final (&state, digest, sizeof digest);
    (void) sodium_bin2hex (once->value, sizeof once->value, digest, sizeof digest);
    return true;
}

bool txn_json_read (txn_reader_t *self, json_t *root)
{
    static const char *const optional[] = {"then", "else", "once_ttl_ms", NULL};
    const char *guard = json_is_null (json_object_get (root, "if")) ? "if" : "once";
    if (json_is_null (json_object_get (root, guard))) {
        return service_json_fail (&self->problem, "%s is null; leave it out to do without it",
                                  guard);
    }
    service_json_drop_nulls (root, optional, NULL);
    if (self->takes_once && json_object_get (root, "once") && !s_read_once (self, root)) {
        return false;
    }
    const bool is_do = s_spelling (root, self->native) == TXN_SPELLING_DO;
    self->txn->has_slashes = is_do;
    self->txn->has_else = json_object_get (root, "else");
    if (!(is_do ? txn_json_do_outline : txn_json_verb_outline) (self, root)) {
        return false;
    }
    for (self->section = TXN_IF; self->section < TXN_SECTIONS; self->section++) {
        const json_t *list = json_object_get (root, txn_sections[self->section]);
        for (self->place = 1; self->place <= json_array_size (list); self->place++) {
            txn_statement_t item = {.section = self->section, .line = self->place};
            json_t *object = json_array_get (list, self->place - 1);
            if (!s_read_item (self, is_do, object, &item)) {
                topic_batch_deinit (&item.batch);
                return false;
            }
            txn_add (self->txn, &item);
            if (self->txn->once.path.bytes > 0 && item.section == TXN_ELSE &&
                item.verb >= TXN_PUT) {
                return service_json_fail (&self->problem,
                                          "with `once`, the operations in `else` may only read");
            }
        }
    }
    return true;
}
