// service_caller - the program for which this library works: dtctl, or a request to the console.
//
// A function that takes a caller and returns an int returns 0 on success. Otherwise it has reported
// one failure through `fail` or `refuse`, and returns what that call returned.

#ifndef SERVICE_CALLER_H
#define SERVICE_CALLER_H

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client_group.h"

enum { ADMIN_WHY_BYTES = 512 };

// How to reach a cluster through cluster/admin_link.h, and what to ask it. Everything is borrowed.
typedef struct {
    dt_client_t *client;   // Connected to any node. NULL if there is `send`.
    const char *endpoints; // Where a survey starts, separated by commas. May be NULL.
    // Open a client with the caller's credentials. After a failure, `why` is empty unless there is
    // more to say than that the node does not answer. Several threads call this at once.
    int (*open) (void *context, dt_client_t **client_p, const dt_client_options_t *options,
                 char why[ADMIN_WHY_BYTES]);
    void (*close) (void *context, dt_client_t *client); // NULL: dt_client_close.

    // A node has this in place of the above. It sends a request to a node, 0 being itself, and sets
    // the result, which is valid until the next call. Only the caller's thread calls it.
    void (*send) (void *context, uint32_t node_id, uint32_t operation, dt_bytes_t body,
                  uint32_t group, dt_result_t *result);
    uint32_t node_id; // Of that node.
    uint64_t cluster_id;

    void *context;                // For the functions.
    uint32_t flags;               // ADMIN_CLUSTER_*.
    uint32_t timeout_ms;          // Of one request; 0: 5 seconds.
    uint32_t group;               // If not 0, a survey also follows the referrals to this group.
    const dt_group_node_t *nodes; // A survey asks these nodes in any case.
    uint32_t nodes_count;
    const uint32_t *only_groups; // If not NULL, nodes are asked only about these groups.
    uint32_t only_groups_count;
} admin_cluster_source_t;

// How much of a subtree may be held in memory.
typedef struct {
    size_t count_max; // Keys and directories.
    size_t bytes_max; // Their paths and values together.
    const char *text; // Both limits in words, for messages.
} service_room_t;

// Why the library gives up, if no request has failed: any code or reason of base/dt_code_table.h, which
// gives it its exit code and HTTP status, or one of the negative numbers below.
typedef int service_fault_t;
enum {
    SERVICE_INVALID = DT_INVALID, // The path, the index or the document cannot be used for this.
    SERVICE_NOT_FOUND = DT_NOT_FOUND,          // What is asked for does not exist.
    SERVICE_IN_THE_WAY = DT_BAD_CHANGE,        // Something that exists prevents the change.
    SERVICE_MOVED_HERE = DT_REASON_MOVED_HERE, // A key cannot be moved back out of the subtree.
    SERVICE_CHANGED = DT_CAS_MISMATCH, // Another write came between the reading and the writing.
    SERVICE_TOO_BIG = DT_TOO_BIG,      // A limit is exceeded.
    SERVICE_UNSTEADY = DT_BUSY,        // What was read kept changing, or too few nodes answered.
    SERVICE_DENIED = DT_DENIED,        // A node has said that a permission is missing.
    SERVICE_BAD_REPLY = DT_MALFORMED,  // A reply is malformed, and nothing was written.
    SERVICE_BAD_RANGE = -1,            // An argument is out of range, so the help may be needed.
    SERVICE_BAD_TYPES = -2,            // A `%types` key is malformed.
    SERVICE_BAD_CONFIRMATION = -3,     // The reply to a successful write is malformed.
};

// A program makes this the first member of a struct of its own, and sets the functions.
typedef struct service_caller service_caller_t;
struct service_caller {
    dt_client_t *client;            // Borrowed and connected.
    dt_limits_t limits;             // The node's limits.
    admin_cluster_source_t cluster; // The way to the other nodes, with the same permissions.
    uint32_t group;                 // The group that the user has named, or 0.
    uint32_t timeout_ms;            // Of one request, and of each step that has to wait.
    const char *action;             // What messages begin with. NULL: the name of the whole work.
    const service_room_t *room;
    const struct txn_marker *marker; // Guards a move, a copy or a new type. May be NULL.
    bool reveals;                    // The user has asked to see secret values.
    bool (*is_interrupted) (void);   // Whether the user wants to stop waiting. May be NULL.
    // The options for the next read, and for the next write.
    dt_call_options_t (*options) (service_caller_t *self, uint32_t flags);
    dt_call_options_t (*write_options) (service_caller_t *self);
    // Report a failed request, whose result may be NULL. Returns a positive number.
    int (*fail) (service_caller_t *self, dt_bytes_t path, int code, const dt_result_t *result);
    // Report any other failure. Returns a positive number.
    int (*refuse) (service_caller_t *self, service_fault_t fault, const char *why);
    // Warn of something that does not stop the work.
    void (*note) (service_caller_t *self, const char *text);
    // Say something that is neither a failure nor a warning. It has no action before it.
    void (*remark) (service_caller_t *self, const char *text);
    // May be NULL. The work is about to hold so much stored data in all, counted as in config_cost.h.
    // Returns 0, or a positive number after reporting that there is no memory for it.
    int (*reserve) (service_caller_t *self, size_t bytes);
};

static inline int service_reserve (service_caller_t *self, size_t bytes)
{
    return self->reserve ? self->reserve (self, bytes) : 0;
}

// Call `fail`, and free the result.
int service_fail_free (service_caller_t *self, dt_bytes_t path, int code, dt_result_t **result_p);

// Call `fail` with an action. DT_MALFORMED without a result is reported as SERVICE_BAD_REPLY.
int service_fail_as (service_caller_t *self, const char *action, dt_bytes_t path, int code,
                     const dt_result_t *result);

// Call `refuse`, `note` or `remark` with a formatted text.
int service_refuse (service_caller_t *self, service_fault_t fault, const char *format, ...)
    __attribute__ ((format (printf, 3, 4)));
void service_note (service_caller_t *self, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));
void service_remark (service_caller_t *self, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));

// Call `refuse` or `note` with an empty action, for a sentence that names its subject itself.
int service_complain (service_caller_t *self, service_fault_t fault, const char *format, ...)
    __attribute__ ((format (printf, 3, 4)));
void service_warn (service_caller_t *self, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));

// Call `refuse` for a malformed reply to a read.
int service_refuse_reply (service_caller_t *self);

// Call `refuse` or `note` with a sentence that begins with a path.
int service_refuse_at (service_caller_t *self, service_fault_t fault, dt_bytes_t path,
                       const char *rest);
void service_note_at (service_caller_t *self, dt_bytes_t path, const char *rest);

#endif // SERVICE_CALLER_H
