// dt_client_txn - comparisons as conditions of a transaction, and nested transactions.
//
//     // Continue only if the key is still at version 7.
//     dt_comparison_t same = {.what = DT_TXN_VERSION, .relation = DT_TXN_EQUAL, .number = 7};
//     dt_txn_compare (txn, dt_text ("app.hits"), &same);

#ifndef DT_CLIENT_TXN_H
#define DT_CLIENT_TXN_H

#include "dt_client_range.h"

#ifdef __cplusplus
extern "C" {
#endif

// The property of a key that is compared.
typedef enum {
    DT_TXN_VERSION = 0,
    DT_TXN_MODIFY_INDEX = 1,
    DT_TXN_CREATE_INDEX = 2,
    DT_TXN_VALUE = 3, // byte by byte
    DT_TXN_OWNER = 4, // the id of the session
} dt_txn_what_t;

// The comparison operator. The property is on its left, and the given operand on its right.
typedef enum {
    DT_TXN_EQUAL = 0,
    DT_TXN_NOT_EQUAL = 1,
    DT_TXN_LESS = 2,
    DT_TXN_GREATER = 3,
} dt_txn_relation_t;

typedef struct {
    dt_txn_what_t what;
    dt_txn_relation_t relation;
    uint64_t number;  // the operand, except for DT_TXN_VALUE
    dt_bytes_t value; // the operand for DT_TXN_VALUE
} dt_comparison_t;

// Add a condition on the key or directory at `path`. If it does not exist, all its numbers are 0
// and it has no value: every comparison of the value is false, even "not equal".
DT_PUBLIC void dt_txn_compare (dt_txn_t *self, dt_bytes_t path, const dt_comparison_t *comparison);

// Add a condition that must hold for every child of the directory `path` in a range. Only `from`,
// `to` and `to_end` of the range are used. An empty range is treated like one key that does not
// exist. If all ranges of a transaction together have more than a million children, it fails with
// DT_BATCH_TOO_LARGE.
DT_PUBLIC void dt_txn_compare_range (dt_txn_t *self, dt_bytes_t path, const dt_range_t *range,
                                     const dt_comparison_t *comparison);

// Add a copy of the transaction `nested` as one operation. Its conditions choose which of its
// operations run. Like all conditions, they are evaluated on the state before the outermost
// transaction begins. If one of its operations fails, the whole transaction fails. Up to 3 levels
// may be nested below the outermost transaction. Get its result with dt_txn_result_next, and read
// that with dt_result_txn.
DT_PUBLIC void dt_txn_nested (dt_txn_t *self, const dt_txn_t *nested);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_TXN_H
