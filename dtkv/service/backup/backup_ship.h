// backup_ship - copies the committed entries of all groups into the log of a backup (backup_log.h).
//
// A *round* lists the groups, and reads each up to all writes that were acknowledged before it began. The
// groups are read one after another, so a later one may show the effect of a step that an earlier one had
// not reached. A second pass therefore fetches the causes of all that the first has found.
//
// A round writes one piece, or several if it has much to copy. A piece without sections only says how far
// the log reaches, so the next such piece replaces it.
//
// The calls block, and explain failures in *why. DT_ERR_GAP: the log cannot be continued, and a new backup
// is needed. After any other error, the next round makes up for this one.

#ifndef BACKUP_SHIP_H
#define BACKUP_SHIP_H

#include "dtkv/service/backup/backup_log.h"

// The caller sets the first four fields, which are borrowed, and leaves the others zero.
typedef struct {
    const dt_env_t *env;
    const curve_key_t *recipients; // As in backup_save_options_t.
    size_t recipients_count;
    uint32_t sessions_max; // As in backup_piece_t.

    bool is_open;                 // The rest agrees with the files.
    bool is_revived;              // A group has been revived, so no member can continue its log.
    char path[PATH_MAX];          // Of the log's directory.
    uint64_t cluster_id, base_ms; // As in backup_piece_t.
    uint64_t count;               // Of the pieces.
    bool is_last_empty;           // The last piece has no sections.
    uint64_t reach_ms;            // When the last complete round began; 0 before the first.
    uint64_t written_bytes;       // Of all sections that were ever written by this object.
    struct backup_ship_group *groups; // Owned, and ordered by id.
    size_t groups_count;
    dt_buffer_t catalog; // As it was last written; empty if that is not known.
} backup_ship_t;

// Forget what is known about the log.
void backup_ship_close (backup_ship_t *self);

// Find out where the log of the backup at a path ends, unless that is known.
int backup_ship_open (backup_ship_t *self, const char *base_path, backup_why_t *why);

// Call that first.
int backup_ship_round (backup_ship_t *self, const backup_source_t *source, backup_why_t *why);

#endif // BACKUP_SHIP_H
