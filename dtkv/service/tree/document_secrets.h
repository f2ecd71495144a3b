// document_secrets - decides which values are masked (docs/design/store.md).
//
// A path is secret if it or a directory above it has the mark, or the same place in another item of a
// list. In a view of the past it is also secret if it had the mark when it was removed or replaced, or if
// it was renamed to or from a secret path. If no node says whether a path is secret, it counts as one.
// In a view of the retained past (protocol_past.h), a path is secret if it has had the mark at any time since.

#ifndef DOCUMENT_SECRETS_H
#define DOCUMENT_SECRETS_H

#include "dtkv/service/tree/document_log.h"
#include "dtkv/service/tree/document_lookup.h"

enum { DOCUMENT_SECRETS_ITEMS_MAX = 1000 }; // Of a list. Beyond it, apply marks what it changes.

// Set lookup.caller, and `top` for a view of the past. Leave the rest zero.
typedef struct {
    document_lookup_t lookup; // The present marks.
    dt_bytes_t top;           // Borrowed. The view shows paths at and below it.
    json_t *marked;           // Owned: the paths that had the mark, directories with a final dot.
    json_t *places;           // Owned: for a path without one of its indexes, whether it is secret.
    json_t *removed;          // Owned: the paths that were removed or replaced.
    json_t
        *unmarked; // Owned: the same paths as in `marked`, each with the writes that took its mark.
    json_t *changed; // Owned: the keys that got another value in the write that is being read.
    uint64_t index;  // Of that write.
    document_log_t *scouts; // Owned. They read ahead of the view. The last one has `top`.
    json_t *scouted;        // Owned: their paths, each with whether it is in the group of `top`.
    json_t *
        renames; // Owned: for each new name, its former ones, each with whether the new one exists.
    unsigned depth;              // How many views have led to this one, by following renames.
    uint64_t since;              // The index at which the view begins.
    bool has_asked, lacks_marks; // The groups were asked for the marks since then; and did not say.
    bool is_key;                 // `top` is not a directory now.
    bool is_divided;  // The history could not be read in one piece, because of mount points.
    json_t *watched;  // Owned: the directories that document_secrets_recall_key has seen.
    uint32_t group;   // That has `top`.
    bool is_blind;    // The past could not be read.
    size_t cost;      // The memory of the maps.
    dt_buffer_t mark; // The path whose mark was found last, a directory with a final dot.
} document_secrets_t;

void document_secrets_deinit (document_secrets_t *self);

// Have a path's marks read with the next request. A directory is given with a final dot.
void document_secrets_want (document_secrets_t *self, dt_bytes_t path);

// Whether a path, given likewise, is secret.
bool document_secrets_has (document_secrets_t *self, dt_bytes_t path);

// Whether it is secret other than through another item of a list.
bool document_secrets_covers (document_secrets_t *self, dt_bytes_t path);

// Whether a path, given likewise, is an item of a list or lies in one.
bool document_secrets_is_in_list (document_secrets_t *self, dt_bytes_t path);

// The same place in all items of the lists above a path, as the names of a map that the caller frees. They
// need not exist. There are about DOCUMENT_SECRETS_ITEMS_MAX at most.
json_t *document_secrets_places (document_secrets_t *self, dt_bytes_t path);

// Whether the value that a key had at an index is secret. It is if the key has gone since, and the history
// no longer knows of its marks.
bool document_secrets_had (document_secrets_t *self, dt_bytes_t path, uint64_t index);

// Learn from the writes since an index, or since a stamp of the kept versions. Call it before values
// of that time are shown. Without kept versions, only the first call counts.
void document_secrets_recall (document_secrets_t *self, uint64_t since);

// After that, for a key whose earlier value is shown: if the history is in several groups, read that of its
// own. A key that `is_gone` counts as secret if its marks cannot be found.
void document_secrets_recall_key (document_secrets_t *self, dt_bytes_t path, bool is_gone);

// For showing a watch, whose keys may be gone by now: learn from the changes of one event, and which
// marks a path had at an index.
void document_secrets_recall_event (document_secrets_t *self, dt_iterator_t changes);
void document_secrets_recall_at (document_secrets_t *self, dt_bytes_t path, uint64_t index);

// Replace both values of a key by the mask if it is secret, or if the caller may not read the marks beside it,
// unless the caller reveals them. A value may be NULL.
void document_secrets_mask (document_secrets_t *self, dt_bytes_t path, dt_bytes_t *one,
                            dt_bytes_t *other);

// The same for two states.
void document_secrets_mask_states (document_secrets_t *self, dt_bytes_t path, dt_state_t *one,
                                   dt_state_t *other);

// For the files of this class. A path counts as secret from now on. It `is_certain` if the same value was
// seen with a mark, and the second function tells that about the last path that was found to be secret.
void document_secrets_assume (document_secrets_t *self, dt_bytes_t path, bool is_certain);
bool document_secrets_is_certain (const document_secrets_t *self);

// Likewise, after document_secrets_recall: whether the view's path keeps versions.
bool document_secrets_is_kept (const document_secrets_t *self);

// Likewise: assume the former names of secrets, once `renames` is complete.
void document_secrets_follow_renames (document_secrets_t *self);

// And those of the secrets that kept versions show to have left the view.
void document_secrets_follow_departures (document_secrets_t *self);

// Whether a value is the mask, and not a stored value that reads the same.
bool document_is_masked (dt_bytes_t value);

#endif // DOCUMENT_SECRETS_H
