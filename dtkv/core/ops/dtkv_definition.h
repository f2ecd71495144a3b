// dtkv_definition - all that the store knows about an operation, beyond its row in the protocol's table.
//
// Each operation is defined at the end of its handler's file. The code that estimates, admits or audits
// requests reads these fields instead of listing operations.
//
// FROZEN marks what decides the result of a log entry. Changing it needs a new feature level.

#ifndef DTKV_DEFINITION_H
#define DTKV_DEFINITION_H

#include "dtkv/core/ops/dtkv_decoder.h"
#include "dtkv/core/ops/dtkv_ops.h"
#include "dtkv/core/ops/dtkv_reply_size.h"
#include "dtkv/core/ops/dtkv_visit.h"
#include "dtkv/core/ops/dtkv_work.h"
#include "raft/session/dtkv_cost.h"

enum {
    DTKV_OPEN_ENDED = 1 << 0,    // Its work depends on data whose size the body does not show.
    DTKV_RECURSES = 1 << 1,      // The same, if it has the flag RECURSIVE.
    DTKV_MAKES_PARENTS = 1 << 2, // With the flag PARENTS, a deep path counts as more work.
    DTKV_PUBLISHES = 1 << 3,     // It may append messages to a topic.
    DTKV_BYPASSES_TREE = 1 << 4, // Its body goes neither into the tree nor into the history.
    DTKV_READS_TOPIC = 1 << 5,   // What it returns can change without an event in the history.
    // FROZEN. The permission `publish` is enough instead of `write`, or `create` instead of `admin`:
    DTKV_FOR_PUBLISHERS = 1 << 20,
    DTKV_FOR_CREATORS = 1 << 21,
    // FROZEN:
    DTKV_EDITS_RULES = 1 << 7,    // It may be used below `@access`.
    DTKV_READS_PARENT = 1 << 8,   // It also needs the permission to read its path's parent.
    DTKV_RETURNS_KEY = 1 << 9,    // Its reply has no more than the key at its path.
    DTKV_UPROOTS = 1 << 10,       // It may remove, rename or replace the directory at its path.
    DTKV_REACHES_BELOW = 1 << 11, // It may do that to any directory below its path.
    DTKV_CONTENDS = 1 << 12,      // It is about its session's contender in the lock at its path.
    DTKV_CLAIMS_END = 1 << 13, // Of the topic at its path, it holds only the end (dtkv_claims.h).
    DTKV_CLAIMS_NOTHING = 1 << 14, // It changes nothing that a transaction relies on.
};

// All but the first field are optional.
typedef struct {
    uint32_t required;      // How many arguments the body must have.
    uint32_t traits;        // The bits above.
    dtkv_decode_fn *decode; // Reads the arguments after the paths.
    dtkv_write_fn *write;
    dtkv_read_fn *read;
    int harmless_code;               // FROZEN. A transaction does not fail for this code.
    const char *too_long, *too_many; // Its own texts for VALUE_TOO_LONG and BATCH_TOO_LARGE.
    const char *members; // The audit file has the path of its publish.name in this subdirectory.
    // Add its work, which decides its turn in the log. The cursor is behind the path.
    void (*weigh) (dtkv_work_t *work, msgpack_cursor_t arguments);
    // FROZEN. The nanoseconds that it counts in a transaction, beyond those of one item. It may depend
    // only on the request and the replicated state, and visit only a few keys. NULL: by item_count.
    uint64_t (*estimate) (const dtkv_context_t *context, const dtkv_request_t *request);
    // FROZEN. Correct what is assumed about the size of its reply.
    void (*size_reply) (const dtkv_request_t *request, dtkv_reply_size_t *size);
    // For the audit file: tell what it has done at each path, when it has succeeded.
    void (*list_changes) (dtkv_request_t request, dtkv_place_fn *place, void *context);
    // For the audit file: the name of an element of its argument `settings`; NULL if it has none.
    const char *(*name_setting) (uint32_t position);
    // Whether it gives a queue its own copies of messages.
    bool (*adds_copies) (const dtkv_request_t *request);
} dtkv_definition_t;

// DTKV_WRITE (put, 2, s_decode_put, .traits = ...) defines put, whose handler is dtkv_put. The store
// itself carries out the writes of sessions, which use DTKV_DEFINE.
#define DTKV_DEFINE(name, count, ...)                                                              \
    const dtkv_definition_t dtkv_definition_of_##name = {.required = (count), .decode = __VA_ARGS__}
#define DTKV_WRITE(name, ...) DTKV_DEFINE (name, __VA_ARGS__, .write = dtkv_##name)
#define DTKV_READ(name, ...)  DTKV_DEFINE (name, __VA_ARGS__, .read = dtkv_##name)

extern const dtkv_definition_t *const dtkv_definitions[PROTOCOL_ROWS];
extern const dtkv_definition_t dtkv_undefined; // All zero.

// &dtkv_undefined if the store has no such operation.
static inline const dtkv_definition_t *dtkv_definition (uint32_t operation)
{
    const dtkv_definition_t *found = operation < PROTOCOL_ROWS ? dtkv_definitions[operation] : NULL;
    return found ? found : &dtkv_undefined;
}

// Whether the operation has one of the traits.
static inline bool dtkv_operation_has (uint32_t operation, uint32_t traits)
{
    return dtkv_definition (operation)->traits & traits;
}

// For estimates: the directory at a path, or NULL; and how many children it has in a range.
static inline const dtkv_directory_t *dtkv_find_directory (const dtkv_tree_t *tree,
                                                           const uint8_t *path, size_t bytes)
{
    const dtkv_node_t *node = dtkv_tree_find (tree, path, bytes);
    return node && dtkv_node_is_directory (node) ? dtkv_node_directory (node) : NULL;
}

static inline uint64_t dtkv_count_range (const dtkv_directory_t *directory,
                                         const dtkv_range_t *range)
{
    dtkv_position_t begin, end;
    return directory ? dtkv_range_find (range, &directory->children, &begin, &end) : 0;
}

#endif // DTKV_DEFINITION_H
