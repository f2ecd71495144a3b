// dtkv_topic_export - writes the records that bring a subtree's topics to another group.
//
// It works in rounds. A round takes a reference to each topic, as a snapshot does, and sends how the
// topics differ from those of the round before. The store changes only copies of such topics, so two
// equal pointers mean that nothing has changed. The records are those of dtkv_topic_import.h.

#ifndef DTKV_TOPIC_EXPORT_H
#define DTKV_TOPIC_EXPORT_H

#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "raft/session/dtkv_session.h"

typedef struct dtkv_topic_export dtkv_topic_export_t;

// All arguments are borrowed. `top` is the subtree's path.
dtkv_topic_export_t *dtkv_topic_export_new (const dtkv_topics_t *topics,
                                            const dtkv_sessions_t *sessions,
                                            const dt_buffer_t *top);
void dtkv_topic_export_destroy (dtkv_topic_export_t **self_p);

// Fill the page with about `bytes_max` of records. Returns true when it is ready. Otherwise it has
// appended the body of a topic_read to `request`: call it again after that read, whatever its result.
bool dtkv_topic_export_fill (dtkv_topic_export_t *self, size_t bytes_max, dt_buffer_t *request);

// Add the reply to that read, if it has succeeded.
void dtkv_topic_export_add_messages (dtkv_topic_export_t *self, msgpack_slice_t reply);

typedef struct {
    dt_buffer_t records; // The caller frees them.
    bool is_behind;      // The round is not finished, or has taken more than this page.
    bool is_gaining;     // The rounds get shorter, so clients need not be held back.
    bool is_current;     // With these records, the target has the topics as they are now.
} dtkv_topic_page_t;

// Take the page that is ready.
dtkv_topic_page_t dtkv_topic_export_take_page (dtkv_topic_export_t *self);

#endif // DTKV_TOPIC_EXPORT_H
