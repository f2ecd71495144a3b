#include "dtkv/core/watch/dtkv_watch_queue.h"

#include "base/dt_assert.h"

void watch_ring_insert (watch_ring_t *before, watch_ring_t *link)
{
    dt_assert (!link->next);
    *link = (watch_ring_t){before->previous, before};
    link->previous->next = link;
    before->previous = link;
}

void watch_ring_remove (watch_ring_t *link)
{
    link->previous->next = link->next;
    link->next->previous = link->previous;
    *link = (watch_ring_t){0};
}

void watch_line_add (watch_line_t *self, watch_ring_t *stream, watch_ring_t *queue)
{
    if (!self->queue) {
        self->queue = queue;
        watch_ring_init (&self->streams);
        watch_ring_insert (queue, &self->link);
    }
    if (!stream->next) {
        watch_ring_insert (&self->streams, stream);
    }
}

void watch_line_add_first (watch_line_t *self, watch_ring_t *stream, watch_ring_t *queue)
{
    if (self->queue) {
        watch_ring_remove (&self->link);
    } else {
        watch_ring_init (&self->streams);
    }
    self->queue = queue;
    watch_ring_insert (queue->next, &self->link);
    watch_ring_insert (self->streams.next, stream);
}

void watch_line_remove (watch_line_t *self, watch_ring_t *stream)
{
    if (!stream->next) {
        return;
    }
    watch_ring_remove (stream);
    if (watch_ring_is_empty (&self->streams)) {
        watch_ring_remove (&self->link);
        self->queue = NULL;
    }
}

void watch_line_move (watch_line_t *self, watch_ring_t *queue)
{
    dt_assert (self->queue);
    watch_ring_remove (&self->link);
    watch_ring_insert (queue, &self->link);
    self->queue = queue;
}

watch_ring_t *watch_queue_turn (watch_ring_t *queue, watch_ring_t *then)
{
    if (watch_ring_is_empty (queue)) {
        return NULL;
    }
    watch_line_t *line = (watch_line_t *) queue->next;
    watch_ring_t *stream = line->streams.next;
    watch_ring_remove (stream);
    watch_ring_insert (&line->streams, stream);
    watch_line_move (line, then);
    return stream;
}
