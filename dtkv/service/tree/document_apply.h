// document_apply - makes a subtree hold a document, in one write that changes only what differs.

#ifndef DOCUMENT_APPLY_H
#define DOCUMENT_APPLY_H

#include "dtkv/service/tree/document_changes.h"
#include "dtkv/service/tree/document_stored.h"

enum { DOCUMENT_TOKEN_DIGITS = 16 };

// Set the first five members, and read `stored` with document_stored_read. Leave the rest zero.
typedef struct {
    service_caller_t *caller;
    dt_bytes_t path;
    bool prune;       // What the document lacks counts as a difference.
    bool keeps_order; // Store the order of all maps, even of those that are sorted.
    config_value_t
        *document; // An owned map or list. After the comparison it is the resulting state.
    document_stored_t stored;
    document_changes_t changes;
    char token[DOCUMENT_TOKEN_DIGITS + 1]; // Stands for the stored state and the changes.
    dt_buffer_t whole;                     // For document_whole_path.
} document_apply_t;

void document_apply_deinit (document_apply_t *self);

// Whether a text has the form of a token.
bool document_is_token (const char *text);

// For config_options_t. `apply` is a document_apply_t, of which only `caller` and `path` must be set.
bool document_apply_is_secret (void *apply, const config_value_t *value);

// Find the changes and their token. The functions below may be called once this has succeeded.
int document_apply_compare (document_apply_t *self);

// Call `check` with the whole path of each entry to be written, and stop at its first failure. A zero
// follows the path. Then refuse changes that do not fit one write.
int document_apply_check (document_apply_t *self,
                          int (*check) (void *user, dt_bytes_t path, const document_entry_t *entry),
                          void *user);

// Call `each` with the whole path of each change that users see. A new type is shown at its key, so the `%types` keys appear only if nothing else differs.
// Secret values are masked.
void document_apply_each (document_apply_t *self,
                          void (*each) (void *user, dt_bytes_t path,
                                        const document_change_t *change),
                          void *user);

// Write the changes, unless the subtree has changed since it was read. Even a patch without items is sent: it proves that the pages showed one state, and checks the guards.
int document_apply_send (document_apply_t *self, dt_bytes_t message, uint64_t *index);

// Send a patch on the condition that its subtree is as it was read, even if a part has moved since.
// Returns the result code.
int document_send_patch (service_caller_t *caller, dt_bytes_t path, const dt_patch_t *patch,
                         bool has_mounts, uint64_t digest, dt_result_t **result_p);

#endif // DOCUMENT_APPLY_H
