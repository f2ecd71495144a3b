// txn - a transaction as people and programs write it: its verbs, their fields, and sending it.
//
// Readers fill in statements: txn_json.h for the two JSON spellings, and dtctl for text. A new verb
// needs a row in txn.c and a call in txn_send.c; text and the `verb` spelling then have it.

#ifndef TXN_H
#define TXN_H

#include "dtkv/client/dt_client_txn.h"
#include "dtkv/service/service_caller.h"
#include "dtkv/service/topic/topic_batch.h"
#include "dtkv/service/txn_marker.h"

typedef enum { TXN_IF, TXN_THEN, TXN_ELSE, TXN_SECTIONS } txn_section_t;

typedef enum {
    TXN_NOTHING,
    TXN_IF_EXISTS,
    TXN_IF_ABSENT,
    TXN_IF_VALUE,
    TXN_IF_VERSION,
    TXN_IF_INDEX,
    TXN_IF_CREATE_INDEX,
    TXN_IF_CHILD_VERSION,
    TXN_IF_OWNER,
    TXN_IF_LOCK,
    TXN_IF_TOPIC_END,
    TXN_IF_POSITION,
    TXN_GET, // The first operation.
    TXN_LIST,
    TXN_PUT, // The first write.
    TXN_REMOVE,
    TXN_MKDIR,
    TXN_MOVE,
    TXN_INCREMENT,
    TXN_RENEW,
    TXN_PUBLISH,
    TXN_POSITION,
    TXN_ACK,
    TXN_TIMER_SET,
    TXN_TIMER_MOVE,
    TXN_TIMER_CANCEL,
    TXN_VERBS,
} txn_verb_t;

typedef enum {
    TXN_PATH, // From here on, bytes.
    TXN_NAME, // Of a timer.
    TXN_TO,
    TXN_CONSUMER,
    TXN_VALUE,
    TXN_KEY,      // Of a message. It also selects the partition.
    TXN_MESSAGES, // In place of a value and a key. Its bytes are JSON, with txn_t.keeps_text.
    TXN_CRON,     // In place of a delay or a time.
    TXN_ZONE,
    TXN_NUMBER,   // From here on, numbers. This one is an operand or an offset.
    TXN_DELTA,    // An int64_t.
    TXN_RELATION, // A dt_txn_relation_t. Without one, only what exists can be equal.
    TXN_ATTACH,   // A session.
    TXN_TOKEN,
    TXN_COUNT,
    TXN_TOPIC_ID,
    TXN_TTL,
    TXN_DELAY,
    TXN_AT,
    TXN_PARENTS, // From here on, flags.
    TXN_RECURSIVE,
    TXN_PREVIOUS,
    TXN_CHILDREN, // The condition is on all children of the path.
    TXN_KEEP_EXISTING,
    TXN_KEEP_TTL,
    TXN_ABSENT_OK,
    TXN_FIELDS,
} txn_field_t;

#define TXN_BIT(field) (1U << (field))
#define TXN_DUE        (TXN_BIT (TXN_DELAY) | TXN_BIT (TXN_AT)) // At most one of them is given.
#define TXN_TIMED      (TXN_DUE | TXN_BIT (TXN_CRON))           // Likewise.

enum { TXN_STATEMENTS_MAX = 100000 }; // In text and in the `verb` spelling.

typedef struct {
    const char *name;
    uint32_t needs;     // The bits of the fields that must be given,
    uint32_t may;       // and of those that may be.
    dt_txn_what_t what; // What a relation compares.
} txn_verb_row_t;

extern const txn_verb_row_t txn_verbs[TXN_VERBS];
extern const char *const txn_sections[TXN_SECTIONS];
extern const char *const txn_relations[DT_TXN_GREATER + 1];

// One condition or operation.
typedef struct {
    txn_section_t section;
    txn_verb_t verb;
    uint32_t given; // The bits of the fields that it has, and of the flags that are on.
    uint64_t line;  // From 1. In JSON, its place in its list.
    uint64_t values[TXN_PARENTS]; // A number, or where the bytes begin in txn_t.words.
    size_t bytes[TXN_NUMBER];
    topic_batch_t batch; // Owned: TXN_MESSAGES.
} txn_statement_t;

// A temporary key that makes a transaction safe to repeat. It must be absent, and is put last.
typedef struct {
    dt_buffer_t path; // Owned. Empty: the transaction has no marker.
    uint64_t ttl_ms;
    char value[TXN_DIGEST_DIGITS + 1]; // It shows if another transaction has used the marker.
} txn_once_t;

