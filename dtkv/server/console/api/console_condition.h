// console_condition - what If-Match and If-None-Match ask of a key [RFC 9110 13.1]. Pure.
//
// A key's entity tag is the index of its last change, in quotes. A request may leave the quotes out.
// A directory's tag is the index at which it was read, so that it can cover what is below it.

#ifndef CONSOLE_CONDITION_H
#define CONSOLE_CONDITION_H

#include <stdbool.h>
#include <stdint.h>

// The headers as they were sent, repeated lines joined by commas; NULL: not sent.
typedef struct {
    const char *match;
    const char *none_match;
} console_condition_t;

typedef enum {
    CONSOLE_HOLDS,
    CONSOLE_FAILS,      // 412
    CONSOLE_SAME_AS_IS, // 304: who reads has it already
} console_verdict_t;

// What the headers make of a request for a key that was changed last at this index; 0: there is none.
// `reads`: the request is GET or HEAD.
console_verdict_t console_condition_judge (const console_condition_t *self, uint64_t index,
                                           bool reads);

// The highest index among the strong tags of If-Match that is not above `limit`; or 0.
uint64_t console_condition_highest (const console_condition_t *self, uint64_t limit);

// Whether a header's text consists of entity tags and stars only, and has at least one.
bool console_condition_is_list (const char *text);

// Whether a header's text has a star and something else, which the star would hide.
bool console_condition_mixes_star (const char *text);

#endif // CONSOLE_CONDITION_H
