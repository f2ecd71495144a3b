// dtutl_messages - the offline tool's view of the message files that a snapshot names.

#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "storage/dtutl/dtutl.h"
#include "storage/snapshot/snapshot_store.h"
#include "storage/topic/topic_check.h"
#include "storage/topic/topic_file.h"

enum { PIECE_BLOCKS = 64 };

// The check of one file.
typedef struct {
    dtutl_t *tool;
    uint32_t group;
    topic_check_t check;
    uint64_t end;     // The offset at which the topic's next file begins; 0 if there is none.
    dt_buffer_t path; // With a terminating zero.
    int open_rc;
    int rc; // Not 0 once damage has been found.
} s_file_t;

static json_t *s_object (const s_file_t *self, const char *kind)
{
    json_t *object = dtutl_object (kind, &self->group);
    dtutl_add_text (object, "file", (const char *) self->path.data);
    dtutl_add_number (object, "topic_id", self->check.file.id.topic);
    return object;
}

static void s_on_damage (void *context, topic_damage_t damage)
{
    s_file_t *self = context;
    const uint64_t end = damage.end_offset ? damage.end_offset : self->end;
    json_t *object = s_object (self, "message_damage");
    dtutl_add_number (object, "first_block", damage.first_block);
    dtutl_add_number (object, "last_block", damage.last_block);
    dtutl_add_number (object, "first_offset", damage.first_offset);
    if (end > 0) {
        dtutl_add_number (object, "last_offset", end - 1);
    }
    const char *why = self->open_rc == DT_ERR_NOT_FOUND ? "the file is missing"
                      : self->open_rc                   ? "the file cannot be opened"
                      : self->check.is_foreign
                          ? "the file has other messages than the snapshot names"
                          : "these blocks are damaged or missing";
    self->rc = self->open_rc && self->open_rc != DT_ERR_NOT_FOUND ? self->open_rc : DT_ERR_CORRUPT;
    dtutl_add_result (self->tool, object, self->rc, why);
    dtutl_emit (self->tool, object);
}

static void s_check_blocks (s_file_t *self)
{
    vfs_t *vfs = &self->tool->vfs.base;
    vfs_file_t *file = NULL;
    uint8_t *piece = dt_malloc ((size_t) PIECE_BLOCKS * TOPIC_BLOCK_BYTES);
    self->open_rc = vfs->ops->open (vfs, (const char *) self->path.data, VFS_READ, &file);
    for (uint32_t number = 0; number < self->check.file.blocks; number++) {
        if (number % PIECE_BLOCKS == 0) {
            topic_file_read (file, number, PIECE_BLOCKS, piece);
        }
        (void) topic_check_next (&self->check,
                                 piece + (size_t) (number % PIECE_BLOCKS) * TOPIC_BLOCK_BYTES);
    }
    if (file) {
        (void) file->ops->close (file); // It was only read.
    }
    free (piece);
}

static int s_show_file (dtutl_t *tool, uint32_t group, const char *directory,
                        const topic_manifest_t *list, size_t position)
{
    const topic_extent_t file = topic_manifest_at (list, position);
    s_file_t self = {.tool = tool, .group = group};
    self.check = (topic_check_t){.file = file, .on_damage = s_on_damage, .context = &self};
    if (position + 1 < list->count) {
        const topic_file_id_t next = topic_manifest_at (list, position + 1).id;
        self.end = next.topic == file.id.topic ? next.first : 0;
    }
    char name[TOPIC_FILE_NAME_BYTES];
    topic_file_name (file.id, name);
    dt_buffer_printf (&self.path, "%s/%s%c", directory, name, 0);
    s_check_blocks (&self);
    if (!tool->verify) {
        json_t *object = s_object (&self, "message_file");
        dtutl_add_number (object, "first_offset", file.id.first);
        dtutl_add_number (object, "blocks", file.blocks);
        dtutl_add_result (tool, object, self.rc, NULL);
        dtutl_emit (tool, object);
    }
    dt_buffer_deinit (&self.path);
    return self.rc;
}

