// vfs_sim_file - what is done to open files of the simulated disk, with what can go wrong.

#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "storage/vfs/vfs_sim_internal.h"

void sim_truncate_node (vfs_sim_t *self, sim_node_t *node, uint64_t bytes)
{
    uint64_t before = node->content.reserved;
    sim_content_truncate (&node->content, bytes);
    self->disk->used_pages += node->content.reserved;
    self->disk->used_pages -= before;
}

static int s_read_effect (sim_file_t *file, uint8_t *buffer, size_t bytes, uint64_t offset,
                          size_t *got)
{
    vfs_sim_t *self = file->mount;
    vfs_sim_disk_t *disk = self->disk;
    const sim_content_t *content = &sim_node (self, file->node)->content;
    uint64_t left = offset < content->size ? content->size - offset : 0;
    size_t run = bytes < left ? bytes : (size_t) left;
    sim_content_read (content, buffer, run, offset);
    if (run && sim_chance (disk, disk->faults.read_flip_ppm)) {
        buffer[dt_random_below (&disk->random_fault, run)] ^=
            (uint8_t) (1u << dt_random_below (&disk->random_fault, 8));
        sim_fault (self, &disk->counters.read_flips, "bit flipped in a read", 0);
    }
    if (run && sim_chance (disk, disk->faults.read_stale_ppm)) {
        uint64_t at = dt_random_below (&disk->random_fault, run);
        uint64_t in_sector = (offset + at) % VFS_SIM_SECTOR_BYTES;
        at -= in_sector < at ? in_sector : at; // a sector is stale as a whole
        if (sim_content_read_stale (content, buffer + at, run - (size_t) at, offset + at)) {
            sim_fault (self, &disk->counters.read_stales, "stale sector read", 0);
        }
    }
    disk->counters.bytes_read += run;
    *got = run;
    return 0;
}

int sim_file_read (vfs_file_t *base, void *buffer, size_t bytes, uint64_t offset, size_t *got)
{
    sim_file_t *file = sim_file_of (base);
    vfs_sim_disk_t *disk = file->mount->disk;
    sim_call_t call;
    size_t run = 0;
    int rc = sim_begin (&call, file->mount, VFS_SIM_READ, bytes);
    if (rc) {
        return rc;
    }
    bool unreadable =
        sim_content_unreadable (&sim_node (file->mount, file->node)->content, offset, bytes);
    if (call.fault || unreadable || sim_chance (disk, disk->faults.read_error_ppm)) {
        rc = sim_fault (file->mount, &disk->counters.read_errors, "read",
                        call.fault ? call.fault : DT_ERR_IO);
    } else {
        rc = s_read_effect (file, buffer, bytes, offset, &run);
    }
    rc = sim_end (&call, rc);
    if (rc == 0) {
        *got = run;
    }
    return rc;
}

// Pages that can still be taken.
static uint64_t s_free_pages (const vfs_sim_disk_t *disk)
{
    uint64_t capacity = disk->faults.capacity_bytes / SIM_PAGE_BYTES;
    if (disk->faults.capacity_bytes == 0) {
        return UINT64_MAX;
    }
    return disk->used_pages < capacity ? capacity - disk->used_pages : 0;
}

static void s_write_content (vfs_sim_t *self, uint32_t slot, const void *data, size_t bytes,
                             uint64_t offset, bool lost)
{
    sim_content_t *content = &sim_node (self, slot)->content;
    uint64_t before = content->reserved;
    sim_content_write (content, data, bytes, offset, lost);
    self->disk->used_pages += content->reserved - before;
    self->disk->counters.bytes_written += bytes;
}

// The disk writes to a wrong place: at a sector of any file that has some content.
static void s_misdirect (vfs_sim_t *self, const void *data, size_t bytes)
{
    vfs_sim_disk_t *disk = self->disk;
    uint32_t start = (uint32_t) dt_random_below (&disk->random_fault, disk->node_count);
    for (uint32_t i = 0; i < disk->node_count; i++) {
        sim_node_t *node = disk->nodes[(start + i) % disk->node_count];
        if (!node || node->content.size < VFS_SIM_SECTOR_BYTES) {
            continue;
        }
        uint64_t sectors = node->content.size / VFS_SIM_SECTOR_BYTES;
        uint64_t offset = dt_random_below (&disk->random_fault, sectors) * VFS_SIM_SECTOR_BYTES;
        uint64_t room = node->content.size - offset;
        sim_content_overwrite (&node->content, data, bytes < room ? bytes : (size_t) room, offset);
        return;
    }
}

