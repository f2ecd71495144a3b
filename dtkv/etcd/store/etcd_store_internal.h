// etcd_store_internal - the state of a store, for the files that implement etcd_store.h:
//
//     etcd_store.c         opens and closes a store, and chooses the store that a request goes to
//     etcd_store_ask.c     copies the replies, and hands them out
//     etcd_store_hear.c    learns the term and the revision from the replies, and fills headers
//     etcd_store_keys.c    converts keys, values and leases
//     etcd_store_log.c     logs refusals

#ifndef ETCD_STORE_INTERNAL_H
#define ETCD_STORE_INTERNAL_H

#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/etcd/rpc/etcd_shares.h"
#include "dtkv/etcd/store/etcd_store.h"
#include "transport/tcp/tcp_loop_run.h"

struct etcd_store {
    tcp_source_t source; // first; the client's descriptor
    tcp_loop_t *loop;
    dt_client_t *client;          // NULL once it is closed
    etcd_store_t *home;           // asks the gateway's own node only; may be this one
    etcd_store_t *own_home;       // owned; NULL: it is this one, or another store's
    etcd_logins_t *logins;        // owned; NULL: there are none
    etcd_store_options_t options; // Of the main store, which owns their client_url; else zero.
    etcd_store_ask_t *answered, **answered_end; // and not handed out yet
    bool has_asked;                             // since the client ran
    bool attends;                               // the loop will, at the end of its turn
    bool is_closed;                             // it is freed at the end of the turn
    size_t asks;                                // that are not freed yet
    etcd_refusals_t *refusals;                  // in a home, which owns it; otherwise NULL
    size_t root_bytes;
    dt_buffer_t path;     // the root, a dot and the name of the key asked for last
    etcd_shares_t shares; // Only those of a home are used.
    uint64_t cluster;     // its id; 0: not known yet
    etcd_head_t head;     // Only that of a home is used, for all stores that share the home.
    uint64_t term;        // The highest one heard of. Only that of a home is used.
    uint32_t writer;      // the node that answered the last write: it leads
    uint32_t member;      // without a home: that node; 0: not known yet
    uint32_t group;       // The gateway's group, as in the options.
    uint32_t other_group; // In a home: the last other group that answered; 0: none has.
    bool asks_term;       // the answer is under way
    int64_t track_ms;     // The store does not ask to have the root tracked before this time.
    int track_code;       // The last reason why that failed which was logged.
    bool verifies_root;   // It asks once even if the root seems tracked, to rule out a shared id.
    etcd_monitor_t *monitor; // In the main store, which owns it, and in its home. Otherwise NULL.
    bool owns_monitor;
    etcd_feeds_t *feeds;
    struct etcd_lease_shares *lease_shares; // Owned; NULL until a lease is counted.
    const dt_env_t *env;                    // borrowed
    int64_t log_ms[ETCD_REFUSED_KINDS];     // No warning of each kind is logged before this time.
};

// The loop's callback for the client's descriptor.
void etcd_store_on_ready (tcp_source_t *source, uint32_t events);

// At the end of the loop's turn, send the requests and hand out the replies, or free a closed store.
void etcd_store_attend_soon (etcd_store_t *self);

// Hand out the replies that have arrived.
void etcd_store_hand_out (etcd_store_t *self);

// Learn from a reply, before it is handed out. `changed` is what it says about the root.
void etcd_store_hear (etcd_store_t *self, const dt_result_t *result,
                      const protocol_changed_t *changed);

// Ask a node for its term, unless that question is under way.
void etcd_store_ask_term (etcd_store_t *self);

#endif // ETCD_STORE_INTERNAL_H
