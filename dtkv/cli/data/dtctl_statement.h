// dtctl_statement - transactions as people write them: the text form of the verbs in txn.h. Pure.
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
//               / "renew" "--ttl" duration path / "publish" [ due ] [ key ] path bytes
//               / "position" [ "--topic-id" number ] path consumer number
//               / "ack" "--token" number [ "--count" number ] path consumer number
//               / "timer-set" due [ key ] [ "--keep-existing" ] path name bytes
//               / "timer-move" due [ key ] path name / "timer-cancel" [ key ] path name
//     due       = "--delay" duration / "--at" time        also with = instead of the blank
//     key       = ( "-k" / "--message-key" ) bytes
//     flags     = those in dtctl_statement.c whose fields the verb takes
//
// "--messages" with a JSON array stands for the key and the bytes of publish and timer-set.
//
// `if` begins the conditions, `then` what is done if all of them hold, `else` what is done
// otherwise, in this order and each of them optional; what stands before any of them belongs to
// `then`. A quoted word is never a flag.

#ifndef DTCTL_STATEMENT_H
#define DTCTL_STATEMENT_H

#include "dtkv/service/txn/txn.h"

typedef struct {
    txn_t txn;
    txn_section_t section; // being read
    char separator;        // of the cells of all lines; 0: each tells (dtctl_row.h)
} dtctl_statements_t;

// What is wrong and where.
typedef struct {
    uint64_t line;     // from 1; JSON: of the text, or 0 if an item is wrong
    size_t column;     // from 1; 0: unknown
    char problem[340]; // text
} dtctl_statement_problem_t;

// Begin without a statement.
void dtctl_statements_init (dtctl_statements_t *self);

// Free what the statements hold.
void dtctl_statements_deinit (dtctl_statements_t *self);

// Add one line of the text form. DT_ERR_INVALID: *problem says why; what was added before stays.
int dtctl_statements_line (dtctl_statements_t *self, const void *data, size_t bytes, uint64_t line,
                           dtctl_statement_problem_t *problem);

// Add a whole text, JSON (txn_json.h) if its first character that is no blank is `{`. Errors as above.
int dtctl_statements_parse (dtctl_statements_t *self, const void *data, size_t bytes,
                            dtctl_statement_problem_t *problem);

// Append a statement in the text form, without its section and a newline; it reads back as the
// same.
void dtctl_statement_write (const txn_t *txn, const txn_statement_t *item, dt_buffer_t *out);

#endif // DTCTL_STATEMENT_H
