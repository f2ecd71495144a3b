// client_types_cache - the parsed `%types` of a few large directories, so that a write need not read them again.
//
// An entry may be out of date, so it is used only together with its conditions. All clients of a process
// share the space, and each finds only its own entries. Any thread may call these functions.

#ifndef CLIENT_TYPES_CACHE_H
#define CLIENT_TYPES_CACHE_H

#include "dtkv/client/dt_client.h"
#include "transport/protocol/protocol_types.h"

// Read the parts of a directory, without the cache. Returns a code, and replaces *result_p.
int client_types_read (dt_client_t *client, dt_bytes_t prefix, dt_call_options_t options,
                       protocol_types_t *table, dt_buffer_t *indexes, dt_result_t **result_p);

// Take over an unchanged table that is worth keeping, and the modify index of each part, as uint64_t.
// Both are then empty.
void client_types_keep (const dt_client_t *client, dt_bytes_t prefix, protocol_types_t *table,
                        dt_buffer_t *indexes);

// Find the traits of a name, and append the indexes for which they are true.
bool client_types_recall (const dt_client_t *client, dt_bytes_t prefix, dt_bytes_t name,
                          protocol_traits_t *traits, dt_buffer_t *indexes);

// The same, but ask the node whether they are still true.
bool client_types_confirm (dt_client_t *client, dt_bytes_t prefix, dt_bytes_t name,
                           const dt_call_options_t *options, protocol_traits_t *traits,
                           dt_buffer_t *indexes);

// The caller has read so many bytes of types without making a table. If that repeats, one is made here.
void client_types_note_read (dt_client_t *client, dt_bytes_t prefix, size_t bytes,
                             const dt_call_options_t *options);

// Drop the client's entries.
void client_types_forget (const dt_client_t *client);

// Add the conditions that a directory has exactly the parts with these indexes.
void client_types_require (dt_bytes_t prefix, const dt_buffer_t *indexes, dt_txn_t *txn);

// Ask the node whether they hold. False also if it does not say.
bool client_types_hold (dt_client_t *client, dt_bytes_t prefix, const dt_buffer_t *indexes,
                        const dt_call_options_t *options);

#endif // CLIENT_TYPES_CACHE_H
