// dtkv_module_types - what the store hands to the duties and hooks of modules.

#ifndef DTKV_MODULE_TYPES_H
#define DTKV_MODULE_TYPES_H

#include "dtkv/core/ops/dtkv_ops.h"
#include "raft/machine/dt_machine.h"
#include "raft/session/dtkv_record.h"

typedef struct dtkv_store dtkv_store_t;                 // dtkv_store_private.h
typedef struct dtkv_store_options dtkv_store_options_t; // dtkv_store.h
typedef struct dtkv_outcome dtkv_outcome_t;             // dtkv_store.h
typedef struct dtkv_review dtkv_review_t;               // ops/dtkv_review.h
typedef struct dtkv_stepping dtkv_stepping_t;           // modules/migration/dtkv_migrate.h

enum { DTKV_NOT_MINE = INT32_MIN }; // A record of another module's kind.

// A session that ends.
typedef struct {
    const dtkv_session_t *session;
    bool has_expired; // Its client has not closed it, and may only be busy.
    uint64_t wall_ms;
    uint64_t now_ms; // Cluster time.
} dtkv_ending_t;

// A snapshot that is being loaded.
typedef struct {
    dtkv_store_t *store;
    const dtkv_header_t *header;
    bool
        is_checking; // Nobody wants the store, so it has freed most nodes, and modules may do so too.
} dtkv_loading_t;

// A page of a move that is being made.
typedef struct {
    const dt_buffer_t *top; // The subtree's path. It is valid until the export ends.
    size_t bytes_max;       // Begin no record once `records` has so many bytes.
    bool has_space; // Modules may append to `records`. The first pass over the keys is done.
    dt_buffer_t records;
    uint64_t changed; // How many items are left to send. The switch waits until there is none.

    // These are for the hook `begin_page`.
    bool is_overrun;  // The copy has to begin again.
    bool is_taken;    // A module has filled the page, which gets nothing else.
    bool is_scanning; // A first pass is not finished.
    bool needs_read;  // There is no page yet: the leader has to make the read in `request`.
    dt_buffer_t *request;
    dt_buffer_t appendix; // As in dtkv_step_t.
    uint64_t appendix_digest;
    bool is_stale;   // The target lacks something even with this appendix.
    bool is_behind;  // The appendix takes more than one page,
    bool is_gaining; // but the copy is catching up.
} dtkv_export_page_t;

#endif // DTKV_MODULE_TYPES_H