// Start with all zero.
typedef struct {
    txn_statement_t *items; // Owned, in the order of their sections.
    size_t count;
    size_t capacity;
    dt_buffer_t words;             // Owned: the bytes of all statements.
    bool has_else;                 // Perhaps an empty one.
    bool has_slashes;              // The paths were spelled with slashes, so a dot is not the root.
    bool keeps_text;               // Set it before reading, to be able to print TXN_MESSAGES.
    bool lists_meta;               // Set it before sending, to get the meta data of listed keys.
    int lookup_code;               // Of txn_route's last look for partitions,
    const txn_statement_t *lookup; // which was for this statement.
    json_t *secrets[TXN_SECTIONS]; // Owned: the paths to which a branch moves secret values.
    txn_once_t once;
    const txn_marker_t *marker; // Borrowed, or NULL. It guards each branch that writes.
} txn_t;

void txn_deinit (txn_t *self);

// Whether a word is this name, perhaps in capitals.
bool txn_is_name (dt_bytes_t word, const char *name);

// The verb of a word, or TXN_NOTHING. The section decides between two verbs of the same name.
txn_verb_t txn_find (dt_bytes_t word, txn_section_t section);

// Whether a verb may stand in a section.
static inline bool txn_suits (txn_verb_t verb, txn_section_t section)
{
    return verb != TXN_NOTHING && (verb < TXN_GET) == (section == TXN_IF);
}

static inline bool txn_takes (const txn_statement_t *item, txn_field_t field)
{
    return (txn_verbs[item->verb].needs | txn_verbs[item->verb].may) & TXN_BIT (field);
}

static inline bool txn_has (const txn_statement_t *item, txn_field_t field)
{
    return item->given & TXN_BIT (field);
}

// Whether the statement needs the field and does not have it, or one that stands for it.
bool txn_lacks (const txn_statement_t *item, txn_field_t field);

// Why the statement's fields cannot be combined, or NULL.
const char *txn_conflict (const txn_statement_t *item);

// A field's bytes, until self->words grows. Their data is NULL if the field is not given.
dt_bytes_t txn_bytes (const txn_t *self, const txn_statement_t *item, txn_field_t field);

// Set a number or a flag. For bytes, `value` is their offset in txn_t.words.
void txn_set (txn_statement_t *item, txn_field_t field, uint64_t value);

// Set a field to a copy of some bytes.
void txn_set_bytes (txn_t *self, txn_statement_t *item, txn_field_t field, dt_bytes_t bytes);

// Set a number, a relation, a duration or a time from its text. False if the text is invalid.
bool txn_set_text (txn_statement_t *item, txn_field_t field, dt_bytes_t word);

// Set TXN_MESSAGES as topic_batch_read does.
bool txn_set_messages (txn_t *self, txn_statement_t *item, json_t *json,
                       service_problem_t *problem);

// Append a statement, and take ownership of its batch.
void txn_add (txn_t *self, const txn_statement_t *item);

// Sending ----------------------------------------------------------------------------------------

bool txn_writes (const txn_t *self);

// The same for one branch. A marker that `once` names counts as a write.
bool txn_writes_in (const txn_t *self, txn_section_t section);

// What a numbered marker says after this branch.
txn_mark_kind_t txn_mark_of (const txn_t *self, txn_section_t section);

// The path that the node gets, in which the root has no bytes.
dt_bytes_t txn_sent_path (const txn_t *self, const txn_statement_t *item);

// Read the value of each put and condition as document_put.h does. This leaves out the directories
// whose `%types` the transaction writes itself. Also find the secret values that it moves.
void txn_read_types (txn_t *self, service_caller_t *caller);

// Mark those of them that have lost their mark. This is a second write, because a condition on `%types`
// would change which branch runs. If it fails, or `result` is NULL or uncertain, there is a note.
void txn_keep_marks (const txn_t *self, service_caller_t *caller, const dt_result_t *result);

// The caller destroys it.
dt_txn_t *txn_build (const txn_t *self);

// Call this with the transaction's result, which may be NULL. After a refusal, it directs each statement
// with a partitioned topic to the partition of its message keys, if they all have the same. True if
// there was one: build and send the transaction again. Ordinary topics thus cost no extra request.
bool txn_route (txn_t *self, dt_client_t *client, uint32_t group, const dt_result_t *result);

// Build, send and route. Returns a code, and the caller frees *result_p.
int txn_send (txn_t *self, dt_client_t *client, const dt_call_options_t *options,
              dt_result_t **result_p);

// The results of the operations in the branch that was taken.
typedef struct {
    const txn_t *txn;
    bool holds;  // The conditions were true.
    bool is_cut; // The reply has too few results.
    size_t next;
    dt_iterator_t results;
    bool is_marked;   // The marker existed, so nothing was written.
    dt_node_t marker; // If so.
} txn_results_t;

// False if `result` is NULL or has no results.
bool txn_results (txn_results_t *self, const txn_t *txn, const dt_result_t *result);

// The next operation, with its result in *each. NULL at the end.
const txn_statement_t *txn_results_next (txn_results_t *self, dt_result_t *each);

// The operation that made the transaction fail, or NULL. `result` may be NULL.
const txn_statement_t *txn_culprit (const txn_t *self, const dt_result_t *result);

#endif // TXN_H
