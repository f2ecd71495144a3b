// document_lookup - reads the types and marks of keys in any number of directories, in few requests.
//
// It serves requests that would also work without it. So it reports no failure, waits only briefly for
// a quorum, and takes a `%types` key that the caller may not read for one that lists nothing.

#ifndef DOCUMENT_LOOKUP_H
#define DOCUMENT_LOOKUP_H

#include "dtkv/service/tree/document_types.h"

// Set the first member, and leave the rest zero.
typedef struct {
    service_caller_t *caller;
    bool is_stale; // No quorum has answered, so only the node's own replica is asked.
    // Owned. For each prefix, the traits of the wanted and of the secret names; or null if unknown.
    json_t *directories;
    json_t *waiting;   // Owned: the prefixes that have not been read yet.
    size_t cost;       // The memory of the secret names.
    size_t read_bytes; // Of all parts.
    bool is_for_puts;  // Orders are read, and a cached directory lists only the wanted names.
    json_t *orders;    // Owned. For each prefix with an order, a map of its first 1,000 names.
    json_t *denied;    // Owned: the prefixes whose types the caller may not read.
} document_lookup_t;

void document_lookup_deinit (document_lookup_t *self);

// Have a name in the directory with this prefix read with the next request. The type of a name is
// known only if it is wanted before its directory is read.
void document_lookup_want (document_lookup_t *self, dt_bytes_t prefix, dt_bytes_t name);

// The traits of a name. A list has its type under PROTOCOL_TYPES_SELF. False if no node has answered, or if there are too many secret names.
bool document_lookup_get (document_lookup_t *self, dt_bytes_t prefix, dt_bytes_t name,
                          protocol_traits_t *traits);

// Get one path, or several as a batch. After the first request that a quorum has not answered, the node's
// own replica is asked. Returns a code of the client, and replaces *result_p.
int document_lookup_ask (document_lookup_t *self, const dt_bytes_t *paths, size_t count,
                         dt_result_t **result_p);

// Take a directory for read, and add one of its parts, which may be empty.
void document_lookup_give (document_lookup_t *self, dt_bytes_t prefix, dt_bytes_t part);

#endif // DOCUMENT_LOOKUP_H
