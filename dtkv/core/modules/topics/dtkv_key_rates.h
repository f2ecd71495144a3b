// dtkv_key_rates - a queue's rows of recent starts, by the hash of their key (dtkv_queue_rate.c).
//
// It is one table of facts while it is small. A large one is divided by the top bits of the hashes, so that
// no step has to look at all rows. Whether it is divided can differ between replicas, and changes no result.

#ifndef DTKV_KEY_RATES_H
#define DTKV_KEY_RATES_H

#include "dtkv/core/modules/topics/dtkv_facts.h"

// FROZEN. Below feature level 12, the limit is PROTOCOL_LIMITED_KEYS_MAX.
enum { DTKV_KEY_RATES_MAX = 4000000, DTKV_KEY_RATES_PARTS = 1024 };

typedef struct {
    dtkv_facts_t rows;
    uint64_t oldest; // The earliest `at`, if it has rows. These times wrap around.
} dtkv_key_rates_part_t;

// A zeroed table is empty.
typedef struct {
    dtkv_key_rates_part_t *parts; // Owned.
    size_t part_count;            // 0, 1 or DTKV_KEY_RATES_PARTS.
    size_t count;                 // Of all rows,
    uint64_t digest;              // as in one table of facts.
} dtkv_key_rates_t;

// These are as in dtkv_facts.h.
void dtkv_key_rates_clear (dtkv_key_rates_t *self);
dtkv_key_rates_t dtkv_key_rates_copy (const dtkv_key_rates_t *self);
const dtkv_fact_t *dtkv_key_rates_find (const dtkv_key_rates_t *self, uint64_t id);
void dtkv_key_rates_put (dtkv_key_rates_t *self, dtkv_fact_t row);
void dtkv_key_rates_revise (dtkv_key_rates_t *self, dtkv_fact_revise_fn *revise, void *context);
void dtkv_key_rates_write (const dtkv_key_rates_t *self, dt_buffer_t *out);
bool dtkv_key_rates_read (dtkv_key_rates_t *self, const uint8_t *data, size_t count);

// Remove a row, if it is there.
void dtkv_key_rates_remove (dtkv_key_rates_t *self, uint64_t id);

// Revise the parts that have a row from `until` or earlier. A large table needs several calls for that.
void dtkv_key_rates_revise_old (dtkv_key_rates_t *self, uint64_t until, dtkv_fact_revise_fn *revise,
                                void *context);

// The earliest `at`. The table must have a row.
uint64_t dtkv_key_rates_oldest (const dtkv_key_rates_t *self);

// Whether the rows are too many for one log entry, so that moves and restores send them in pages.
bool dtkv_key_rates_is_large (const dtkv_key_rates_t *self);

// The rows of a part, even if the table is not divided. The result borrows them, and has no sums.
dtkv_facts_t dtkv_key_rates_part (const dtkv_key_rates_t *self, size_t part);

#endif // DTKV_KEY_RATES_H
