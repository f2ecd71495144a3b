// cluster_wire - the catalog and its parts in msgpack.
//
// Each record is an array to which later versions may append elements; readers skip those. Readers
// trust nothing, and return 0, DT_ERR_MALFORMED or DT_ERR_NEWER_FORMAT. On failure, a catalog that
// was to be filled is left empty.

#ifndef CLUSTER_WIRE_H
#define CLUSTER_WIRE_H

#include "base/dt_buffer.h"
#include "dtkv/cluster/catalog/cluster_catalog.h"
#include "transport/protocol/msgpack_cursor.h"

enum {
    CLUSTER_CATALOG_FORMAT = 1, // Of a whole catalog, and of each record.
};

// Clients and backups get the first two forms, which name the edition of the access rules but lack
// its content.
typedef enum {
    CLUSTER_WIRE_STORED,   // Only the replicated fields.
    CLUSTER_WIRE_OBSERVED, // The observed fields too.
    CLUSTER_WIRE_PRIVATE,  // The replicated fields with the content of the rules. Only for nodes.
} cluster_wire_form_t;

// A whole catalog. The reader accepts all forms, and replaces the contents of `self`.
void cluster_wire_write (const cluster_catalog_t *self, cluster_wire_form_t form, dt_buffer_t *out);
int cluster_wire_read (cluster_catalog_t *self, const void *data, size_t bytes);

// A catalog as a set of named records, as the catalog group stores it. The names are "head",
// "rules", "node.ID", "group.ID", "mount.PARENT-HASH" and "plan.ID". A NULL value means that the
// record was removed.
typedef void (cluster_record_fn) (void *context, const char *name, const void *value, size_t bytes);

// Call `fn` for each record whose replicated fields differ between two catalogs. With an empty
// `before`, these are all records.
void cluster_wire_diff (const cluster_catalog_t *before, const cluster_catalog_t *after,
                        cluster_record_fn *fn, void *context);

// Apply one such record. Observed fields keep their values. On failure, `self` is unchanged. A
// record of a kind that this version does not know is skipped.
int cluster_wire_apply (cluster_catalog_t *self, const char *name, const void *value, size_t bytes);

// Parts of requests and replies. A reader reports failure in the cursor.
void cluster_wire_write_goal (const cluster_goal_t *self, dt_buffer_t *out);
void cluster_wire_read_goal (cluster_goal_t *self, msgpack_cursor_t *cursor);
void cluster_wire_write_step (const cluster_step_t *self, dt_buffer_t *out);
void cluster_wire_read_step (cluster_step_t *self, msgpack_cursor_t *cursor);
void cluster_wire_write_plan (const cluster_plan_t *self, dt_buffer_t *out);
void cluster_wire_read_plan (cluster_plan_t *self, msgpack_cursor_t *cursor);

#endif // CLUSTER_WIRE_H
