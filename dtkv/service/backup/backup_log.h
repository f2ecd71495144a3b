// backup_log - the log that was shipped after one scheduled backup, its base.
//
// The pieces (backup_piece.h) of the base NAME are the files NAME.log/00000001.piece and so on. They may
// also be spread over directories whose names begin like that, as unpacked uploads are.

#ifndef BACKUP_LOG_H
#define BACKUP_LOG_H

#include <limits.h>

#include "dtkv/service/backup/backup_manifest.h"
#include "dtkv/service/backup/backup_moment.h"
#include "dtkv/service/backup/backup_piece.h"

#define BACKUP_LOG_SUFFIX     ".log"
#define BACKUP_LOG_PIECE_NAME "%08" PRIu64 ".piece"
#define BACKUP_LOG_DRAFT      ".draft-piece" // The piece that is being written.
#define BACKUP_LOG_UPLOADED   ".uploaded"    // A link to the number of the last uploaded piece.
#define BACKUP_LOG_NEXT       ".next" // The suffix of a link that is about to replace another.

// The moments from one time up to and including another.
typedef struct {
    uint64_t from_ms, to_ms;
} backup_span_t;

typedef struct {
    backup_piece_t head;
    char *path;         // Owned.
    backup_span_t span; // The moments for which it is the last piece that is needed; or all zero.
} backup_log_piece_t;

// How far the log has a group.
typedef struct {
    backup_bounds_t bounds; // First, for dt_sorted.h.
    uint64_t index;         // Of its last entry, which may be in the base.
    uint64_t term;          // Of that entry; 0 if it is in the base.
    size_t removed_by;      // The number of the last piece that has removed a group with this id.
} backup_log_group_t;

typedef struct {
    const backup_manifest_t *base; // Borrowed.
    backup_log_piece_t *pieces;    // Owned: those before the first fault.
    size_t count;
    backup_log_group_t *groups; // Owned, and ordered by id: as of the last of those pieces.
    size_t groups_count;
    int rc;             // 0, or DT_ERR_CORRUPT, DT_ERR_NEWER_FORMAT or DT_ERR_IO for that fault,
    backup_why_t fault; // which this explains.
} backup_log_t;

// Where the log of the backup at a path is written.
void backup_log_path (const char *base_path, char path[PATH_MAX]);

// Read the heads of all pieces, of which there may be none. This logs nothing.
void backup_log_open (backup_log_t *self, const char *base_path, const backup_manifest_t *base);
void backup_log_close (backup_log_t *self);

// Append a backup_span_t for each run of moments that can be restored. The latest moment ends the last.
void backup_log_list_spans (const backup_log_t *self, dt_buffer_t *spans);

// Forget the pieces that a moment does not need, and set the groups' bounds for it. False, and nothing is
// changed, if no piece is for that moment.
bool backup_log_narrow (backup_log_t *self, uint64_t time_ms);

// When the last round before the moment of backup_log_narrow ended; or 0.
uint64_t backup_log_certain_ms (const backup_log_t *self, uint64_t time_ms);

// Takes the content of a section. An error ends the reading, and is passed on.
typedef int (backup_section_fn) (void *context, const backup_section_t *section,
                                 const dt_buffer_t *content);

// Hand over the sections of a group, or with group 0 those of the catalog. The pieces must have been
// unlocked. DT_ERR_CORRUPT and DT_ERR_IO of a file are logged.
int backup_log_read (const backup_log_t *self, uint32_t group, const dt_env_t *env,
                     backup_section_fn *fn, void *context);

// Take the pieces' keys from a key file. DT_ERR_PERMISSION, which is logged.
int backup_log_unlock (backup_log_t *self, const char *key_file, const dt_env_t *env);

// Log a fault of the heads, or else the first piece whose content is damaged, and return it.
int backup_log_verify (const backup_log_t *self, bool is_unlocked, const dt_env_t *env,
                       bool (*is_interrupted) (void));

// The size of the pieces in the log's own directory.
uint64_t backup_log_bytes (const char *base_path);

// Remove the pieces in the log's own directory, and then that unless it has other files.
void backup_log_remove (const char *base_path);

#endif // BACKUP_LOG_H
