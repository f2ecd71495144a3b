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

// The log of a group that this node leads.
typedef struct net_log {
    uint32_t group_id;
    uint64_t term;   // In which this node leads.
    bool is_settled; // The state has all entries of earlier terms, and all that the guard proposed.
    // Append an entry, which takes the payload's memory. False: the log does not take it now.
    bool (*propose) (struct net_log *self, uint16_t operation, dt_buffer_t *payload);
} net_log_t;

// Who is told the rules. Small rules are always told whole.
typedef enum {
    NET_TELL_NEWS,    // All linked nodes: what has changed since the last such call.
    NET_TELL_VERSION, // One node, which asks for what it lacks.
    NET_TELL_CATALOG, // The cluster's catalog: the whole rules if it can hold them.
} net_telling_t;

// What has come of another node's rules.
typedef enum {
    NET_HEARD_ALL,  // There is nothing more to get from that node.
    NET_HEARD_PAGE, // They brought the guard nearer to that node's rules. Ask it again at once.
    NET_HEARD_GAP,  // That node has newer rules, and these were not enough. Ask it.
} net_heard_t;

typedef struct {
    void *argument; // of all of them
    // May he (transport_message_t.who) send such a request? 0, or a DT_ERR_* with a text in *why.
    int (*judge) (void *argument, uint64_t who, uint32_t operation, dt_buffer_t *why);
    // Whether nodes would refuse a new connection of this client. May be NULL.
    bool (*shuts_out) (void *argument, uint64_t who);
    // The number by which he is known as a writer; 0: none.
    uint64_t (*number) (void *argument, uint64_t who);
    // Append the name of the client's principal, as text with its NUL.
    void (*name) (void *argument, uint64_t who, dt_buffer_t *name);
    // Whether a group's state lacks the newest rules. first: only if it has none at all.
    bool (*lacks) (void *argument, uint32_t group_id, bool first);
    // Propose what it lacks, or the next page of that. Returns whether writes may follow. If not, call
    // again once the log is settled.
    bool (*renew) (void *argument, net_log_t *log);
    // A number that rises whenever a permission, a client key or a principal may have been lost.
    uint64_t (*losses) (void *argument);

    net_rules_t (*knowledge) (void *argument);
    // Whether clients must wait because there are no rules. NULL if the node serves without any.
    bool (*is_closed) (void *argument);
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
    void (*tell) (void *argument, net_telling_t telling, dt_buffer_t *rules);
    net_heard_t (*hear) (void *argument, const uint8_t *rules, size_t bytes);
    // Append a few bytes that name what the guard has.
    void (*write_version) (void *argument, dt_buffer_t *version);
    // Append a question for what the guard lacks.
    void (*write_question) (void *argument, dt_buffer_t *question);
    // Append the record that answers it. Nothing is appended if the guard is not sure, or has no news.
    void (*write_answer) (void *argument, const uint8_t *question, size_t bytes,
                          dt_buffer_t *record);
    // Another node has answered with a record. The guard is sure once it has all of its rules.
    net_heard_t (*hear_record) (void *argument, const uint8_t *record, size_t bytes);
    // Append a record of all rules for the disk, unless the guard is not sure. Calls `pause` now and
    // then, with nothing locked.
    void (*write_record) (void *argument, void (*pause) (void), dt_buffer_t *record);
} net_guard_t;

// Such a client is not referred to another node, which it would try to reach for ever. It gets DENIED,
// with this text.
#define NET_GUARD_SHUT_OUT "the client's key is no longer registered to a principal"

static inline bool net_guard_shuts_out (const net_guard_t *self, uint64_t who)
{
    return self->shuts_out && self->shuts_out (self->argument, who);
}

#endif // NET_GUARD_H