static int s_write_effect (sim_file_t *file, int fault, const void *buffer, size_t bytes,
                           uint64_t offset)
{
    vfs_sim_t *self = file->mount;
    vfs_sim_disk_t *disk = self->disk;
    const sim_content_t *content = &sim_node (self, file->node)->content;
    if (sim_content_unwritable (content, offset, bytes)) {
        return sim_fault (self, &disk->counters.write_errors, "write", DT_ERR_IO);
    }
    if (fault || sim_chance (disk, disk->faults.write_error_ppm)) {
        // Whole first sectors: that is what a disk writes, or not.
        uint64_t end = offset + (bytes ? dt_random_below (&disk->random_fault, bytes) : 0);
        end -= end % VFS_SIM_SECTOR_BYTES;
        size_t part = end > offset ? (size_t) (end - offset) : 0;
        if (sim_content_missing (content, offset, part) <= s_free_pages (disk)) {
            s_write_content (self, file->node, buffer, part, offset, false);
        }
        return sim_fault (self, &disk->counters.write_errors, "write", fault ? fault : DT_ERR_IO);
    }
    if (sim_content_missing (content, offset, bytes) > s_free_pages (disk)) {
        return sim_fault (self, &disk->counters.no_space, "no space for a write", DT_ERR_NO_SPACE);
    }
    bool lost = sim_chance (disk, disk->faults.lost_write_ppm);
    if (lost) {
        sim_fault (self, &disk->counters.lost_writes, "write lost", 0);
    } else if (sim_chance (disk, disk->faults.misdirected_ppm)) {
        sim_fault (self, &disk->counters.misdirected_writes, "write misdirected", 0);
        s_misdirect (self, buffer, bytes);
        lost = true;
    }
    s_write_content (self, file->node, buffer, bytes, offset, lost);
    return 0;
}

int sim_file_write (vfs_file_t *base, const void *buffer, size_t bytes, uint64_t offset)
{
    sim_file_t *file = sim_file_of (base);
    dt_assert (file->writable);
    sim_call_t call;
    int rc = sim_begin (&call, file->mount, VFS_SIM_WRITE, bytes);
    if (rc) {
        return rc;
    }
    return sim_end (&call, s_write_effect (file, call.fault, buffer, bytes, offset));
}

static int s_sync_effect (sim_file_t *file, const sim_call_t *call, sim_range_t range)
{
    vfs_sim_disk_t *disk = file->mount->disk;
    sim_content_t *content = &sim_node (file->mount, file->node)->content;
    if (sim_sync_fails (file->mount, call)) {
        sim_content_sync_failed (content, range, &disk->random_fault);
        return sim_fault (file->mount, &disk->counters.sync_errors, "sync",
                          call->fault ? call->fault : DT_ERR_IO);
    }
    sim_content_sync (content, range, disk->faults.read_stale_ppm > 0);
    return 0;
}

static const sim_range_t s_whole = {0, UINT64_MAX};

int sim_file_sync (vfs_file_t *base)
{
    sim_file_t *file = sim_file_of (base);
    sim_call_t call;
    int rc = sim_begin (&call, file->mount, VFS_SIM_SYNC, 0);
    if (rc) {
        return rc;
    }
    return sim_end (&call, s_sync_effect (file, &call, s_whole));
}

// One trip, so one delay; two changes, so that a crash can fall between them. Only what it wrote
// itself becomes durable, unless it goes through the page cache.
static int s_write_and_sync (sim_file_t *file, const void *buffer, size_t bytes, uint64_t offset,
                             sim_range_t range)
{
    vfs_sim_disk_t *disk = file->mount->disk;
    int rc = sim_count (file->mount, VFS_SIM_WRITE);
    if (rc) {
        return rc;
    }
    rc = s_write_effect (file, sim_planned_fault (disk, VFS_SIM_WRITE), buffer, bytes, offset);
    sim_call_t call;
    int begun = sim_begin (&call, file->mount, VFS_SIM_SYNC, bytes);
    if (begun) {
        return begun;
    }
    return sim_end (&call, rc ? rc : s_sync_effect (file, &call, range));
}

