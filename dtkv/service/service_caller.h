// service_caller - the program for which this library works: dtctl, or a request to the console.
//
// A function that takes a caller and returns an int returns 0 on success. Otherwise it has reported
// one failure through `fail` or `refuse`, and returns what that call returned.

#ifndef SERVICE_CALLER_H
#define SERVICE_CALLER_H

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client.h"

// How much of a subtree may be held in memory.
typedef struct {
    size_t count_max; // Keys and directories.
    size_t bytes_max; // Their paths and values together.
    const char *text; // Both limits in words, for messages.
} service_room_t;

// Why the library gives up, if no request has failed.
typedef enum {
    SERVICE_INVALID,          // The path, the index or the document cannot be used for this.
    SERVICE_BAD_RANGE,        // The end of a range of indexes is in the future.
    SERVICE_NOT_FOUND,        // What is asked for does not exist.
    SERVICE_IN_THE_WAY,       // Something in the subtree prevents the change.
    SERVICE_MOVED_HERE,       // A key that was moved into the subtree cannot be moved back.
    SERVICE_CHANGED,          // Another write came between the reading and the writing.
    SERVICE_TOO_BIG,          // A limit is exceeded.
    SERVICE_UNSTEADY,         // What was read kept changing, or too few nodes answered.
    SERVICE_DENIED,           // A node has said that a permission is missing.
    SERVICE_UNFINISHED,       // The change has begun, and did not end in time.
    SERVICE_BAD_TYPES,        // A `%types` key is malformed.
    SERVICE_BAD_REPLY,        // A reply is malformed, and nothing was written.
    SERVICE_BAD_CONFIRMATION, // The reply to a successful write is malformed.
} service_fault_t;

// A program makes this the first member of a struct of its own.
typedef struct service_caller service_caller_t;
struct service_caller {
    dt_client_t *client; // Borrowed and connected.
    dt_limits_t limits;  // The node's limits.
    const service_room_t *room;
    bool (*is_interrupted) (void); // Whether the user wants to stop waiting. May be NULL.
    // The options for the next read, and for the next write.
    dt_call_options_t (*options) (service_caller_t *self, uint32_t flags);
    dt_call_options_t (*write_options) (service_caller_t *self);
    // Report a failed request, whose result may be NULL. Returns a positive number.
    int (*fail) (service_caller_t *self, dt_bytes_t path, int code, const dt_result_t *result);
    // Report any other failure. Returns a positive number.
    int (*refuse) (service_caller_t *self, service_fault_t fault, const char *why);
    // Tell the user something that does not stop the work.
    void (*note) (service_caller_t *self, const char *text);
    // Connect to one node with the same permissions, for `close` to end. NULL if that fails.
    dt_client_t *(*open) (service_caller_t *self, const char *endpoint);
    void (*close) (service_caller_t *self, dt_client_t *client);

    // The rest is needed only to operate the cluster: moves, plans, repairs and revivals. For those,
    // `open` and `close` must also work on several threads at once, and `close` must accept NULL.
    uint32_t group;      // The group that the user has named, or 0.
    uint32_t timeout_ms; // Of one request.
    const char *action;  // If not NULL, the name of what fails, instead of that of the whole work.
    // Show a sentence as it is. Returns what `fail` returns for that code, and 0 for DT_SUCCESS.
    int (*complain) (service_caller_t *self, int code, const char *text);
    // The same for a sentence that is neither a failure nor a warning.
    void (*remark) (service_caller_t *self, const char *text);
};

// Call `fail`, and free the result.
int service_fail_free (service_caller_t *self, dt_bytes_t path, int code, dt_result_t **result_p);

// Call `fail` with an action.
int service_fail_as (service_caller_t *self, const char *action, dt_bytes_t path, int code,
                     const dt_result_t *result);

// Call `complain` or `remark` with a formatted text.
int service_complain (service_caller_t *self, int code, const char *format, ...)
    __attribute__ ((format (printf, 3, 4)));
#define service_warn(self, ...) (void) service_complain (self, DT_SUCCESS, __VA_ARGS__)
void service_remark (service_caller_t *self, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));

// Call `refuse` with a formatted text.
int service_refuse (service_caller_t *self, service_fault_t fault, const char *format, ...)
    __attribute__ ((format (printf, 3, 4)));

// Call `note` with a formatted text.
void service_note (service_caller_t *self, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));

// Call `refuse` for a malformed reply to a read.
int service_refuse_reply (service_caller_t *self);

// Call `refuse` or `note` with a sentence that begins with a path.
int service_refuse_at (service_caller_t *self, service_fault_t fault, dt_bytes_t path,
                       const char *rest);
void service_note_at (service_caller_t *self, dt_bytes_t path, const char *rest);

#endif // SERVICE_CALLER_H
