// txn_marker - a numbered marker: the temporary key that lets a client's writes take effect at most
// once, and in its order (docs/design/clients.md). This only builds transactions and reads values.
//
// The marker holds the client's last sequence number, a digest of that request, and its outcome.
// The number comes first and is padded, so the store compares numbers by comparing values.
// From feature level 13 on, the results of its transaction may follow, as the body of a reply.

#ifndef TXN_MARKER_H
#define TXN_MARKER_H

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client_txn.h"

#define TXN_MARKERS_PATH "once" // Each team has a directory there.

enum { TXN_MARKER_TTL_MS = 86400000, TXN_MARKER_TTL_MS_MIN = 1000, TXN_DIGEST_DIGITS = 32 };

// One numbered request.
typedef struct txn_marker {
    dt_buffer_t path; // Owned.
    uint64_t sequence;
    uint64_t ttl_ms;
    char digest[TXN_DIGEST_DIGITS + 1];
    bool
        keeps_results; // For txn_marker_guard, which must then be the last operation of its branch.
} txn_marker_t;

// These letters are stored.
typedef enum {
    TXN_MARK_DONE = 'd',
    TXN_MARK_THEN = 't', // Done, by a transaction that has an `else`.
    TXN_MARK_ELSE = 'e',
    TXN_MARK_REFUSED = 'r',
    TXN_MARK_BEGUN = 'b', // A write that cannot be part of a transaction may be under way.
} txn_mark_kind_t;

// The outcome of a request. Only a refusal has the numbers.
typedef struct {
    txn_mark_kind_t kind;
    int status, code, reason;
} txn_mark_t;

// Add an operation that writes the mark, or makes the whole transaction fail if the number has been
// used or passed. Nothing is added if `self` is NULL.
void txn_marker_guard (const txn_marker_t *self, txn_mark_kind_t kind, dt_txn_t *txn);

// The caller destroys these transactions.
//
// Write the mark, unless the number has been used or passed. In that case the conditions are true,
// and the only result is the marker.
dt_txn_t *txn_marker_seal (const txn_marker_t *self, txn_mark_t mark);
// Replace this request's TXN_MARK_BEGUN. If `mark` is NULL, its number becomes free again.
dt_txn_t *txn_marker_end (const txn_marker_t *self, const txn_mark_t *mark);

// Add the request's results to its mark, if the marker still has that.
dt_txn_t *txn_marker_add_results (const txn_marker_t *self, txn_mark_kind_t kind,
                                  dt_bytes_t results);

// If the marker, with or without a number, still has this value, make it match no request. It keeps its
// number and its expiry.
dt_txn_t *txn_marker_void (dt_bytes_t path, dt_bytes_t value);

// Whether that has been done to a marker without a number.
bool txn_marker_is_void (dt_bytes_t value);

typedef enum {
    TXN_NUMBER_FREE,
    TXN_NUMBER_OWN,   // By a copy of this request. *mark is its outcome.
    TXN_NUMBER_TAKEN, // By another request, or the marker has a later one.
    TXN_NOT_A_MARKER,
} txn_number_t;

// What a marker's value means for this request.
txn_number_t txn_marker_read (const txn_marker_t *self, dt_bytes_t value, txn_mark_t *mark);

// The results in the value of a numbered marker. They may be empty.
dt_bytes_t txn_marker_results (dt_bytes_t value);

// Whether a temporary key's value is that of a marker, with or without a number.
bool txn_marker_is_value (dt_bytes_t value);

#endif // TXN_MARKER_H