int sim_file_write_sync (vfs_file_t *base, const void *buffer, size_t bytes, uint64_t offset)
{
    sim_file_t *file = sim_file_of (base);
    dt_assert (file->writable);
    if (!file->mount->disk->buffered && (bytes | offset) % file->mount->disk->direct_bytes == 0) {
        return s_write_and_sync (file, buffer, bytes, offset,
                                 (sim_range_t){offset, offset + bytes});
    }
    // Another one at the same time might be told of this one's errors in its place.
    dt_assert (!file->syncing);
    file->syncing = true;
    int rc = s_write_and_sync (file, buffer, bytes, offset, s_whole);
    file->syncing = false;
    return rc;
}

uint32_t sim_file_overlaps (const vfs_file_t *base)
{
    const vfs_sim_disk_t *disk = ((const sim_file_t *) base)->mount->disk;
    return disk->buffered ? 0 : disk->direct_bytes;
}

int sim_file_size (vfs_file_t *base, uint64_t *bytes)
{
    sim_file_t *file = sim_file_of (base);
    if (sim_dead (file->mount)) {
        return DT_ERR_CLOSED;
    }
    *bytes = sim_node (file->mount, file->node)->content.size;
    return 0;
}

int sim_file_truncate (vfs_file_t *base, uint64_t bytes)
{
    sim_file_t *file = sim_file_of (base);
    dt_assert (file->writable);
    sim_call_t call;
    int rc = sim_begin (&call, file->mount, VFS_SIM_TRUNCATE, 0);
    if (rc) {
        return rc;
    }
    if (call.fault) {
        rc = sim_fault (file->mount, &file->mount->disk->counters.other_errors, "truncate",
                        call.fault);
    } else {
        sim_truncate_node (file->mount, sim_node (file->mount, file->node), bytes);
    }
    return sim_end (&call, rc);
}

int sim_file_allocate (vfs_file_t *base, uint64_t bytes)
{
    sim_file_t *file = sim_file_of (base);
    vfs_sim_disk_t *disk = file->mount->disk;
    dt_assert (file->writable);
    sim_call_t call;
    int rc = sim_begin (&call, file->mount, VFS_SIM_ALLOCATE, 0);
    if (rc) {
        return rc;
    }
    sim_content_t *content = &sim_node (file->mount, file->node)->content;
    uint64_t missing = sim_content_missing (content, 0, bytes);
    if (call.fault) {
        rc = sim_fault (file->mount, &disk->counters.other_errors, "allocate", call.fault);
    } else if (missing > s_free_pages (disk)) {
        rc = sim_fault (file->mount, &disk->counters.no_space, "no space to allocate",
                        DT_ERR_NO_SPACE);
    } else {
        sim_content_reserve (content, 0, bytes);
        disk->used_pages += missing;
        if (bytes > content->size) {
            sim_content_truncate (content, bytes);
        }
    }
    return sim_end (&call, rc);
}

// Until the next sync, a crash may leave each sector as it was. A disk whose writes go through the
// page cache stands for the file systems that cannot clear.
int sim_file_clear (vfs_file_t *base, uint64_t offset, uint64_t bytes)
{
    static const uint8_t zeros[SIM_PAGE_BYTES];
    sim_file_t *file = sim_file_of (base);
    vfs_sim_disk_t *disk = file->mount->disk;
    dt_assert (file->writable);
    if (disk->buffered) {
        return DT_ERR_UNSUPPORTED;
    }
    sim_call_t call;
    int rc = sim_begin (&call, file->mount, VFS_SIM_ALLOCATE, 0);
    if (rc) {
        return rc;
    }
    if (call.fault) {
        rc = sim_fault (file->mount, &disk->counters.other_errors, "clear", call.fault);
        return sim_end (&call, rc);
    }
    sim_content_t *content = &sim_node (file->mount, file->node)->content;
    dt_assert (offset + bytes <= content->size);
    dt_assert (sim_content_missing (content, offset, bytes) == 0);
    for (uint64_t done = 0; done < bytes; done += sizeof zeros) {
        size_t run = bytes - done < sizeof zeros ? (size_t) (bytes - done) : sizeof zeros;
        sim_content_write (content, zeros, run, offset + done, false);
    }
    return sim_end (&call, 0);
}
