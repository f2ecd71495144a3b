// The stored book is peer_own_write's array, followed by the array of all announcements.

#include "transport/peer/peer_book.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "transport/protocol/msgpack_writer.h"

struct peer_book {
    peer_book_options_t options;
    atomic_uint_least64_t version;
    atomic_size_t count;  // Of `entries`. While it is 0, readers need no lock.
    pthread_mutex_t lock; // Held to change the last two, and to use the rest.
    peer_own_t own;
    peer_announcement_t *entries; // Owned. This node's own is among them once it has a serial.
};

peer_book_t *peer_book_new (const peer_book_options_t *options)
{
    dt_assert (options->hints_count <= PEER_BOOK_HINTS_MAX);
    peer_book_t *self = dt_zalloc (1, sizeof *self);
    self->options = *options;
    pthread_mutex_init (&self->lock, NULL);
    return self;
}

void peer_book_destroy (peer_book_t **self_p)
{
    peer_book_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        pthread_mutex_destroy (&self->lock);
        free (self->entries);
        free (self);
    }
}

const peer_book_options_t *peer_book_options (const peer_book_t *self)
{
    return &self->options;
}

uint64_t peer_book_version (const peer_book_t *self)
{
    return self ? atomic_load (&self->version) : 0;
}

// --- entries; the lock is held -------------------------------------------------------------------

static peer_announcement_t *s_find (const peer_book_t *self, uint32_t node_id)
{
    const size_t count = self->count;
    for (size_t i = 0; i < count; i++) {
        if (self->entries[i].node_id == node_id) {
            return &self->entries[i];
        }
    }
    return NULL;
}

// Returns whether the node's addresses are news. If the book is full, the links still find such a node
// by its offers.
static bool s_put (peer_book_t *self, const peer_announcement_t *announcement)
{
    peer_announcement_t *entry = s_find (self, announcement->node_id);
    const bool is_news = !entry || !peer_address_equals (&entry->address, &announcement->address);
    if (!entry && self->count >= PEER_BOOK_NODES_MAX &&
        announcement->node_id != self->options.node_id) {
        return false;
    }
    if (!entry) {
        self->entries = dt_realloc (self->entries, (self->count + 1) * sizeof *self->entries);
        entry = &self->entries[self->count++];
    }
    *entry = *announcement;
    self->version++;
    return is_news;
}

static void s_enter (peer_book_t *self, const peer_announcement_t *announcement)
{
    const peer_address_t *address = &announcement->address;
    if (s_put (self, announcement)) {
        dt_log_info (self->options.env, "peers",
                     "node %" PRIu32 " announces that it is at %s, and serves clients at %s",
                     announcement->node_id, *address->peer ? address->peer : "its recorded address",
                     *address->service ? address->service : "its recorded address");
    }
}

static void s_enter_own (peer_book_t *self)
{
    const peer_announcement_t *own = &self->own.announcement;
    const peer_announcement_t *entry = s_find (self, own->node_id);
    if (own->serial != (entry ? entry->serial : 0)) {
        s_enter (self, own);
    }
}

static void s_write_entries (const peer_book_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, (uint32_t) self->count);
    for (size_t i = 0; i < self->count; i++) {
        peer_announcement_write (&self->entries[i], out);
    }
}

static int s_read (peer_book_t *self, const uint8_t *data, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    peer_own_read (&self->own, &cursor);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && cursor.rc == 0; left--) {
        peer_announcement_t announcement;
        peer_announcement_read (&announcement, &cursor);
        (void) s_put (self, &announcement);
    }
    return msgpack_cursor_finished (&cursor) ? 0 : DT_ERR_CORRUPT;
}

