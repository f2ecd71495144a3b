// net_guard - who decides what no state machine sees: whether a request about nodes and groups may
// be carried out, and what a group's log needs before the next client's write.
//
// Any thread, and none of its functions waits. All NULL: everybody may do everything.

#ifndef NET_GUARD_H
#define NET_GUARD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_buffer.h"

// How well a node knows the access rules. It only ever learns more.
typedef enum {
    NET_RULES_UNKNOWN,  // Only the local administrator is served.
    NET_RULES_RECALLED, // They may be outdated: good enough to tell the node's status, no more.
    NET_RULES_SURE,     // Everybody is served as the rules say.
} net_rules_t;

// What a node has found when no other has answered it.
typedef struct {
    uint32_t default_group; // Where rules would be made.
    bool has_entries;       // The log of some group was not empty.
    bool is_alone;          // No other node could know more.
} net_memory_t;

typedef struct {
    void *argument; // of all of them
    // May he (transport_message_t.who) send such a request? 0, or a DT_ERR_* with a text in *why.
    int (*judge) (void *argument, uint64_t who, uint32_t operation, dt_buffer_t *why);
    // The number by which he is known as a writer; 0: none.
    uint64_t (*number) (void *argument, uint64_t who);
    // Append the name of the client's principal, as text with its NUL.
    void (*name) (void *argument, uint64_t who, dt_buffer_t *name);
    // Rules that a group's log lacks: append the payload of an entry that brings them, and return its
    // operation. 0: it lacks none. first: only if it has none at all.
    uint16_t (*lacks) (void *argument, uint32_t group_id, bool first, dt_buffer_t *payload);

    net_rules_t (*knowledge) (void *argument);
    // Take the record that the node kept on its disk; no bytes: there is none. Called once.
    void (*recall) (void *argument, const uint8_t *record, size_t bytes);
    // Whether the guard waits for this group to catch up, and the news that it has: the group has
    // applied all that was committed when the node started.
    bool (*awaits) (void *argument, uint32_t group_id);
    void (*caught_up) (void *argument, uint32_t group_id, uint64_t applied);
    // Nobody has answered, and all groups have replayed their logs. Returns false if the guard has
    // nothing to go by.
    bool (*go_by_memory) (void *argument, const net_memory_t *memory);

    // The group where the rules are made, or would be; 0: not known.
    uint32_t (*source) (void *argument);
    // New rules for other nodes (nothing: none), and what one has told. They make nobody sure.
    void (*tell) (void *argument, dt_buffer_t *rules);
    void (*hear) (void *argument, const uint8_t *rules, size_t bytes);
    // Append a few bytes that name what the guard has.
    void (*write_version) (void *argument, dt_buffer_t *version);
    // Append a record of what the guard has, for the disk or another node. Nothing is appended if
    // the guard is not sure, or if it is no news beside `version` (no bytes: nothing).
    void (*write_record) (void *argument, const uint8_t *version, size_t bytes,
                          dt_buffer_t *record);
    // Another node has answered with a record, which makes the guard sure.
    void (*hear_record) (void *argument, const uint8_t *record, size_t bytes);
} net_guard_t;

#endif // NET_GUARD_H
