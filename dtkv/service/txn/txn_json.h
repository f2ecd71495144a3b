// txn_json - reads a transaction in either of its JSON spellings. Pure.
//
// Both are {"if": [item ...], "then": [item ...], "else": [item ...]}, and differ in their items:
//
//     verb   {"verb": "put", "path": "app.db", "value": {"hex": "00"}, "parents": true}
//     do     {"do": "put", "path": "app/db", "value": {"base64": "AA=="}}
//
// dtctl has released the first, and HTTP the second. docs/reference/HTTP.md describes both.

#ifndef TXN_JSON_H
#define TXN_JSON_H

#include "dtkv/service/txn/txn.h"

typedef enum { TXN_SPELLING_VERB, TXN_SPELLING_DO } txn_spelling_t;

#define TXN_TTL_MS_MAX UINT64_C (3153600000000) // 100 years, which is the store's limit.
#define TXN_SESSION_CONFLICT                                                                       \
    "a key that has a session lasts as long as that; leave out ttl_ms and keep_ttl"
#define TXN_TTL_CONFLICT                                                                           \
    "ttl_ms cannot be combined with keep_ttl; send keep_ttl on the condition that the key "        \
    "exists, and ttl_ms if it does not"

typedef struct {
    txn_t *txn;            // An empty one, which gets the statements.
    txn_spelling_t native; // The front end's own. It applies unless the document shows the other.
    bool takes_once;       // The front end can report a repetition, so the field `once` is allowed.
    // After a failure, what is wrong and where.
    service_problem_t problem;
    txn_section_t section;
    size_t place; // In the section, from 1. 0: no item is to blame.
} txn_reader_t;

// Read a document, and decode its base64 in place. The statements keep what they need of it.
bool txn_json_read (txn_reader_t *self, json_t *root);

// For txn_json_read: check the document's outline, and read one item, in each spelling.
bool txn_json_verb_outline (txn_reader_t *self, json_t *root);
bool txn_json_verb_item (txn_reader_t *self, json_t *object, txn_statement_t *item);
bool txn_json_do_outline (txn_reader_t *self, json_t *root);
bool txn_json_do_item (txn_reader_t *self, json_t *object, txn_statement_t *item);

#endif // TXN_JSON_H
