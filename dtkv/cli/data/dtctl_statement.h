// dtctl_statement - transactions as people write them: the text form and the JSON form. Pure.
//
// Text, a line each; words, quotes and comments are those of dtctl_words.h, or lines are rows of a
// table (dtctl_row.h). Verbs may be in capitals:
//
//     statement = [ "if" / "then" / "else" ] [ condition / operation ]
//     condition = "exists" path / "absent" path / "value" compared bytes / "version" compared number
//               / "index" compared number / "create-index" compared number / "owner" compared number
//               / "child-version" path number / "lock" path token
//               / "topic-end" path number / "position" path consumer number
//     compared  = [ "--children" ] path [ "=" / "!=" / "<" / ">" ]
//     operation = "get" path / "ls" [ "-r" ] path / "put" flags path bytes / "rm" flags path
//               / "mkdir" flags path / "mv" [ "-p" ] path path / "incr" flags path [ number ]
//               / "publish" [ due ] [ key ] path bytes / "position" path consumer number
//               / "timer-set" due [ key ] [ "--keep-existing" ] path name bytes
//               / "timer-move" due [ key ] path name / "timer-cancel" [ key ] path name
//     due       = "--delay" duration / "--at" time        also with = instead of the blank
//     key       = ( "-k" / "--message-key" ) bytes
//     flags     = *( "-p" / "-r" / "--previous" / "--attach=" session )
//                 behind the verb; -r for rm, --attach for put, -p for the others
//
// `if` begins the conditions, `then` what is done if all of them hold, `else` what is done
// otherwise, in this order and each of them optional; what stands before any of them belongs to
// `then`. A quoted word is never a flag.
//
// JSON: { "if": [ item ... ], "then": [ item ... ], "else": [ item ... ] }, an item being an object
//
//     { "verb": "put", "path": bytes, "value": bytes, "to": bytes, "number": n,
//       "parents": bool, "recursive": bool, "previous": bool, "attach": n, "relation": "<",
//       "children": bool, "consumer": bytes, "name": bytes, "key": bytes, "delay": "10m",
//       "at": "2031-05-01T09:00:00Z", "keep_existing": bool }
//
// with what its verb needs; bytes = "text" / { "base64": "..." } / { "hex": "..." } (as -o json
// gives them: "text" beside them is not looked at), n = a number or a string of digits.

#ifndef DTCTL_STATEMENT_H
#define DTCTL_STATEMENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "dtkv/cli/text/dtctl_parse.h"

typedef enum {
    DTCTL_SECTION_IF,
    DTCTL_SECTION_THEN,
    DTCTL_SECTION_ELSE,
} dtctl_section_t;

typedef enum {
    DTCTL_IF_EXISTS,
    DTCTL_IF_ABSENT,
    DTCTL_IF_VALUE,
    DTCTL_IF_VERSION,
    DTCTL_IF_INDEX,
    DTCTL_IF_CREATE_INDEX,
    DTCTL_IF_CHILD_VERSION,
    DTCTL_IF_OWNER,
    DTCTL_IF_TOPIC_END,
    DTCTL_IF_POSITION,
    DTCTL_IF_LOCK,
    DTCTL_DO_GET,
    DTCTL_DO_LIST,
    DTCTL_DO_PUT,
    DTCTL_DO_REMOVE,
    DTCTL_DO_MKDIR,
    DTCTL_DO_MOVE,
    DTCTL_DO_INCREMENT,
    DTCTL_DO_PUBLISH,
    DTCTL_DO_POSITION,
    DTCTL_DO_TIMER_SET,
    DTCTL_DO_TIMER_MOVE,
    DTCTL_DO_TIMER_CANCEL,
    DTCTL_VERBS,
} dtctl_verb_t;

// How a node is compared. Without a word for it, only what is there can be equal.
typedef enum {
    DTCTL_IS,
    DTCTL_EQUAL,
    DTCTL_NOT_EQUAL,
    DTCTL_LESS,
    DTCTL_GREATER,
    DTCTL_RELATIONS,
} dtctl_relation_t;

enum { DTCTL_STATEMENTS_MAX = 100000 };