static void s_show_files (dtutl_t *self, uint32_t group, const char *directory,
                          const topic_manifest_t *list)
{
    uint64_t blocks = 0, damaged = 0;
    int first_rc = 0;
    for (size_t i = 0; i < list->count; i++) {
        const int rc = s_show_file (self, group, directory, list, i);
        first_rc = first_rc ? first_rc : rc;
        damaged += rc != 0;
        blocks += topic_manifest_at (list, i).blocks;
    }
    json_t *object = dtutl_object ("messages", &group);
    dtutl_add_number (object, "files", list->count);
    dtutl_add_number (object, "bytes", blocks * TOPIC_BLOCK_BYTES);
    dtutl_add_number (object, "damaged_files", damaged);
    dtutl_add_result (self, object, first_rc, NULL);
    dtutl_emit (self, object);
}

static void s_show_failure (dtutl_t *self, uint32_t group, int rc, const char *why)
{
    json_t *object = dtutl_object ("messages", &group);
    dtutl_add_result (self, object, rc, why);
    dtutl_emit (self, object);
}

// An older snapshot is no substitute, because the node does not keep its files.
static int s_open_newest (snapshot_store_t *store, snapshot_reader_t **reader_p)
{
    int count = snapshot_store_list (store, NULL, 0);
    snapshot_info_t *names = dt_zalloc (count > 0 ? (size_t) count : 1, sizeof *names);
    const snapshot_info_t *newest = names;
    count = count > 0 ? snapshot_store_list (store, names, (uint32_t) count) : count;
    for (int i = 1; i < count; i++) {
        newest = names[i].index > newest->index ? &names[i] : newest;
    }
    const int rc = count > 0
                       ? snapshot_reader_open (store, newest->index, newest->term, reader_p, NULL)
                       : count;
    free (names);
    return count == 0 ? DT_ERR_NOT_FOUND : rc;
}

static int s_read_list (dtutl_t *self, uint32_t group, topic_manifest_t *list)
{
    char path[DATA_DIR_PATH_BYTES];
    snapshot_store_t *store = NULL;
    snapshot_reader_t *reader = NULL;
    data_dir_snapshots_path (path, group);
    const snapshot_store_options_t options = {.vfs = &self->vfs.base,
                                              .env = &self->env,
                                              .directory = path,
                                              .identity = dtutl_identity (self, group)};
    int rc = snapshot_store_open_readonly (&options, &store);
    rc = rc ? rc : s_open_newest (store, &reader);
    for (size_t bytes = 1; rc == 0 && bytes > 0 && !list->is_complete;) {
        const uint8_t *data = NULL;
        rc = snapshot_reader_next (reader, &data, &bytes);
        rc = rc ? rc : topic_manifest_feed (list, data, bytes);
    }
    snapshot_reader_close (&reader);
    snapshot_store_close (&store);
    return rc == DT_ERR_NOT_FOUND ? 0 : rc;
}

void dtutl_show_messages (dtutl_t *self, uint32_t group)
{
    char directory[DATA_DIR_PATH_BYTES];
    topic_manifest_t list = {0};
    data_dir_topics_path (directory, group);
    const int rc = s_read_list (self, group, &list);
    if (rc != 0) {
        s_show_failure (self, group, rc,
                        "the newest snapshot, which lists the files, cannot be read");
    } else if (list.count > 0 || strcmp (self->what, "messages") == 0) {
        s_show_files (self, group, directory, &list);
    }
    topic_manifest_deinit (&list);
}

void dtutl_show_saved_messages (dtutl_t *self, uint32_t group, const topic_manifest_t *list)
{
    dt_buffer_t directory = {0};
    topic_check_directory_of (self->file, &directory);
    if (directory.bytes > 0) {
        s_show_files (self, group, (const char *) directory.data, list);
    } else {
        s_show_failure (
            self, group, DT_ERR_NOT_FOUND,
            "a snapshot file does not contain the messages of its topics; use dtctl backup "
            "save and dtctl backup verify");
    }
    dt_buffer_deinit (&directory);
}
