#include "dtkv/service/txn/txn_json.h"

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

bool txn_json_read (txn_reader_t *self, json_t *root)
{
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
        }
    }
    return true;
}
