// watch_judge - is what a watcher was told what happened?
//
// Judges the pushes of one stream against the truth, as they come or later from a recording. What
// it holds them to, by the names of etcd's own checks [JEP-7]:
//
//     ordered       changes come in the order of the log
//     unique        none comes twice
//     atomic        an entry's changes come in one push, or a row of pushes marked as such
//     reliable      none is left out
//     resumable     that holds over lost connections and for any start
//     bookmarkable  what the reply's index says was sent was sent
//     previous      the node as it was before
//     creation      a node told with version 1 was not there before
//     filter        nothing that was not asked for, and values only where they were
//
// In mode `latest` a change may be left out if a newer one of its node had happened. Initial state
// is complete, and of one index.

#ifndef WATCH_JUDGE_H
#define WATCH_JUDGE_H

#include "tests/watch/watch_truth.h"

enum { WATCH_JUDGE_PATH_MAX = 64 };

// A watch as it is asked for (docs/internals/PROTOCOL.md, "Watches").
typedef struct {
    uint32_t id; // never used again for another watch of the same stream
    char path[WATCH_JUDGE_PATH_MAX];
    uint32_t depth;
    uint32_t filters;
    bool latest;
    bool falls_back; // overflow 1
    bool initial;
    bool pieces; // it is alone in its stream, and may end or begin anew within an entry
} watch_wanted_t;

typedef struct watch_judge watch_judge_t;

// What has become of a watch.
typedef enum {
    WATCH_UNKNOWN, // it was not added, or removed
    WATCH_INITIAL, // its state is not complete
    WATCH_LIVE,    //
    WATCH_ENDED,   // by the node; it may be added again
} watch_standing_t;

// No stream; the truth is borrowed and may grow.
watch_judge_t *watch_judge_new (const watch_truth_t *truth);
void watch_judge_destroy (watch_judge_t **self_p);

// A stream was opened. Watches there were have to be added again.
void watch_judge_opened (watch_judge_t *self);

// A watch was added: changes by entries after `after` are for it, or its state and then changes.
void watch_judge_added (watch_judge_t *self, const watch_wanted_t *wanted, uint64_t after);

// A watch was removed by the client.
void watch_judge_removed (watch_judge_t *self, uint32_t id);

// A push arrived: the reply's index and body. False: pushes before it were lost, or it is
// malformed; the stream is of no use any more.
bool watch_judge_push (watch_judge_t *self, uint64_t index, const uint8_t *body, size_t bytes);

watch_standing_t watch_judge_standing (const watch_judge_t *self, uint32_t id);

// From which index on a watch is to be added again so that it misses nothing and hears nothing
// twice. Only of one that is live or ended.
uint64_t watch_judge_resume (const watch_judge_t *self, uint32_t id);

// Up to which entry everything was sent, of all watches that are live.
uint64_t watch_judge_bookmark (const watch_judge_t *self);

// How many changes it has compared.
uint64_t watch_judge_told (const watch_judge_t *self);

// The first thing found wrong, its rule first; NULL: nothing so far.
const char *watch_judge_failure (const watch_judge_t *self);

#endif // WATCH_JUDGE_H
