// dt_client_queue - topics: ordered, durable messages that share transactions with keys.
//
//     dt_message_t message = {.value = dt_text ("photo-17.jpg")};
//     uint64_t offset;
//     int code = dt_client_publish (client, dt_text ("jobs.resize"), &message, NULL, &offset, NULL);
//
// A topic's messages have consecutive offsets, starting at 0. A consumer is a name under which the
// topic stores a position: the offset of the next message to read.
//
// Codes, options and results are as in dt_client.h. All writes accept guards. A path that exists
// but is not a topic gives DT_NOT_TOPIC. Where a call takes a `topic_id` other than 0, it gives
// DT_NOT_FOUND if the topic has been removed and added again since it had that id.

#ifndef DT_CLIENT_QUEUE_H
#define DT_CLIENT_QUEUE_H

#include "dt_client.h"

#ifdef __cplusplus
extern "C" {
#endif

// Topics -----------------------------------------------------------------------------------------

#define DT_UNCHANGED       UINT64_MAX // A setting that keeps its value.
#define DT_TOPIC_UNCHANGED {DT_UNCHANGED, DT_UNCHANGED, DT_UNCHANGED, DT_UNCHANGED, DT_UNCHANGED}

// When a topic deletes messages. With all settings 0, it keeps them until it is trimmed.
typedef struct {
    uint64_t keep_ms;          // Delete older messages. At least 1000.
    uint64_t max_bytes;        // The limit on the topic's size. At least 65536.
    uint64_t max_messages;     // The limit on the number of messages.
    uint64_t until_consumed;   // 1: delete the messages that all consumers have passed.
    uint64_t refuse_when_full; // 1: at a limit, refuse new messages instead of deleting old ones.
} dt_topic_settings_t;

typedef struct {
    uint64_t id;      // A topic that is removed and added again has a new id.
    uint64_t first;   // The offset of the oldest message.
    uint64_t end;     // The offset that the next message will get.
    uint64_t bytes;   // The size that max_bytes limits.
    uint64_t time_ms; // When the newest message was published, since 1970.
    dt_topic_settings_t settings;
    dt_iterator_t consumers; // For dt_consumer_next. It points into the result.
    uint64_t timers;         // The number of its timers.
    uint64_t producers;      // The number of its named producers.
    dt_bytes_t
        source; // Of a change feed, and otherwise its data is NULL. It points into the result.
} dt_topic_t;

#define DT_QUEUE_UNCHANGED                                                                         \
    {DT_UNCHANGED, DT_UNCHANGED, DT_UNCHANGED, DT_UNCHANGED,                                       \
     DT_UNCHANGED, DT_UNCHANGED, DT_UNCHANGED}

// The settings of a work queue (dt_client_work.h). Initialize them with DT_QUEUE_UNCHANGED, which
// gives a new queue the defaults.
typedef struct {
    uint64_t lease_ms;       // How long a silent worker keeps its jobs.
    uint64_t max_attempts;   // Attempts before a job is a dead letter. 0: no limit.
    uint64_t backoff_ms;     // The delay after the first failure. It doubles with each further one.
    uint64_t max_backoff_ms; // The longest such delay.
    uint64_t max_open;       // No new job starts while this many are held or wait for a retry.
    uint64_t paused;         // 1: hand out no jobs.
    uint64_t order_by_key;   // 1: a job waits until the earlier jobs with its key are finished.
} dt_queue_settings_t;

#define DT_QUEUE_FLOW_UNCHANGED                                                                    \
    {DT_UNCHANGED, DT_UNCHANGED, DT_UNCHANGED, DT_UNCHANGED, DT_UNCHANGED, DT_UNCHANGED}

// Further settings of a work queue. Initialize them with
// DT_QUEUE_FLOW_UNCHANGED. A rate that is given without its period is per second.
typedef struct {
    uint64_t fair;           // 1: the keys take turns.
    uint64_t jitter_percent; // Shorten each backoff randomly by up to this percentage.
    uint64_t rate;           // The most jobs that start in a period. 0: no limit.
    uint64_t rate_period_ms;
    uint64_t rate_per_key; // The same for each key.
    uint64_t rate_per_key_period_ms;
} dt_queue_flow_t;

// Why a queue starts no new jobs.
typedef enum {
    DT_BLOCKED_NOT = 0,
    DT_BLOCKED_PAUSED = 1,
    DT_BLOCKED_OPEN = 2,  // It has reached max_open.
    DT_BLOCKED_DEAD = 3,  // It has too many dead letters.
    DT_BLOCKED_GROUP = 4, // Its group has too many jobs.
    DT_BLOCKED_KEYS = 5,  // Too many of its keys are waiting for it to look further ahead.
    DT_BLOCKED_RATE = 6,  // A rate limit holds jobs back. The reply to a take does not report it.
} dt_blocked_t;

typedef struct {
    uint64_t id;   // A queue that is removed and added again has a new id.
    uint64_t next; // The first offset that has never been handed out.
    uint64_t held; // The numbers of jobs in each state.
    uint64_t delayed;
    uint64_t ready;
    uint64_t dead;
    uint64_t acknowledged; // This counter and the next two only grow.
    uint64_t failures;
    uint64_t missed;        // Messages that were deleted unfinished.
    uint64_t waiting_takes; // Idle workers.
    uint64_t copied_bytes;  // The size of the messages that the queue has copied.
    dt_blocked_t blocked;
    dt_queue_settings_t settings;
} dt_queue_t;

typedef struct {
    dt_bytes_t name;
    uint64_t position; // The offset of the next message to read. It may be below the topic's first.
    uint64_t time_ms;  // When the position was last set, since 1970.
    bool is_queue;     // The position is then that of the oldest unfinished message.
    dt_queue_t queue;  // Zeroed unless is_queue.
} dt_consumer_t;

// Create a topic. `settings` may be NULL. The flag DT_PARENTS applies. DT_IS_TOPIC: it exists.
DT_PUBLIC int dt_client_topic_add (dt_client_t *self, dt_bytes_t path,
                                   const dt_topic_settings_t *settings,
                                   const dt_call_options_t *options, dt_result_t **result_p);

// The same, but an existing topic is left as it is; the code is then DT_SUCCESS_OVERWRITE.
DT_PUBLIC int dt_client_topic_ensure (dt_client_t *self, dt_bytes_t path,
                                      const dt_topic_settings_t *settings,
                                      const dt_call_options_t *options, dt_result_t **result_p);

// Change the settings of an existing topic; the code is then DT_SUCCESS_OVERWRITE. To change only
// some, initialize `settings` with DT_TOPIC_UNCHANGED.
DT_PUBLIC int dt_client_topic_set (dt_client_t *self, dt_bytes_t path,
                                   const dt_topic_settings_t *settings,
                                   const dt_call_options_t *options, dt_result_t **result_p);

// Make a topic a change feed of the key or directory `source`, which may be in any groups.
// If source.data is NULL, make it an ordinary topic again. dt_result_offset gives the offset of the
// next message. This call does not accept guards.
DT_PUBLIC int dt_client_topic_source (dt_client_t *self, dt_bytes_t path, dt_bytes_t source,
                                      const dt_call_options_t *options, dt_result_t **result_p);
DT_PUBLIC int dt_client_topic_source_async (dt_client_t *self, dt_bytes_t path, dt_bytes_t source,
                                            const dt_call_options_t *options,
                                            dt_callback_t *callback, void *user);

// Describe a topic. Read the result with dt_result_topic, and its consumers with dt_consumer_next.
DT_PUBLIC int dt_client_topic_get (dt_client_t *self, dt_bytes_t path,
                                   const dt_call_options_t *options, dt_result_t **result_p);
DT_PUBLIC int dt_client_topic_get_async (dt_client_t *self, dt_bytes_t path,
                                         const dt_call_options_t *options, dt_callback_t *callback,
                                         void *user);
DT_PUBLIC bool dt_result_topic (const dt_result_t *result, dt_topic_t *topic);
DT_PUBLIC bool dt_consumer_next (dt_iterator_t *iterator, dt_consumer_t *consumer);

// Get the further settings of a topic's queue. False if the topic has no such queue.
DT_PUBLIC bool dt_topic_queue_flow (const dt_topic_t *topic, dt_bytes_t consumer,
                                    dt_queue_flow_t *flow);

// Call `visit` on this thread for each topic at or below `path`, until it returns false. Mount
// points are followed, unless options->group names another group than the client's. The topics come
// group by group, sorted within each. If a group fails, the listing is incomplete: the call returns
// that code, and *result_p may say why. On success, *result_p is NULL.
typedef bool (dt_topic_visit_t) (void *user, dt_bytes_t path, const dt_topic_t *topic);
DT_PUBLIC int dt_client_topic_list (dt_client_t *self, dt_bytes_t path, dt_topic_visit_t *visit,
                                    void *user, const dt_call_options_t *options,
                                    dt_result_t **result_p);

// Delete the messages before `offset`. dt_result_offset gives their number. DT_BEYOND_END.
DT_PUBLIC int dt_client_topic_trim (dt_client_t *self, dt_bytes_t path, uint64_t offset,
                                    uint64_t topic_id, const dt_call_options_t *options,
                                    dt_result_t **result_p);

// Remove a topic with its messages and consumers.
DT_PUBLIC int dt_client_topic_remove (dt_client_t *self, dt_bytes_t path, uint64_t topic_id,
                                      const dt_call_options_t *options, dt_result_t **result_p);

// Publishing -------------------------------------------------------------------------------------

#define DT_HEADERS_MAX 128 // Per message. Its key and headers may have 64 KiB together.

typedef struct {
    dt_bytes_t name; // Names may repeat.
    dt_bytes_t value;
    bool is_nil; // The header has no value, which differs from an empty one.
} dt_header_t;

// Start from a zeroed struct.
typedef struct {
    dt_bytes_t value;
    dt_bytes_t key; // The message has no key if key.data is NULL.
    const dt_header_t *headers;
    uint32_t header_count;
    bool is_nil;      // The message has no value, which differs from an empty one.
    uint64_t offset;  // Set when the message is read. Publishing ignores it.
    uint64_t time_ms; // Likewise: the leader's time when it was published, since 1970.
} dt_message_t;

// Append one message, and set *offset (may be NULL) on success. DT_TOPIC_FULL, DT_NO_SPACE,
// DT_VALUE_TOO_LONG. With a session, a publish whose reply was lost is retried and counts once.
DT_PUBLIC int dt_client_publish (dt_client_t *self, dt_bytes_t path, const dt_message_t *message,
                                 const dt_call_options_t *options, uint64_t *offset,
                                 dt_result_t **result_p);

// Append 1 to batch_items_max messages, all or none. *offset is that of the first one.
DT_PUBLIC int dt_client_publish_many (dt_client_t *self, dt_bytes_t path,
                                      const dt_message_t *messages, size_t count,
                                      const dt_call_options_t *options, uint64_t *offset,
                                      dt_result_t **result_p);

// Publishes that are in flight together may overtake each other. A publisher keeps the order.
DT_PUBLIC int dt_client_publish_async (dt_client_t *self, dt_bytes_t path,
                                       const dt_message_t *message,
                                       const dt_call_options_t *options, dt_callback_t *callback,
                                       void *user);
DT_PUBLIC int dt_client_publish_many_async (dt_client_t *self, dt_bytes_t path,
                                            const dt_message_t *messages, size_t count,
                                            const dt_call_options_t *options,
                                            dt_callback_t *callback, void *user);

// The offset of the first message of a publish.
DT_PUBLIC bool dt_result_offset (const dt_result_t *result, uint64_t *offset);

// A publisher sends a stream of messages in order. It has one request in flight, and packs the
// messages that are added meanwhile into the next one. It stops at the first failure, so the topic
// gets the stream's beginning without holes. Use it from one thread at a time, and not in callbacks.
typedef struct dt_publisher dt_publisher_t;

typedef struct {
    uint64_t added;     // Messages that dt_publisher_add has accepted.
    uint64_t published; // How many of them, from the first on, are acknowledged.
    uint64_t uncertain; // After a failure, this many more may have been published, all or none.
    uint64_t first;     // The offsets of the first and the last acknowledged message. Other
    uint64_t last;      // clients' messages may lie between them.
    const dt_result_t *failure; // NULL, or why the publisher has stopped. The publisher owns it.
} dt_publisher_progress_t;

// The client, and the guards in `options`, must stay valid until the publisher is closed.
DT_PUBLIC dt_publisher_t *dt_publisher_open (dt_client_t *client, dt_bytes_t path,
                                             const dt_call_options_t *options);

// Copy a message into the publisher. Blocks while the next request is full, at about 1 MiB.
// Returns 0, or the code that has stopped the publisher. An invalid or oversized message stops it
// once the earlier messages have been published.
DT_PUBLIC int dt_publisher_add (dt_publisher_t *self, const dt_message_t *message);

// Wait until all messages are acknowledged. Returns 0, or the code that has stopped the publisher.
DT_PUBLIC int dt_publisher_flush (dt_publisher_t *self);

DT_PUBLIC void dt_publisher_progress (dt_publisher_t *self, dt_publisher_progress_t *progress);

// Flush, free the publisher and null the pointer. Returns the code of the flush. Accepts NULL.
// Where blocking is not allowed, as in a callback, it fails and leaves the publisher open.
DT_PUBLIC int dt_publisher_close (dt_publisher_t **self_p);

// Reading ----------------------------------------------------------------------------------------

typedef enum {
    DT_FROM_FIRST = 0,  // `number` messages after the oldest one.
    DT_FROM_END = 1,    // `number` messages before the end: 0 for new ones only, 1 for the last.
    DT_FROM_OFFSET = 2, // At the offset `number`.
    DT_FROM_TIME = 3,   // At the first message whose time_ms is at least `number`, or at the end.
} dt_from_t;

// What to read. A zeroed struct, or NULL, reads from the oldest message.
typedef struct {
    dt_from_t from;
    uint32_t wait_ms; // With DT_FROM_OFFSET at the end, wait for a message for at most this long.
    uint64_t number;
    uint64_t topic_id;
    uint32_t items_max; // Per page. 0 is the node's limit.
    uint32_t bytes_max; // Likewise. A page has at least one message if there is one.
} dt_topic_read_t;

typedef struct {
    uint64_t topic_id;
    uint64_t first;  // The offset of the topic's oldest message.
    uint64_t end;    // The offset that the topic's next message will get.
    uint64_t offset; // Of the message that dt_message_next gives next, or else of the next page.
    dt_iterator_t messages;
    dt_header_t headers[DT_HEADERS_MAX]; // Storage for dt_message_next.
} dt_topic_page_t;

// Read one page. The wait is cut to half of the client's attempt_timeout_ms, so that a node that
// waits can be distinguished from one that hangs. After an empty page, ask again. The call outlasts its
// timeout while the page keeps arriving.
DT_PUBLIC int dt_client_topic_read (dt_client_t *self, dt_bytes_t path, const dt_topic_read_t *read,
                                    const dt_call_options_t *options, dt_result_t **result_p);
DT_PUBLIC int dt_client_topic_read_async (dt_client_t *self, dt_bytes_t path,
                                          const dt_topic_read_t *read,
                                          const dt_call_options_t *options, dt_callback_t *callback,
                                          void *user);

// Open the page of a result. DT_TRIMMED and DT_BEYOND_END have a page too, without messages.
DT_PUBLIC bool dt_result_topic_page (const dt_result_t *result, dt_topic_page_t *page);

// Give the next message. Its bytes point into the result, and its headers are valid until the next
// call. After false, page->messages.malformed distinguishes a broken reply from the end.
DT_PUBLIC bool dt_message_next (dt_topic_page_t *page, dt_message_t *message);

// A reader fetches pages as they are needed, and gives each message once and in order, also when
// nodes fail. Use it from one thread at a time, and not in callbacks.
typedef struct dt_reader dt_reader_t;

typedef struct {
    dt_topic_read_t read; // The start and the size of pages. wait_ms 0 is the longest wait.
    dt_bytes_t consumer;  // If this consumer exists, start at its position instead.
    bool follow; // Wait for new messages. Otherwise stop at the end that the first page reports.
} dt_reader_options_t;

typedef struct {
    uint64_t topic_id;         // 0 until the reader has found its start.
    uint64_t position;         // The offset of the next message.
    uint64_t buffered;         // This many calls of dt_reader_next return without asking a node.
    uint64_t missed;           // After DT_TRIMMED: the number of messages that were deleted unread.
    const dt_result_t *result; // The last reply, or NULL. Valid until the next dt_reader_next.
} dt_reader_progress_t;

#define DT_NO_MESSAGE (-1) // From dt_reader_next. It is not a failure.

// With DT_FROM_END, this waits for a node, so that no later message is missed. The first dt_reader_next
// reports a failure. Other starts send nothing before then. `what` may be NULL. Arguments are copied.
DT_PUBLIC dt_reader_t *dt_reader_open (dt_client_t *client, dt_bytes_t path,
                                       const dt_reader_options_t *what,
                                       const dt_call_options_t *options);

// Give the next message, which is valid until the next call. Codes other than DT_SUCCESS:
//   DT_NO_MESSAGE  This is the end. With `follow`, nothing has arrived yet: call again.
//   DT_TRIMMED     The next message has been deleted. Only dt_reader_skip gets past the gap.
//   DT_NOT_FOUND   The topic does not exist, or has been removed since the reader started.
//   DT_WRONG_CONSUMER  The consumer is a work queue.
//   DT_UNKNOWN_GROUP   No node knows the group. If its hosts are only down, the code is DT_TIMEOUT.
// Any other code is that of a request that failed. Calling again retries at the same position.
DT_PUBLIC int dt_reader_next (dt_reader_t *self, dt_message_t *message);

// After DT_TRIMMED, accept the loss and continue after the missed messages.
DT_PUBLIC void dt_reader_skip (dt_reader_t *self);

DT_PUBLIC void dt_reader_progress (const dt_reader_t *self, dt_reader_progress_t *progress);

// Free a reader and null the pointer. Accepts NULL. A reader never saves a position by itself.
DT_PUBLIC void dt_reader_close (dt_reader_t **self_p);

// Consumers --------------------------------------------------------------------------------------

typedef struct {
    dt_bytes_t topic;    // The topic's path.
    dt_bytes_t consumer; // A name of 1 to 255 bytes, without dots.
    uint64_t offset;     // Of the next message to read.
    uint64_t topic_id;
} dt_position_t;

// Create a consumer, or move it in either direction. DT_BEYOND_END.
DT_PUBLIC int dt_client_position_set (dt_client_t *self, const dt_position_t *position,
                                      const dt_call_options_t *options, dt_result_t **result_p);
DT_PUBLIC int dt_client_position_set_async (dt_client_t *self, const dt_position_t *position,
                                            const dt_call_options_t *options,
                                            dt_callback_t *callback, void *user);

// Remove a consumer. position->offset is not used.
DT_PUBLIC int dt_client_position_remove (dt_client_t *self, const dt_position_t *position,
                                         const dt_call_options_t *options, dt_result_t **result_p);

// Transactions -----------------------------------------------------------------------------------

// Conditions: the topic's next message gets this offset; the consumer exists and is at this offset.
DT_PUBLIC void dt_txn_if_topic_end (dt_txn_t *self, dt_bytes_t path, uint64_t offset);
DT_PUBLIC void dt_txn_if_position (dt_txn_t *self, dt_bytes_t path, dt_bytes_t consumer,
                                   uint64_t offset);

// Operations. Their results are those of the calls above.
DT_PUBLIC void dt_txn_publish (dt_txn_t *self, dt_bytes_t path, const dt_message_t *messages,
                               size_t count);
DT_PUBLIC void dt_txn_position_set (dt_txn_t *self, const dt_position_t *position);
DT_PUBLIC void dt_txn_position_remove (dt_txn_t *self, const dt_position_t *position);
DT_PUBLIC void dt_txn_topic_get (dt_txn_t *self, dt_bytes_t path);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_QUEUE_H
