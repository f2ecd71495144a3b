// dt_client_timer - timers: messages that a topic publishes later.
//
//     dt_message_t message = {.value = dt_text ("remind the customer")};
//     dt_timer_set_t timer = {.name = dt_text ("order-17"), .messages = &message, .count = 1,
//                             .due = {.delay_ms = 60000}};
//     int code = dt_client_timer_set (client, dt_text ("jobs.mail"), &timer, NULL, NULL);
//
// `path` is the topic's path. Codes, options and results are as in dt_client.h. All writes accept
// guards. A name has 1 to 255 bytes and no dots, and only a generated one begins with @.

#ifndef DT_CLIENT_TIMER_H
#define DT_CLIENT_TIMER_H

#include "dt_client_queue.h"

#ifdef __cplusplus
extern "C" {
#endif

// A time in the past is due at once. One that is more than 100 years away gives DT_INVALID_TTL.
typedef struct {
    uint64_t delay_ms;
    uint64_t at_ms; // When the delay starts, since 1970. 0: now.
} dt_due_t;

typedef struct {
    dt_bytes_t name; // If its data is NULL, the node generates a name.
    const dt_message_t *messages;
    size_t count; // At least 1.
    dt_due_t due;
    bool keep_existing; // Leave a timer with this name as it is, instead of replacing it.
} dt_timer_set_t;

// Set a timer. The code is DT_SUCCESS if it is new, and DT_SUCCESS_OVERWRITE if it existed.
DT_PUBLIC int dt_client_timer_set (dt_client_t *self, dt_bytes_t path, const dt_timer_set_t *timer,
                                   const dt_call_options_t *options, dt_result_t **result_p);
DT_PUBLIC int dt_client_timer_set_async (dt_client_t *self, dt_bytes_t path,
                                         const dt_timer_set_t *timer,
                                         const dt_call_options_t *options, dt_callback_t *callback,
                                         void *user);

// Set a timer with a generated name.
DT_PUBLIC int dt_client_publish_later (dt_client_t *self, dt_bytes_t path,
                                       const dt_message_t *messages, size_t count, dt_due_t due,
                                       const dt_call_options_t *options, dt_result_t **result_p);

// The name of the timer that was set. It points into the result.
DT_PUBLIC bool dt_result_timer_name (const dt_result_t *result, dt_bytes_t *name);

// Change when a timer is due; the code is then DT_SUCCESS_OVERWRITE. DT_NOT_FOUND if it has fired.
DT_PUBLIC int dt_client_timer_move (dt_client_t *self, dt_bytes_t path, dt_bytes_t name,
                                    dt_due_t due, const dt_call_options_t *options,
                                    dt_result_t **result_p);
DT_PUBLIC int dt_client_timer_move_async (dt_client_t *self, dt_bytes_t path, dt_bytes_t name,
                                          dt_due_t due, const dt_call_options_t *options,
                                          dt_callback_t *callback, void *user);

// Remove a timer, and set *existed (may be NULL) on success. A missing timer is not a failure.
DT_PUBLIC int dt_client_timer_cancel (dt_client_t *self, dt_bytes_t path, dt_bytes_t name,
                                      const dt_call_options_t *options, bool *existed,
                                      dt_result_t **result_p);
DT_PUBLIC int dt_client_timer_cancel_async (dt_client_t *self, dt_bytes_t path, dt_bytes_t name,
                                            const dt_call_options_t *options,
                                            dt_callback_t *callback, void *user);
DT_PUBLIC bool dt_result_timer_existed (const dt_result_t *result, bool *existed);

typedef struct {
    dt_bytes_t name;  // It points into the result.
    uint64_t left_ms; // Until it is due.
    uint64_t count;   // The number of its messages.
    uint64_t bytes;
    uint64_t time_ms; // When it was last changed, since 1970.
} dt_timer_t;

typedef struct {
    dt_iterator_t messages;
    dt_header_t headers[DT_HEADERS_MAX]; // Storage for dt_timer_message_next.
} dt_timer_page_t;

// Get a timer with its messages. DT_NOT_FOUND.
DT_PUBLIC int dt_client_timer_get (dt_client_t *self, dt_bytes_t path, dt_bytes_t name,
                                   const dt_call_options_t *options, dt_result_t **result_p);
DT_PUBLIC int dt_client_timer_get_async (dt_client_t *self, dt_bytes_t path, dt_bytes_t name,
                                         const dt_call_options_t *options, dt_callback_t *callback,
                                         void *user);

// Read that result. `page` may be NULL.
DT_PUBLIC bool dt_result_timer (const dt_result_t *result, dt_timer_t *timer,
                                dt_timer_page_t *page);

// The same as dt_message_next. The message's offset and time_ms are 0.
DT_PUBLIC bool dt_timer_message_next (dt_timer_page_t *page, dt_message_t *message);

// Call `visit` on this thread for each timer in the order of their names, until it returns false.
// After a failure the listing is incomplete. On success, *result_p is NULL.
typedef bool (dt_timer_visit_t) (void *user, const dt_timer_t *timer);
DT_PUBLIC int dt_client_timer_list (dt_client_t *self, dt_bytes_t path, dt_timer_visit_t *visit,
                                    void *user, const dt_call_options_t *options,
                                    dt_result_t **result_p);

// List one page of the timers after the name `after`, which is empty for the first page.
// `items_max` 0 is the node's limit.
DT_PUBLIC int dt_client_timer_page (dt_client_t *self, dt_bytes_t path, dt_bytes_t after,
                                    uint32_t items_max, const dt_call_options_t *options,
                                    dt_result_t **result_p);
DT_PUBLIC int dt_client_timer_page_async (dt_client_t *self, dt_bytes_t path, dt_bytes_t after,
                                          uint32_t items_max, const dt_call_options_t *options,
                                          dt_callback_t *callback, void *user);
DT_PUBLIC bool dt_result_timers (const dt_result_t *result, dt_iterator_t *iterator, bool *more);
DT_PUBLIC bool dt_timer_next (dt_iterator_t *iterator, dt_timer_t *timer);

// What makes a timer repeat.
typedef struct {
    dt_bytes_t
        cron; // Such as "0 9 * * mon-fri". In a result, its data is NULL unless the timer repeats.
    dt_bytes_t zone;  // Such as "Europe/Berlin". Empty means UTC.
    uint64_t next_ms; // Only in results: the next occurrence, since 1970; 0 if it is not known.
} dt_schedule_t;

// Set a timer that repeats. It needs a name, and its `due` must be zero. Setting it again neither skips
// nor repeats an occurrence. DT_INVALID_VALUE for a bad expression or an unknown zone.
DT_PUBLIC int dt_client_schedule_set (dt_client_t *self, dt_bytes_t path,
                                      const dt_timer_set_t *timer, const dt_schedule_t *schedule,
                                      const dt_call_options_t *options, dt_result_t **result_p);
DT_PUBLIC int dt_client_schedule_set_async (dt_client_t *self, dt_bytes_t path,
                                            const dt_timer_set_t *timer,
                                            const dt_schedule_t *schedule,
                                            const dt_call_options_t *options,
                                            dt_callback_t *callback, void *user);

// As dt_result_timer and dt_timer_next, but they also give the timer's schedule.
DT_PUBLIC bool dt_result_schedule (const dt_result_t *result, dt_timer_t *timer,
                                   dt_schedule_t *schedule);
DT_PUBLIC bool dt_schedule_next (dt_iterator_t *iterator, dt_timer_t *timer,
                                 dt_schedule_t *schedule);

// Operations of a transaction. Their results are those of the calls above.
DT_PUBLIC void dt_txn_timer_set (dt_txn_t *self, dt_bytes_t path, const dt_timer_set_t *timer);
DT_PUBLIC void dt_txn_schedule_set (dt_txn_t *self, dt_bytes_t path, const dt_timer_set_t *timer,
                                    const dt_schedule_t *schedule);
DT_PUBLIC void dt_txn_publish_later (dt_txn_t *self, dt_bytes_t path, const dt_message_t *messages,
                                     size_t count, dt_due_t due);
DT_PUBLIC void dt_txn_timer_move (dt_txn_t *self, dt_bytes_t path, dt_bytes_t name, dt_due_t due);
DT_PUBLIC void dt_txn_timer_cancel (dt_txn_t *self, dt_bytes_t path, dt_bytes_t name);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_TIMER_H
