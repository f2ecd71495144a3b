// dtkv_watch_queue - a queue of streams in which clients take turns.
//
// A queue is a ring of lines, one for each client that has streams waiting. A line is a ring of those
// streams. A client with ten thousand streams therefore gets no more turns than a client with one.
// Part of dtkv_watch: nobody else includes it.

#ifndef DTKV_WATCH_QUEUE_H
#define DTKV_WATCH_QUEUE_H

#include <stdbool.h>
#include <stddef.h>

typedef struct watch_ring watch_ring_t;

// The head of a ring, or a member of an item's struct. An item that is in no ring is all zero.
struct watch_ring {
    watch_ring_t *previous, *next;
};

// All zero: no stream is waiting.
typedef struct {
    watch_ring_t link;    // In the queue.
    watch_ring_t streams; // The head of the streams' ring.
    watch_ring_t *queue;  // The queue that the line is in. NULL if it has no streams.
} watch_line_t;

static inline void watch_ring_init (watch_ring_t *head)
{
    head->previous = head->next = head;
}

static inline bool watch_ring_is_empty (const watch_ring_t *head)
{
    return head->next == head;
}

// Insert an item before another. Before the head is the end of the ring.
void watch_ring_insert (watch_ring_t *before, watch_ring_t *link);
void watch_ring_remove (watch_ring_t *link);

// Add a stream at the end of its line, unless it is there. An empty line joins the end of `queue`.
void watch_line_add (watch_line_t *self, watch_ring_t *stream, watch_ring_t *queue);

// Add a stream that is not waiting so that it has the next turn of `queue`.
void watch_line_add_first (watch_line_t *self, watch_ring_t *stream, watch_ring_t *queue);

// Remove a stream, if it is waiting.
void watch_line_remove (watch_line_t *self, watch_ring_t *stream);

// Move a line that has streams to the end of a queue.
void watch_line_move (watch_line_t *self, watch_ring_t *queue);

// The stream whose turn it is; NULL if the queue is empty. The stream moves to the end of its line, and
// the line to the end of `then`, which may be the same queue.
watch_ring_t *watch_queue_turn (watch_ring_t *queue, watch_ring_t *then);

#endif // DTKV_WATCH_QUEUE_H
