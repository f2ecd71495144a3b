// etcd_writes - which keys a transaction has written, in its order, and what follows from that for a range
// that stood between its writes and was too long to come with its answer. Pure.
//
// The store remembers the moments before and after a transaction, none within it. But a transaction of etcd
// writes no key twice, except for removing it again. So the range has seen each key as it was before the
// transaction if only later operations wrote it, and else as it is afterwards:
//
//     keys       a  b  c  d  e  f
//     earlier       [  )                  put b
//     later               [     )         delete d .. f
//     read       after    before  after

#ifndef ETCD_WRITES_H
#define ETCD_WRITES_H

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client_range.h"

// Zeroed: there are none.
typedef struct {
    dt_buffer_t spans;
    dt_buffer_t names; // their bounds
    size_t count;
} etcd_writes_t;

void etcd_writes_deinit (etcd_writes_t *self);

// The next operation wrote the names in this range.
void etcd_writes_add (etcd_writes_t *self, const dt_range_t *range);

// Shorten a range that was read behind the first `earlier` writes, at the end towards which it is read, to
// the names that are of one moment. It points into *self then. True: that moment is before the transaction.
bool etcd_writes_narrow (const etcd_writes_t *self, size_t earlier, dt_range_t *range);

#endif // ETCD_WRITES_H
