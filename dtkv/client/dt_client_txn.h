// dt_client_txn - more of transactions: conditions that compare, and transactions in transactions.
//
//     // Count up, unless somebody did since it was read at version 7.
//     dt_comparison_t same = {.what = DT_TXN_VERSION, .relation = DT_TXN_EQUAL, .number = 7};
//     dt_txn_compare (txn, dt_text ("app.hits"), &same);

#ifndef DT_CLIENT_TXN_H
#define DT_CLIENT_TXN_H

#include "dt_client_range.h"

#ifdef __cplusplus
extern "C" {
#endif

// What of a node.
typedef enum {
    DT_TXN_VERSION = 0,
    DT_TXN_MODIFY_INDEX = 1,
    DT_TXN_CREATE_INDEX = 2,
    DT_TXN_VALUE = 3, // byte by byte
    DT_TXN_OWNER = 4, // session
} dt_txn_what_t;

// How it stands to what is given.
typedef enum {
    DT_TXN_EQUAL = 0,
    DT_TXN_NOT_EQUAL = 1,
    DT_TXN_LESS = 2,
    DT_TXN_GREATER = 3,
} dt_txn_relation_t;

typedef struct {
    dt_txn_what_t what;
    dt_txn_relation_t relation;
    uint64_t number;  // given, but for DT_TXN_VALUE
    dt_bytes_t value; // given, for that
} dt_comparison_t;

// A condition on the node at a path. Of a node that is not there every number is 0, and it has no
// value: no comparison of one holds, "not equal" neither.
DT_PUBLIC void dt_txn_compare (dt_txn_t *self, dt_bytes_t path, const dt_comparison_t *comparison);

// The same on each of the children of the directory at `path` that are in a range, of which `from`,
// `to` and `to_end` matter. If there are none, as if there was one that is not there. More than
// a million in all ranges of a transaction are DT_BATCH_TOO_LARGE.
DT_PUBLIC void dt_txn_compare_range (dt_txn_t *self, dt_bytes_t path, const dt_range_t *range,
                                     const dt_comparison_t *comparison);

// One more operation: a transaction, which is copied. Its conditions choose among its operations,
// and are judged, as all are, by what is there before the whole begins. If one of its operations
// fails, all fail. They nest 3 deep below the outermost. Its result (dt_txn_result_next) is read
// with dt_result_txn again.
DT_PUBLIC void dt_txn_nested (dt_txn_t *self, const dt_txn_t *nested);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_TXN_H