// Announcements of two data directories cannot be compared, so only the record decides between them.
static bool s_supersedes (const peer_announcement_t *offered, const peer_announcement_t *entry,
                          uint64_t directory_id)
{
    if (offered->serial == 0 || (directory_id != 0 && offered->directory_id != directory_id)) {
        return false;
    }
    if (!entry || entry->directory_id != offered->directory_id) {
        return !entry || directory_id != 0;
    }
    return dt_planted (DT_PLANTED_OLD_ADDRESS_WINS) ? offered->serial != entry->serial
                                                    : offered->serial > entry->serial;
}

// --- the book ------------------------------------------------------------------------------------

int peer_book_open (peer_book_t *self, const uint8_t *data, size_t bytes)
{
    dt_assert (self->version == 0);
    const peer_book_options_t *options = &self->options;
    const peer_announcement_t *own = &self->own.announcement;
    pthread_mutex_lock (&self->lock);
    const int rc = bytes > 0 ? s_read (self, data, bytes) : 0;
    if (rc == 0 && own->node_id == options->node_id && own->directory_id == options->directory_id) {
        peer_own_restart (&self->own, &options->own);
    } else {
        self->count = 0;
        peer_own_init (&self->own, options->node_id, options->directory_id, &options->own);
    }
    s_enter_own (self);
    self->version++;
    pthread_mutex_unlock (&self->lock);
    return rc;
}

void peer_book_write (peer_book_t *self, dt_buffer_t *out)
{
    pthread_mutex_lock (&self->lock);
    peer_own_write (&self->own, out);
    s_write_entries (self, out);
    pthread_mutex_unlock (&self->lock);
}

size_t peer_book_write_announcements (peer_book_t *self, dt_buffer_t *out)
{
    pthread_mutex_lock (&self->lock);
    const size_t count = self->count;
    s_write_entries (self, out);
    pthread_mutex_unlock (&self->lock);
    return count;
}

peer_announcement_t peer_book_find (peer_book_t *self, uint32_t node_id, uint64_t directory_id)
{
    peer_announcement_t found = {0};
    if (!self || self->count == 0) {
        return found;
    }
    pthread_mutex_lock (&self->lock);
    const peer_announcement_t *entry = s_find (self, node_id);
    if (entry && (directory_id == 0 || entry->directory_id == directory_id)) {
        found = *entry;
    }
    pthread_mutex_unlock (&self->lock);
    return found;
}

bool peer_book_resolve (peer_book_t *self, uint32_t node_id, uint64_t directory_id, char *peer,
                        char *service)
{
    const peer_announcement_t newest = peer_book_find (self, node_id, directory_id);
    return newest.serial > 0 && peer_announcement_apply (&newest, peer, service);
}

void peer_book_take (peer_book_t *self, const peer_announcement_t *offered, uint64_t directory_id)
{
    dt_assert (self->version > 0);
    pthread_mutex_lock (&self->lock);
    if (offered->node_id == self->options.node_id) {
        peer_own_recall (&self->own, offered);
        s_enter_own (self);
    } else if (s_supersedes (offered, s_find (self, offered->node_id), directory_id)) {
        s_enter (self, offered);
    }
    pthread_mutex_unlock (&self->lock);
}

void peer_book_hear (peer_book_t *self, const peer_reach_t *reach)
{
    dt_assert (self->version > 0);
    pthread_mutex_lock (&self->lock);
    const peer_route_t route = self->own.route;
    peer_own_hear (&self->own, reach);
    self->version += self->own.route != route;
    s_enter_own (self);
    pthread_mutex_unlock (&self->lock);
}

void peer_book_offer (peer_book_t *self, bool is_early,
                      char offers[PEER_OFFERS][PEER_ADDRESS_BYTES])
{
    pthread_mutex_lock (&self->lock);
    peer_own_offer (&self->own, is_early, offers);
    pthread_mutex_unlock (&self->lock);
}

peer_address_t peer_book_guess (peer_book_t *self)
{
    pthread_mutex_lock (&self->lock);
    const peer_address_t guess = peer_own_guess (&self->own);
    pthread_mutex_unlock (&self->lock);
    return guess;
}