// One condition or operation. What it names lies in dtctl_statements_t.words.
typedef struct {
    dtctl_section_t section;
    dtctl_verb_t verb;
    bool parents;
    bool recursive;
    bool previous;
    bool children; // the condition is on all children of the path
    dtctl_relation_t relation;
    uint64_t attach; // session of a put; 0: none
    size_t path_at;
    size_t path_bytes;
    size_t value_at; // value, consumer, or the path to move to
    size_t value_bytes;
    uint64_t number; // of a condition; of incr the delta, as int64_t
    uint64_t line;   // where it stood, from 1; in JSON its place in its list
    size_t name_at;  // Of a timer.
    size_t name_bytes;
    size_t key_at; // Of a message, if has_key.
    size_t key_bytes;
    dtctl_due_t due;
    bool has_key;
    bool keep_existing;
} dtctl_statement_t;

typedef struct {
    dtctl_statement_t *items; // conditions, then, else; owned
    size_t count;
    size_t capacity;
    dt_buffer_t words;       // owned
    dtctl_section_t section; // being read
    bool has_else;           // there is an else, perhaps an empty one
    char separator;          // of the cells of all lines; 0: each tells (dtctl_row.h)
} dtctl_statements_t;

// What is wrong and where.
typedef struct {
    uint64_t line;     // from 1; JSON: of the text, or 0 if an item is wrong
    size_t column;     // from 1; 0: unknown
    char problem[200]; // text
} dtctl_statement_problem_t;

// Begin without a statement.
void dtctl_statements_init (dtctl_statements_t *self);

// Free what the statements hold.
void dtctl_statements_deinit (dtctl_statements_t *self);

// Add one line of the text form. DT_ERR_INVALID: *problem says why; what was added before stays.
int dtctl_statements_line (dtctl_statements_t *self, const void *data, size_t bytes, uint64_t line,
                           dtctl_statement_problem_t *problem);

// Add a whole text, JSON if its first character that is no blank is `{`. Errors as above.
int dtctl_statements_parse (dtctl_statements_t *self, const void *data, size_t bytes,
                            dtctl_statement_problem_t *problem);

// Add a transaction in its JSON form (dtctl_statement_json.c). Errors as above.
int dtctl_statements_json (dtctl_statements_t *self, const void *data, size_t bytes,
                           dtctl_statement_problem_t *problem);

// Append a statement in the text form, without its section and a newline; it reads back as the
// same.
void dtctl_statement_write (const dtctl_statements_t *self, const dtctl_statement_t *item,
                            dt_buffer_t *out);

// The name of a verb: "put". The verb of a name, DTCTL_VERBS if there is none. The section
// decides between a condition and an operation of the same name.
const char *dtctl_verb_name (dtctl_verb_t verb);
dtctl_verb_t dtctl_verb_find (const char *name, size_t bytes, dtctl_section_t section);

// What a verb needs besides its path: a value (or second path), a number, and which flags it takes.
typedef struct {
    bool value;
    bool number;
    bool number_optional; // and signed
    bool parents;
    bool recursive;
    bool previous;
    bool compares; // a relation, and --children
    bool attach;
    bool consumer; // the value is the name of one
    bool timer;    // A timer's name follows the path.
    bool due;      // It takes --delay or --at. With `timer`, it needs one of them.
    bool key;
    bool keep_existing;
} dtctl_verb_needs_t;
dtctl_verb_needs_t dtctl_verb_needs (dtctl_verb_t verb);

// The word of a relation: "<"; of DTCTL_IS none. The relation of a word, DTCTL_RELATIONS if there is
// none.
const char *dtctl_relation_name (dtctl_relation_t relation);
dtctl_relation_t dtctl_relation_find (const char *name, size_t bytes);

// True for conditions.
static inline bool dtctl_verb_is_condition (dtctl_verb_t verb)
{
    return verb <= DTCTL_IF_LOCK;
}

// Put an item behind the others. False: there are DTCTL_STATEMENTS_MAX already.
bool dtctl_statements_add (dtctl_statements_t *self, const dtctl_statement_t *item);

#endif // DTCTL_STATEMENT_H
