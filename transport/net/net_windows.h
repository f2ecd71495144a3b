// net_windows - limits the work that one owner (net_client_owner) has in a group's log at a time.
//
// Entries are applied in order, so a write waits for all the work that entered the log before it. A
// write may enter while its owner has less than NET_WINDOW_US of unanswered work there. Otherwise it is
// held back here, and so are the owner's later writes, which keeps them in order. Small writes of
// single keys weigh nothing unless they are held back.
//
// A write that is charged for its bytes must also fit into its group's backlog (net_backlog.h). While
// only that holds an owner back, the small writes of its other connections pass. So do modest charged
// ones, up to half of the owner's share of the backlog for each batch of held writes that is released.
//
// The work of an open-ended write depends on the data. It is assumed to be a whole window at first, and
// then follows the time that the owner's open-ended writes have really taken.
//
// Renewals and releases have windows of their own, so they do not wait for their owner's work. Only
// renewals may overtake the writes of their own connection, however.
//
// Pure: no clock and no actors.

#ifndef NET_WINDOWS_H
#define NET_WINDOWS_H

#include "transport/net/net_backlog.h"
#include "transport/net/net_batch.h"

enum {
    NET_WINDOW_US = 16000,
    NET_WINDOW_OPEN_ENDED_MAX = 64,      // In one window, however cheap they have been.
    NET_WINDOW_MODEST_BYTES = 68 * 1024, // A value of 64 KiB with its path.
    NET_WINDOW_HELD_BYTES_MAX = 64 * 1024 * 1024,
    NET_WINDOWS_HELD_BYTES_MAX = 256 * 1024 * 1024,
    NET_WINDOWS_BUCKETS = 512,
};

typedef struct net_window net_window_t;

// All zero: no owner has work in a log.
typedef struct {
    size_t held_bytes; // The memory of all writes that are held back. 0 exactly if there are none.
    net_window_t *buckets[NET_WINDOWS_BUCKETS];
} net_windows_t;

typedef struct {
    uint64_t owner;
    uint32_t incarnation; // Of the group.
    net_class_t of_class; // NET_CLASS_WORK, NET_CLASS_RENEWAL or NET_CLASS_RELEASE.
} net_window_key_t;

typedef enum {
    NET_WINDOW_PASSED, // The caller sends the write on, with its weight.
    NET_WINDOW_HELD,   // A copy waits for net_windows_release.
    NET_WINDOW_FULL,   // The caller refuses the write. Only for work, and if the window holds some.
} net_window_verdict_t;

typedef struct {
    net_batch_place_t place;
    const net_client_t *client;
    const protocol_request_t *request;
    net_weight_t weight;
    int64_t received_ns;
    bool is_strict;         // Its owner's writes must fit into the window, or be alone in it.
    net_backlog_t *backlog; // Of the group. It must outlive the group's windows.
} net_window_write_t;

// Free everything, including the writes that are held back.
void net_windows_deinit (net_windows_t *self);

// The same for one group.
void net_windows_forget (net_windows_t *self, uint32_t incarnation);

// The window for a client's next write: the one that holds its connection's earlier writes, or else that
// of the write's class.
net_window_key_t net_windows_choose (net_windows_t *self, const net_client_t *client,
                                     uint32_t incarnation);

net_window_verdict_t net_windows_offer (net_windows_t *self, net_window_key_t key,
                                        const net_window_write_t *write);

// Writes have been answered. Then call net_windows_release until it returns NULL.
void net_windows_answered (net_windows_t *self, net_window_key_t key, const net_refund_t *refund,
                           int64_t now_ns);

// The next writes that may enter the log now, or NULL. The caller owns them, and sends them on after
// all writes that have passed.
net_requests_t *net_windows_release (net_windows_t *self, net_window_key_t key);

#endif // NET_WINDOWS_H
