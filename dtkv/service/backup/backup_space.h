// backup_space - when the shipped logs have to give way on a disk that is nearly full. Pure.
//
// They must not fill the disk, which may also be that of the data or of the next backup. But a removed log
// is gone for good, so space that other programs take counts only once they have kept it for ten minutes.

#ifndef BACKUP_SPACE_H
#define BACKUP_SPACE_H

#include <stdint.h>

constexpr int64_t BACKUP_SPACE_PATIENCE_MS = 600'000;

// One look at the disk.
typedef struct {
    int64_t now_ms;
    uint64_t disk_bytes, free_bytes;
    uint64_t log_bytes; // What the node's logs take.
} backup_look_t;

// All zero before the first look.
typedef struct {
    uint64_t room_bytes; // The most that the logs and the free space have lately added up to,
    int64_t room_ms;     // and when that was.
} backup_space_t;

// Whether a log has to go.
bool backup_space_is_short (backup_space_t *self, backup_look_t look);

#endif // BACKUP_SPACE_H
