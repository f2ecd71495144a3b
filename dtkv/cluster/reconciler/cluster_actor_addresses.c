// The node's address book (transport/peer/peer_book.h): what the settings put into it, and its file.

#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/reconciler/reconciler.h"
#include "storage/node/record_file.h"

#define SAVE_RETRY_NS CLUSTER_MS (10000)

_Static_assert ((int) RAFT_CONFIG_NODES_MAX <= (int) PEER_BOOK_HINTS_MAX, "all members fit");
_Static_assert ((int) CLUSTER_ENDPOINT_BYTES == (int) PEER_ADDRESS_BYTES, "endpoints fit");

peer_book_t *cluster_actor_new_book (const cluster_actor_t *self,
                                     const cluster_actor_options_t *options)
{
    peer_book_options_t *wanted = dt_zalloc (1, sizeof *wanted);
    wanted->env = self->env;
    wanted->node_id = self->options.node_id;
    wanted->directory_id = self->options.directory_id;
    wanted->own.advertised = options->advertised;
    wanted->own.listening = options->listening;
    memcpy (wanted->seed, peer_address_of (options->seed, NULL).peer, sizeof wanted->seed);
    for (uint32_t i = 0; options->members && i < options->members->nodes_count; i++) {
        const raft_node_info_t *node = &options->members->nodes[i];
        const peer_address_t address = peer_address_of (node->peer, node->service);
        if (node->id == wanted->node_id) {
            wanted->own.named = address;
        } else {
            wanted->hints[wanted->hints_count++] = (peer_hint_t){node->id, address};
        }
    }
    peer_book_t *book = peer_book_new (wanted);
    free (wanted);
    return book;
}

void cluster_actor_load_book (cluster_actor_t *self)
{
    dt_buffer_t *stored = &self->stored_book;
    int rc = record_file_load (&address_file, self->vfs, self->options.cluster_id, stored);
    const int opened = peer_book_open (self->options.book, stored->data, stored->bytes);
    rc = rc ? rc : opened;
    if (rc != 0 && rc != DT_ERR_NOT_FOUND) {
        dt_log_warn (self->env, CLUSTER_LOG_PART,
                     "cannot read the file " ADDRESS_FILE_NAME
                     " (%s); this node will learn the addresses from the other nodes",
                     dt_error_text (rc));
    }
}

static int s_save (cluster_actor_t *self)
{
    dt_buffer_t *stored = &self->stored_book;
    dt_buffer_t record = {0};
    peer_book_write (self->options.book, &record);
    int rc = 0;
    if (record.bytes != stored->bytes || memcmp (record.data, stored->data, record.bytes) != 0) {
        rc = record_file_save (&address_file, self->vfs, self->options.cluster_id, &record);
    }
    dt_buffer_deinit (stored);
    *stored = record;
    stored->bytes = rc == 0 ? record.bytes : 0;
    return rc;
}

void cluster_actor_save_book (cluster_actor_t *self)
{
    const uint64_t version = peer_book_version (self->options.book);
    if (version == self->stored_book_version || fiber_now_ns () < self->next_book_save_ns) {
        return;
    }
    const int rc = s_save (self);
    if (rc != 0 && self->next_book_save_ns == 0) {
        dt_log_warn (self->env, CLUSTER_LOG_PART,
                     "cannot save the file " ADDRESS_FILE_NAME " (%s); the node keeps trying",
                     dt_error_text (rc));
    }
    self->stored_book_version = rc == 0 ? version : 0;
    self->next_book_save_ns = rc == 0 ? 0 : fiber_now_ns () + SAVE_RETRY_NS;
}
