// key_table - which public keys are let in, and as whom. Pure.
//
// One table for each kind of listener (zap_rules.h). Whoever changes who is let in makes a new
// table and gives it away whole: a connection is never judged by half a change.

#ifndef KEY_TABLE_H
#define KEY_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "transport/security/curve_key.h"

typedef enum {
    KEY_REFUSED, // for good: who asks does not come again by itself
    KEY_LATER,   // not known yet: who asks tries again
    KEY_LET_IN,
} key_verdict_t;

typedef struct {
    curve_key_t key;
    uint64_t number;
} key_entry_t;

// All zero: empty, and refuses everybody.
typedef struct {
    key_entry_t *entries; // owned, ascending by key
    size_t count;
    size_t capacity;
    key_verdict_t others; // what keys get that are not there; let in, they have their own number
    // If it is set, it decides instead, and a key is let in with its own number.
    bool (*admits) (void *argument, const curve_key_t *key);
    void *argument;
} key_table_t;

void key_table_deinit (key_table_t *self);

// Let a key in as a number; one that is there gets the new number.
void key_table_put (key_table_t *self, const curve_key_t *key, uint64_t number);

// Judge a key. *number is set if it is let in.
key_verdict_t key_table_judge (const key_table_t *self, const curve_key_t *key, uint64_t *number);

#endif // KEY_TABLE_H
