// dt_client_producer - named producers: publishing exactly once across restarts of a program.
//
//     dt_producer_t *producer = NULL;
//     int code = dt_producer_open (client, path, dt_text ("import-may"), NULL, &producer, NULL);
//     while (code == DT_SUCCESS && dt_producer_sequence (producer) < count) {
//         const dt_message_t *next = &messages[dt_producer_sequence (producer)];
//         code = dt_producer_publish (producer, next, 1, dt_text (NULL), NULL, NULL);
//     }
//     dt_producer_close (&producer);
//
// `path` is the topic's path. Codes, options and results are as in dt_client.h. All writes accept
// guards. A name has 1 to 255 bytes and no dots, and does not begin with @.

#ifndef DT_CLIENT_PRODUCER_H
#define DT_CLIENT_PRODUCER_H

#include "dt_client_queue.h"

#ifdef __cplusplus
extern "C" {
#endif

#define DT_CHECKPOINT_BYTES_MAX  256
#define DT_PRODUCER_DIGEST_BYTES 8
#define DT_NO_OFFSET                                                                               \
    UINT64_MAX // The offset of a message that a call is not known to have published.

// Use a producer from one thread at a time, and not in callbacks.
typedef struct dt_producer dt_producer_t;

// Create the producer, or take it over from the previous process with this name. Sets *self_p on
// success; *result_p is then NULL. `options` apply to its publishes too. The client, and the guards
// in `options`, must stay valid until the producer is closed.
DT_PUBLIC int dt_producer_open (dt_client_t *client, dt_bytes_t path, dt_bytes_t name,
                                const dt_call_options_t *options, dt_producer_t **self_p,
                                dt_result_t **result_p);

// The number of the next message, which is how many have been published under this name.
DT_PUBLIC uint64_t dt_producer_sequence (const dt_producer_t *self);

// The checkpoint that belongs to that number. Its data is NULL if there is none. It is valid until
// the next publish.
DT_PUBLIC dt_bytes_t dt_producer_checkpoint (const dt_producer_t *self);

// The highest sequence of any partition. Up to there, the producer must get the same messages as
// before. They have been compared only once dt_producer_sequence has reached this number.
DT_PUBLIC uint64_t dt_producer_replay_until (const dt_producer_t *self);

// This number changes each time the name is opened. In a partitioned topic, it is that of partition 0.
DT_PUBLIC uint64_t dt_producer_epoch (const dt_producer_t *self);

// Publish 1 to batch_items_max messages together with a checkpoint. If its data is NULL, the previous
// checkpoint is erased. An empty batch is refused, so it cannot advance the checkpoint.
// Failed nodes and lost sessions are retried until the timeout. `offsets` is NULL, or gets an
// offset or DT_NO_OFFSET for each message. On success, *result_p is NULL.
//   DT_OUT_OF_SEQUENCE  Other messages have been published under these numbers.
//   DT_FENCED           The name has been opened again or removed, or a guard is lost.
//   DT_OUTCOME_UNKNOWN  The producer is in doubt, since this call or an earlier one. If only some
//                       partitions took the batch, *result_p has the code of one that did not.
DT_PUBLIC int dt_producer_publish (dt_producer_t *self, const dt_message_t *messages, size_t count,
                                   dt_bytes_t checkpoint, uint64_t *offsets,
                                   dt_result_t **result_p);

// Whether a failed publish may have taken effect, wholly or in some partitions. The producer then
// refuses to publish. Open it again, and continue with the same messages from its sequence on.
DT_PUBLIC bool dt_producer_in_doubt (const dt_producer_t *self);

// The first partition that has failed in the last publish, or the topic if it has no partitions.
// Empty if none has failed. It is valid until the producer is closed.
DT_PUBLIC dt_bytes_t dt_producer_failed_topic (const dt_producer_t *self);

// Free a producer and null the pointer. Accepts NULL. The topic still remembers the name.
DT_PUBLIC void dt_producer_close (dt_producer_t **self_p);

// Managing producers -----------------------------------------------------------------------------

// Its bytes point into the result.
typedef struct {
    dt_bytes_t name;
    uint64_t epoch;
    uint64_t sequence;
    dt_bytes_t checkpoint; // Its data is NULL if there is none.
    uint64_t time_ms;      // When it was last opened or has last published, since 1970.
    // See docs/internals/PROTOCOL.md, "Partitions". Its data is NULL if there is none.
    dt_bytes_t digest;
} dt_producer_info_t;

// Call `visit` on this thread for each producer in the order of their names, until it returns false.
// After a failure the listing is incomplete. On success, *result_p is NULL.
typedef bool (dt_producer_visit_t) (void *user, const dt_producer_info_t *producer);
DT_PUBLIC int dt_client_producer_list (dt_client_t *self, dt_bytes_t path,
                                       dt_producer_visit_t *visit, void *user,
                                       const dt_call_options_t *options, dt_result_t **result_p);

// List one page of the producers after the name `after`, which is empty for the first page.
// `items_max` 0 is the node's limit.
DT_PUBLIC int dt_client_producer_page (dt_client_t *self, dt_bytes_t path, dt_bytes_t after,
                                       uint32_t items_max, const dt_call_options_t *options,
                                       dt_result_t **result_p);
DT_PUBLIC int dt_client_producer_page_async (dt_client_t *self, dt_bytes_t path, dt_bytes_t after,
                                             uint32_t items_max, const dt_call_options_t *options,
                                             dt_callback_t *callback, void *user);
DT_PUBLIC bool dt_result_producers (const dt_result_t *result, dt_iterator_t *iterator, bool *more);
DT_PUBLIC bool dt_producer_info_next (dt_iterator_t *iterator, dt_producer_info_t *producer);

// Forget a producer. Its messages stay.
DT_PUBLIC int dt_client_producer_remove (dt_client_t *self, dt_bytes_t path, dt_bytes_t name,
                                         const dt_call_options_t *options, dt_result_t **result_p);
DT_PUBLIC int dt_client_producer_remove_async (dt_client_t *self, dt_bytes_t path, dt_bytes_t name,
                                               const dt_call_options_t *options,
                                               dt_callback_t *callback, void *user);

// The requests of a producer ---------------------------------------------------------------------
//
// For programs that cannot block. docs/internals/PROTOCOL.md, "Named producers", says how to
// combine them.

DT_PUBLIC int dt_client_producer_open_async (dt_client_t *self, dt_bytes_t path, dt_bytes_t name,
                                             const dt_call_options_t *options,
                                             dt_callback_t *callback, void *user);
DT_PUBLIC bool dt_result_producer (const dt_result_t *result, dt_producer_info_t *producer);

typedef struct {
    dt_bytes_t name;
    uint64_t epoch;
    uint64_t sequence;
    uint64_t next_sequence;
    dt_bytes_t checkpoint; // There is none if its data is NULL.
    const dt_message_t *messages;
    size_t count;      // It may be 0.
    dt_bytes_t digest; // DT_PRODUCER_DIGEST_BYTES, or none if its data is NULL.
} dt_producer_batch_t;

// dt_result_offset gives the first offset, also after DT_DUPLICATE. After DT_OUT_OF_SEQUENCE, it
// gives the expected sequence.
DT_PUBLIC int dt_client_producer_publish_async (dt_client_t *self, dt_bytes_t path,
                                                const dt_producer_batch_t *batch,
                                                const dt_call_options_t *options,
                                                dt_callback_t *callback, void *user);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_PRODUCER_H
