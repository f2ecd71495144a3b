#include "dtkv/service/txn/txn_json.h"

// The first operation decides, or the first condition if there is no operation.
static txn_spelling_t s_spelling (const json_t *root, txn_spelling_t native)
{
    static const char *const lists[] = {"then", "else", "if"};
    const json_t *first = NULL;
    for (size_t i = 0; !first && i < TXN_SECTIONS; i++) {
        first = json_array_get (json_object_get (root, lists[i]), 0);
    }
    const bool has_do = json_object_get (first, "do"), has_verb = json_object_get (first, "verb");
    return has_do == has_verb ? native : has_do ? TXN_SPELLING_DO : TXN_SPELLING_VERB;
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
            if (!(is_do ? txn_json_do_item : txn_json_verb_item) (self, object, &item)) {
                topic_batch_deinit (&item.batch);
                return false;
            }
            txn_add (self->txn, &item);
        }
    }
    return true;
}
