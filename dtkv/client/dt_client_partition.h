// dt_client_partition - partitioned topics: the topics PATH.0 to PATH.N-1, used as one.
//
//     dt_partitioned_t *events = NULL;
//     if (dt_partitioned_open (client, dt_text ("events"), NULL, &events, NULL) == DT_SUCCESS) {
//         dt_message_t message = {.key = dt_text ("customer-17"), .value = dt_text ("signed up")};
//         code = dt_partitioned_publish (events, &message, 1, NULL, NULL, NULL);
//     }
//     dt_partitioned_close (&events);
//
// Codes and options are as in dt_client.h. These calls make several requests, so *result_p is that
// of the first one that has failed, and NULL on success. They cannot be made in callbacks.

#ifndef DT_CLIENT_PARTITION_H
#define DT_CLIENT_PARTITION_H

#include "dt_client_producer.h"
#include "dt_client_work.h"

#ifdef __cplusplus
extern "C" {
#endif

#define DT_PARTITIONS_MAX 256

// The partition of a message's key, as in Kafka's Java client. `count` must be at least 1.
DT_PUBLIC uint32_t dt_partition_of (dt_bytes_t key, uint32_t count);

// Parse the value of the key PATH.partitions. Returns 0 unless it is a number from 1 to 256.
DT_PUBLIC uint32_t dt_partitions_parse (dt_bytes_t value);

// Create the directory, its `count` topics, and last the key `partitions`. Topics that exist are
// left as they are, so the call can be repeated after a failure. `settings` may be NULL. The flag
// DT_PARENTS applies.
//   DT_SUCCESS_OVERWRITE  The partitioned topic existed, with this count.
//   DT_VALUE_EXISTS       It has another count, or a key is in the way.
//   DT_IS_TOPIC           The path is an ordinary topic.
DT_PUBLIC int dt_client_partitioned_add (dt_client_t *self, dt_bytes_t path, uint32_t count,
                                         const dt_topic_settings_t *settings,
                                         const dt_call_options_t *options, dt_result_t **result_p);

// Create only the key `partitions` in an existing directory, or remove it if `count` is 0. Calls on
// keys cannot change it. This needs the permission admin, and has the codes above.
DT_PUBLIC int dt_client_partitions_set (dt_client_t *self, dt_bytes_t path, uint32_t count,
                                        const dt_call_options_t *options, dt_result_t **result_p);

// Threads can share it. Its producers and workers do not need it to stay open.
typedef struct dt_partitioned dt_partitioned_t;

// Read the number of partitions, and set *self_p on success. The client must outlive it.
//   DT_NOT_FOUND      There is no key PATH.partitions. That is also so for an ordinary topic.
//   DT_INVALID_VALUE  PATH.partitions is something else, such as an ordinary key.
DT_PUBLIC int dt_partitioned_open (dt_client_t *client, dt_bytes_t path,
                                   const dt_call_options_t *options, dt_partitioned_t **self_p,
                                   dt_result_t **result_p);

// Free it and null the pointer. Accepts NULL.
DT_PUBLIC void dt_partitioned_close (dt_partitioned_t **self_p);

DT_PUBLIC uint32_t dt_partitioned_count (const dt_partitioned_t *self);

// The path of a partition, which must be below the count. It is valid until `self` is closed.
DT_PUBLIC dt_bytes_t dt_partitioned_path (const dt_partitioned_t *self, uint32_t partition);

// The path of a key's partition. If key.data is NULL, the partitions take turns.
DT_PUBLIC dt_bytes_t dt_partitioned_path_for (dt_partitioned_t *self, dt_bytes_t key);

// The outcome of publishing one message.
typedef struct {
    int code;
    dt_outcome_t outcome;
    uint32_t partition;
    uint64_t offset; // DT_NO_OFFSET unless the code is DT_SUCCESS.
} dt_published_t;

// Publish to all partitions at once, with one request for each. The messages without a key go
// together to the partition whose turn it is. Some partitions can fail while others succeed.
// `published` is NULL, or gets one element for each message, whatever the code is.
DT_PUBLIC int dt_partitioned_publish (dt_partitioned_t *self, const dt_message_t *messages,
                                      size_t count, const dt_call_options_t *options,
                                      dt_published_t *published, dt_result_t **result_p);

// Forget a producer in all partitions. Repeat the call after a failure. DT_NOT_FOUND: none had it.
DT_PUBLIC int dt_partitioned_producer_remove (const dt_partitioned_t *self, dt_bytes_t name,
                                              const dt_call_options_t *options,
                                              dt_result_t **result_p);

// The same as dt_producer_open, with one sequence for all partitions. After a failure, some
// partitions may already have later messages. Those are skipped when you publish them again, so
// each number must always identify the same message. See dt_producer_replay_until.
DT_PUBLIC int dt_partitioned_producer (const dt_partitioned_t *self, dt_bytes_t name,
                                       const dt_call_options_t *options, dt_producer_t **producer_p,
                                       dt_result_t **result_p);

// Call dt_client_queue_add for each partition, until one fails. With `exist_ok`, it can be repeated;
// the code is DT_SUCCESS_OVERWRITE if all the queues existed.
DT_PUBLIC int dt_partitioned_queue_add (const dt_partitioned_t *self, dt_bytes_t consumer,
                                        const dt_queue_settings_t *settings,
                                        const dt_queue_start_t *start, bool exist_ok,
                                        const dt_call_options_t *options, dt_result_t **result_p);

// The same as dt_worker_open, for a worker that serves the partitions in turn. how->queue_id must
// be 0. A batch comes from one partition, which job->topic names. A partition that is down gives
// DT_NOTICE_RETRYING while the others continue. With `drain`, the worker waits for it.
DT_PUBLIC dt_worker_t *dt_partitioned_work (const dt_partitioned_t *self, dt_bytes_t consumer,
                                            const dt_worker_options_t *how,
                                            const dt_call_options_t *options);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_PARTITION_H
