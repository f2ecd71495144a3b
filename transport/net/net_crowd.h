// net_crowd - the groups that write, and whether the next writes of one of them are worth sending.
//
// The way of a batch of writes through raft, log and disk costs more than what a few writes add to
// it. While many groups write, enough batches are on their way without the next one of a group, so
// that one stays behind, for more writes to join it (docs/design/threads.md):
//
//  - until the group's writes that are on their way are answered;
//  - then for a moment, while this thread has other things to do, until there are as many as were
//    answered: clients often send the next ones at once.
//
// Pure: time comes in.

#ifndef NET_CROWD_H
#define NET_CROWD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct net_writer net_writer_t;

// A part of a group; all zero: it has no writes on their way.
struct net_writer {
    size_t writes;                 // on their way
    uint32_t last_count;           // in the last batch of them
    int64_t answered_ns;           // when some were answered last
    int64_t since_ns;              // nothing has happened since then; 0: it is not of the crowd
    net_writer_t *older, *younger; // neighbours in it
};

// All zero: nobody writes.
typedef struct {
    net_writer_t *oldest; // nothing has happened there for longest
    net_writer_t *youngest;
    uint32_t count;
    bool always; // as if there were many: for the simulator
} net_crowd_t;

enum { NET_CROWD_FEW = 8, NET_BATCH_FULL_BYTES = 64 * 1024 };

// A batch of so many writes was sent.
void net_crowd_sent (net_crowd_t *self, net_writer_t *writer, uint32_t count, int64_t now_ns);

// So many were answered.
void net_crowd_answered (net_crowd_t *self, net_writer_t *writer, size_t count, int64_t now_ns);

// The group goes away.
void net_crowd_leave (net_crowd_t *self, net_writer_t *writer);

// Groups where nothing has happened for a second do not count any more: a disk that stands still
// must not make those on others wait.
void net_crowd_pass_stuck (net_crowd_t *self, int64_t now_ns);

// What a group could send now.
typedef struct {
    uint32_t count; // writes
    size_t bytes;   // in them
    bool idle;      // this thread has nothing else to do
    int64_t now_ns;
    bool shares_syncs; // Then only the processor gains from waiting.
} net_offer_t;

// Whether it is to wait.
bool net_crowd_waits (const net_crowd_t *self, const net_writer_t *writer,
                      const net_offer_t *offer);

#endif // NET_CROWD_H
