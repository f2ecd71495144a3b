// peer_book - a node's address book: the newest announcement of each node that has made one.
//
// The peer actor fills it and passes it on to other nodes. Groups, the keeper and the reconciler resolve
// every recorded address through it (peer_address.h). The cluster actor stores it. Every function may be
// called from any thread.

#ifndef PEER_BOOK_H
#define PEER_BOOK_H

#include "base/dt_env.h"
#include "transport/peer/peer_own.h"

typedef struct peer_book peer_book_t;

enum {
    PEER_BOOK_NODES_MAX = 1024, // As many as the catalog holds.
    PEER_BOOK_HINTS_MAX = 32,
};

// Where the settings say that another node is.
typedef struct {
    uint32_t node_id;
    peer_address_t address;
} peer_hint_t;

typedef struct {
    const dt_env_t *env; // Borrowed.
    uint32_t node_id;
    uint64_t directory_id;
    peer_own_settings_t own;
    char seed[PEER_ADDRESS_BYTES]; // Some node is there. May be empty.
    uint32_t hints_count;
    peer_hint_t hints[PEER_BOOK_HINTS_MAX];
} peer_book_options_t;

peer_book_t *peer_book_new (const peer_book_options_t *options);
void peer_book_destroy (peer_book_t **self_p); // Accepts NULL.

// What the book was created with.
const peer_book_options_t *peer_book_options (const peer_book_t *self);

// Open the book, once, with what peer_book_write has stored; no bytes if there is nothing. The bytes of
// another data directory are ignored. DT_ERR_CORRUPT: the book is open, but empty.
int peer_book_open (peer_book_t *self, const uint8_t *data, size_t bytes);
void peer_book_write (peer_book_t *self, dt_buffer_t *out);

// Rises whenever peer_book_write would write something else. It is 0 until the book is open, and for a
// NULL book.
uint64_t peer_book_version (const peer_book_t *self);

// A node's newest announcement; all zero if it has made none. A directory_id other than 0 must be that
// of the announcement. Accepts a NULL book.
peer_announcement_t peer_book_find (peer_book_t *self, uint32_t node_id, uint64_t directory_id);

// Replace the recorded endpoints of such a node, as peer_announcement_apply does. Accepts a NULL book.
bool peer_book_resolve (peer_book_t *self, uint32_t node_id, uint64_t directory_id, char *peer,
                        char *service);

// Enter an announcement that a trusted node has passed on, if it is newer than the one in the book.
// `directory_id` is on record here for the announcing node; 0 if none is.
void peer_book_take (peer_book_t *self, const peer_announcement_t *offered, uint64_t directory_id);

// Append all announcements as an array, and return their number.
size_t peer_book_write_announcements (peer_book_t *self, dt_buffer_t *out);

// As in peer_own.h. The book must be open.
void peer_book_hear (peer_book_t *self, const peer_reach_t *reach);
void peer_book_offer (peer_book_t *self, bool is_early,
                      char offers[PEER_OFFERS][PEER_ADDRESS_BYTES]);
peer_address_t peer_book_guess (peer_book_t *self);

#endif // PEER_BOOK_H
