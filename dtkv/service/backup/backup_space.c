#include "dtkv/service/backup/backup_space.h"

#include <sys/param.h>

enum {
    FREE_PART = 10,
    // To remove less than this part of the disk, and less than these bytes, helps nobody.
    SMALL_PART = 100,
    SMALL_BYTES = 1024 * 1024 * 1024,
};

static bool s_is_short (backup_look_t look, uint64_t room_bytes)
{
    const uint64_t free_bytes = room_bytes - look.log_bytes;
    return free_bytes < look.disk_bytes / FREE_PART && look.log_bytes > free_bytes &&
           look.log_bytes > MIN (look.disk_bytes / SMALL_PART, (uint64_t) SMALL_BYTES);
}

bool backup_space_is_short (backup_space_t *self, backup_look_t look)
{
    const uint64_t room_bytes = look.log_bytes + look.free_bytes;
    const bool is_short = s_is_short (look, room_bytes);
    const int64_t age_ms = look.now_ms - self->room_ms;
    if (self->room_bytes == 0 && is_short) {
        // Nobody knows yet who has taken the space. The logs may grow by half of what is left.
        *self = (backup_space_t){room_bytes + look.disk_bytes / FREE_PART - look.free_bytes / 2,
                                 look.now_ms};
    } else if (room_bytes >= self->room_bytes ||
               age_ms >= BACKUP_SPACE_PATIENCE_MS / (is_short ? 1 : 2)) {
        *self = (backup_space_t){room_bytes, look.now_ms};
    }
    return s_is_short (look, self->room_bytes);
}
