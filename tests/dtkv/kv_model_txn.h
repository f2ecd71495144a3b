// kv_model_txn - the model's transactions, in a file of their own: what it and the rest of the
// model ask of each other.

#ifndef KV_MODEL_TXN_H
#define KV_MODEL_TXN_H

#include "tests/dtkv/kv_model.h"
#include "tests/dtkv/kv_model_body.h"

// Of kv_model_txn.c. Check: 0, or the code to answer. Run: the code; the reply must not go beyond
// `end`; what was done before a failure is for the caller to take back. Conditions are judged by a
// copy from before, and may look at so many children of ranges.
int kv_model_txn_check (const kv_model_t *model, const dtkv_limits_t *limits,
                        const kv_object_t *body);
bool kv_model_txn_writes (const kv_object_t *body);
int kv_model_txn_run (kv_model_t *model, const kv_model_t *before, uint64_t looks,
                      const kv_object_t *body, size_t end, dt_buffer_t *reply);

// Of kv_model_request.c.
enum { KV_MODEL_FACT_OWNER = 8 };

typedef struct {
    bool directory;
    bool is_mounted; // It is a mount point, at a feature level that treats one as a directory.
    msgpack_slice_t name;
    msgpack_slice_t value;
    uint64_t numbers[9]; // by kind of condition, and the owner
} kv_model_facts_t;

// A true condition on a directory, which covers what is below it up to an index.
typedef struct {
    msgpack_slice_t path;
    uint64_t index;
    bool has_children; // and up to the creation of the newest child
    bool is_bound;     // It also covers a move.
} kv_model_tested_t;

// Add a true condition to a list of those, if it is one. `bound`: what the modify index is less than; or 0.
void kv_model_txn_note (const kv_model_t *self, msgpack_slice_t path, uint64_t bound,
                        bool has_children, dt_buffer_t *tested);
// Have recursive removals heed such a list, until the next call.
void kv_model_txn_heed (kv_model_t *self, dt_buffer_t tested);

int kv_model_txn_decode (const kv_model_t *self, uint16_t operation, const kv_object_t *body);
// `before`: bytes of the whole reply that come before this one's.
int kv_model_txn_operation (kv_model_t *self, uint16_t operation, const kv_object_t *body,
                            size_t before, dt_buffer_t *reply);
bool kv_model_txn_facts (const kv_model_t *self, msgpack_slice_t path, kv_model_facts_t *facts);
// Child number i of a directory. False: there are no more.
bool kv_model_txn_child (const kv_model_t *self, msgpack_slice_t path, size_t i,
                         kv_model_facts_t *facts);
bool kv_model_txn_token (const kv_model_t *self, msgpack_slice_t path, uint64_t token);
int kv_model_txn_path (const kv_model_t *self, msgpack_slice_t path);

#endif // KV_MODEL_TXN_H
