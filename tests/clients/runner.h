// runner - carries out the calls of tests/clients with the C client, a line each; see README.md there.
//
// Strings of a request are bytes, one for each character: runner_bytes and runner_text turn one into the other.

#ifndef RUNNER_H
#define RUNNER_H

#include <jansson.h>

#include "dtkv/client/dt_client_partition.h"
#include "dtkv/client/dt_client_range.h"

// One call on its way.
typedef struct {
    json_t *request;
    dt_client_t *client;       // NULL: not open
    dt_call_options_t options; // as the request has them
    dt_guard_t guard;
    json_t *gives;
    char says[256];
} call_t;

// The bytes that a JSON text stands for; the caller's, for runner_free.
dt_bytes_t runner_bytes (const json_t *text);
void runner_free (dt_bytes_t bytes);

// A new JSON value of bytes, of a number as digits, of a node's value.
json_t *runner_text (dt_bytes_t bytes);
json_t *runner_digits (uint64_t number);
json_t *runner_value (const dt_node_t *node);

// The number that digits stand for.
uint64_t runner_number (const json_t *digits);

// The range that {"from", "to"} stands for; the caller's, for runner_range_free.
dt_range_t runner_range (const json_t *ends);
void runner_range_free (dt_range_t *range);
// The range as a removal must spell it. It borrows the ends.
dt_range_t runner_removal (const dt_range_t *range);

// An argument of the call: NULL, 0 or "" if it is not there.
const json_t *runner_argument (const call_t *self, const char *name);
uint64_t runner_integer (const call_t *self, const char *name);
const char *runner_word (const call_t *self, const char *name);

// Add to the answer; consumes the value.
void runner_give (call_t *self, const char *name, json_t *value);

// Note what a result says, free it, and return its code.
int runner_end (call_t *self, dt_result_t **result, int code);

// The client that the call names; NULL: it is not open.
dt_client_t *runner_client (const call_t *self);

typedef struct {
    dt_reader_t *reader; // NULL until the client's first read.
    bool follows;
} runner_reader_t;

// The reader of the client that the call names, which must be open.
runner_reader_t *runner_reader (const call_t *self);

typedef struct {
    dt_worker_t *worker;   // NULL until the client's first job.
    dt_queue_name_t queue; // Its bytes are owned.
    const dt_job_t *job;   // The last one, or NULL.
} runner_worker_t;

// The same for its worker.
runner_worker_t *runner_worker (const call_t *self);
int runner_worker_close (runner_worker_t *self);

// The same for its producer, which is NULL until it opens one.
dt_producer_t **runner_producer (const call_t *self);

typedef struct {
    dt_message_t *messages;
    size_t count;
} runner_batch_t;

// The argument `messages`. The caller frees it.
runner_batch_t runner_batch (const call_t *self);
void runner_batch_free (runner_batch_t batch);

// A setting of a topic or queue. DT_UNCHANGED if it is not given.
uint64_t runner_setting (const call_t *self, const char *name);
dt_topic_settings_t runner_topic_settings (const call_t *self);
void runner_give_number (call_t *self, const char *name, uint64_t number);
json_t *runner_message (const dt_message_t *message);
dt_reader_options_t runner_reader_options (const call_t *self);

// Add a condition or an operation to a transaction. False: the item is not about topics.
bool runner_add_topic_item (dt_txn_t *txn, dt_bytes_t path, const json_t *item);

// What `do` may be. Each returns a code, and fills self->gives.
int call_open (call_t *self);
int call_close (call_t *self);
int call_get (call_t *self, dt_bytes_t path);
int call_get_at (call_t *self, dt_bytes_t path);
int call_log (call_t *self, dt_bytes_t path);
int call_describe (call_t *self, dt_bytes_t path);
int call_put (call_t *self, dt_bytes_t path);
int call_put_temp (call_t *self, dt_bytes_t path);
int call_mkdir (call_t *self, dt_bytes_t path);
int call_remove (call_t *self, dt_bytes_t path);
int call_move (call_t *self, dt_bytes_t path);
int call_list (call_t *self, dt_bytes_t path);
int call_count (call_t *self, dt_bytes_t path);
int call_remove_range (call_t *self, dt_bytes_t path);
int call_forget (call_t *self);
int call_increment (call_t *self, dt_bytes_t path);
int call_compare_and_set (call_t *self, dt_bytes_t path);
int call_batch_paths (call_t *self);
int call_batch_put (call_t *self);
int call_transaction (call_t *self);
int call_open_session (call_t *self);
int call_keep_session (call_t *self);
int call_close_session (call_t *self);
int call_session_info (call_t *self);
int call_lock (call_t *self, dt_bytes_t path);
int call_held (call_t *self);
int call_lost (call_t *self);
int call_unlock (call_t *self);
int call_watch (call_t *self, dt_bytes_t path);
int call_changes (call_t *self);
int call_position (call_t *self);
int call_unwatch (call_t *self);
int call_topic_set (call_t *self, dt_bytes_t path);
int call_topic_get (call_t *self, dt_bytes_t path);
int call_topic_list (call_t *self, dt_bytes_t path);
int call_topic_trim (call_t *self, dt_bytes_t path);
int call_topic_remove (call_t *self, dt_bytes_t path);
int call_position_set (call_t *self, dt_bytes_t path);
int call_publish (call_t *self, dt_bytes_t path);
int call_publisher (call_t *self, dt_bytes_t path);
int call_read (call_t *self, dt_bytes_t path);
int call_queue_change (call_t *self, dt_bytes_t path);
int call_queue_get (call_t *self, dt_bytes_t path);
int call_job_list (call_t *self, dt_bytes_t path);
int call_job_read (call_t *self, dt_bytes_t path);
int call_job_cancel (call_t *self, dt_bytes_t path);
int call_dead_settle (call_t *self, dt_bytes_t path);
int call_job (call_t *self);
int call_settle (call_t *self);
int call_stop_work (call_t *self);
int call_timer_set (call_t *self, dt_bytes_t path);
int call_timer_move (call_t *self, dt_bytes_t path);
int call_timer_cancel (call_t *self, dt_bytes_t path);
int call_timer_get (call_t *self, dt_bytes_t path);
int call_timer_list (call_t *self, dt_bytes_t path);
int call_topic_source (call_t *self, dt_bytes_t path);
int call_producer (call_t *self, dt_bytes_t path);
int call_produce (call_t *self);
int call_producer_list (call_t *self, dt_bytes_t path);
int call_producer_remove (call_t *self, dt_bytes_t path);
int call_partitioned_add (call_t *self, dt_bytes_t path);
int call_partitioned (call_t *self, dt_bytes_t path);
int call_partitioned_publish (call_t *self, dt_bytes_t path);

#endif // RUNNER_H
