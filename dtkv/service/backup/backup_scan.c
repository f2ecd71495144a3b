// Two parsers run one inside the other: one for the file (storage/snapshot/snapshot_file.h), and one
// for the records of a tree (raft/session/dtkv_record.c). Each gathers the bytes of its next part
// and then handles that part. The inner parser skips values and hidden subtrees, and stops after the
// last key.

#include "dtkv/service/backup/backup_scan.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/core/dtkv_snapshot_check.h"
#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/topics/dtkv_topic_record.h"
#include "dtkv/service/backup/backup_topic.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_record.h"
#include "storage/topic/topic_manifest.h"

typedef struct s_parser s_parser_t;

// Handles a part, and sets the parser to the next one. If it only raises `wanted`, it is called
// again with more bytes.
typedef int (s_part_fn) (backup_scan_t *self, s_parser_t *parser);

struct s_parser {
    s_part_fn *handle; // NULL after the last part.
    size_t skipped;    // So many bytes are dropped before the part begins.
    size_t wanted;     // The size of the part.
    dt_buffer_t part;  // What has arrived of it.
};

struct backup_scan {
    backup_consumer_t consumer;
    backup_group_t group; // What has been found so far.
    int rc;               // The first error.
    const char *why;      // Explains rc, unless the consumer caused it.

    snapshot_check_t *check; // Owned. NULL unless the consumer wants it, and before the header.

    s_parser_t file;
    snapshot_header_t header; // Its configuration is not kept.
    uint64_t left;            // Bytes between the last handled part and the trailer.
    uint32_t chunks;          // Handled so far.
    uint64_t content_digest;  // Of those chunks.

    s_parser_t tree;
    uint64_t nodes_left;       // Records of keys and directories that are still to come.
    dtkv_node_record_t record; // The one whose name is being read.
    dt_buffer_t path;          // Of the last record.
    uint32_t depth;            // Of the last record.
    uint32_t mount_depth;      // Of the mount point at or above that record; 0 if there is none.
    uint32_t ends[DTKV_DEPTH_CEILING + 1]; // The length of that path up to each depth.
    dtkv_mounts_t borders;                 // The tree's. It has no mount points.
    bool has_enclaves;                     // The last record is in a hidden subtree that has some.
};

static int s_expect (s_parser_t *parser, s_part_fn *handle, size_t bytes)
{
    parser->handle = handle;
    parser->wanted = bytes;
    dt_buffer_clear (&parser->part);
    return 0;
}

static int s_corrupt (backup_scan_t *self, const char *why)
{
    self->why = why;
    return DT_ERR_CORRUPT;
}

// *bytes becomes the number of bytes that follow the parser's last part.
static int s_run (backup_scan_t *self, s_parser_t *parser, const uint8_t *data, size_t *bytes)
{
    int rc = 0;
    while (rc == 0 && parser->handle && *bytes > 0) {
        size_t missing = parser->skipped ? parser->skipped : parser->wanted - parser->part.bytes;
        size_t taken = missing < *bytes ? missing : *bytes;
        if (parser->skipped) {
            parser->skipped -= taken;
        } else {
            dt_buffer_append (&parser->part, data, taken);
            rc = taken == missing ? parser->handle (self, parser) : 0;
        }
        data += taken;
        *bytes -= taken;
    }
    return rc;
}

// --- the tree ------------------------------------------------------------------------------------

static const char s_bad_tree[] = "the snapshot's tree is not valid";

static s_part_fn s_on_record;

static int s_next_record (backup_scan_t *self, s_parser_t *parser)
{
    return s_expect (parser, self->nodes_left-- > 0 ? s_on_record : NULL, DTKV_NODE_BYTES);
}

static int s_on_name (backup_scan_t *self, s_parser_t *parser)
{
    const dtkv_node_record_t *record = &self->record;
    self->path.bytes = self->ends[record->depth - 1];
    dt_buffer_append (&self->path, ".", record->depth > 1);
    dt_buffer_append (&self->path, parser->part.data, record->name_bytes);
    self->group.has_rules |= self->path.bytes == strlen (DTKV_ACCESS_PATH) &&
                             memcmp (self->path.data, DTKV_ACCESS_PATH, self->path.bytes) == 0;
    self->group.has_keys |= *self->path.data != '@';
    self->depth = record->depth;
    self->ends[self->depth] = (uint32_t) self->path.bytes;
    const dt_buffer_t *path = &self->path;
    if (self->mount_depth == 0 || record->depth <= self->mount_depth) {
        self->mount_depth = record->flags & DTKV_NODE_MOUNT ? record->depth : 0;
        self->has_enclaves =
            self->mount_depth > 0 && dtkv_borders_enclose (&self->borders, path->data, path->bytes);
    }
    uint32_t group = 0;
    if (self->has_enclaves &&
        !dtkv_borders_above (&self->borders, DTKV_ENCLAVE, path->data, path->bytes)) {
        parser->skipped = record->flags & DTKV_NODE_MOUNT ? 0 : record->value_bytes;
    } else if (!(record->flags & DTKV_NODE_MOUNT)) {
        if (self->consumer.on_directory && record->flags & DTKV_NODE_DIRECTORY) {
            self->consumer.on_directory (self->consumer.context, &self->path, record);
        }
        parser->skipped = record->value_bytes;
    } else if (!dtkv_mount_read (parser->part.data + record->name_bytes, record->value_bytes,
                                 &group) ||
               !backup_group_add_mount (&self->group, self->path.data, self->path.bytes, group)) {
        return s_corrupt (self, s_bad_tree);
    }
    return s_next_record (self, parser);
}

static int s_on_record (backup_scan_t *self, s_parser_t *parser)
{
    enum { MOUNT_VALUE_BYTES_MAX = 10 }; // A group's id in decimal.
    dtkv_node_record_t *record = &self->record;
    dtkv_record_read_node (parser->part.data, record);
    size_t value_bytes = record->flags & DTKV_NODE_MOUNT ? record->value_bytes : 0;
    if (parser->part.data[0] != DTKV_RECORD_NODE || record->depth > self->depth + 1 ||
        record->depth > DTKV_DEPTH_CEILING || (record->depth == 0) != (record->name_bytes == 0) ||
        value_bytes > MOUNT_VALUE_BYTES_MAX) {
        return s_corrupt (self, s_bad_tree);
    }
    if (self->mount_depth > 0 && record->depth > self->mount_depth && !self->has_enclaves) {
        // This is the hidden copy of a subtree that is moving. Its mount points are not the group's.
        self->depth = record->depth;
        parser->skipped = (size_t) record->name_bytes + record->value_bytes;
        return s_next_record (self, parser);
    }
    // The root comes first, and the header does not count it.
    return record->depth == 0 ? s_next_record (self, parser)
                              : s_expect (parser, s_on_name, record->name_bytes + value_bytes);
}

static int s_on_migration (backup_scan_t *self, s_parser_t *parser)
{
    dtkv_store_t *store = dtkv_store_new (&(dtkv_store_options_t){.limits = DTKV_LIMITS_DEFAULT});
    const dtkv_header_t header = {.applied_index = UINT64_MAX,
                                  .required = DTKV_SNAPSHOT_NEWEST,
                                  .migration_bytes = parser->part.bytes};
    const bool is_valid = dtkv_restore_heads (store, &header, parser->part.data) == 0;
    dtkv_tree_t *tree = dtkv_store_mover (store)->tree;
    self->borders = tree->mounts;
    tree->mounts = (dtkv_mounts_t){0};
    self->group.index_offset = tree->index_offset;
    self->group.switch_index = tree->migration->switch_index;
    self->group.is_switching = tree->migration->departure.phase == PROTOCOL_SUBTREE_SWITCHED;
    self->group.has_sent = tree->migration->departure.token != 0;
    dtkv_store_destroy (&store);
    return is_valid ? s_expect (parser, s_on_record, DTKV_NODE_BYTES)
                    : s_corrupt (self, s_bad_tree);
}

static int s_on_tree_header (backup_scan_t *self, s_parser_t *parser)
{
    dtkv_header_t header;
    int bytes = dtkv_record_read_header (parser->part.data, parser->part.bytes, &header);
    if (bytes == DT_ERR_CORRUPT && self->group.is_tree) {
        return s_corrupt (self, s_bad_tree);
    }
    if (bytes == DT_ERR_CORRUPT) {
        return s_expect (parser, NULL, 0); // This is the state machine of an application.
    }
    if (bytes < 0 && self->consumer.passes_newer) {
        self->group.is_tree = self->group.is_unread = true;
        snapshot_check_destroy (&self->check);
        return s_expect (parser, NULL, 0);
    }
    if (bytes < 0) {
        self->why = "the snapshot's tree has a newer format version";
        return bytes;
    }
    if (bytes == 0) {
        parser->wanted++;
        return 0;
    }
    if (!dtkv_restore_heads_fit (&header)) {
        return s_corrupt (self, s_bad_tree);
    }
    self->group.is_tree = true;
    self->nodes_left = header.nodes;
    // These records name no mount point of this tree.
    parser->skipped = header.erasures_bytes + header.remotes_bytes;
    return header.migration_bytes > 0 ? s_expect (parser, s_on_migration, header.migration_bytes)
                                      : s_expect (parser, s_on_record, DTKV_NODE_BYTES);
}

static bool s_take_files (backup_group_t *group, const dt_buffer_t *preface)
{
    topic_manifest_t list = {0};
    const int rc = topic_manifest_feed (&list, preface->data, preface->bytes);
    group->files_count = list.count;
    group->files = dt_zalloc (list.count + 1, sizeof *group->files);
    for (size_t i = 0; i < list.count; i++) {
        group->files[i].extent = topic_manifest_at (&list, i);
    }
    topic_manifest_deinit (&list);
    return rc == 0 && backup_group_sort_files (group);
}

static int s_on_preface (backup_scan_t *self, s_parser_t *parser)
{
    const int64_t bytes = dtkv_topic_record_preface_bytes (parser->part.data);
    if (bytes == 0) { // There are no topics, so these bytes are the start of the header.
        parser->handle = s_on_tree_header;
        parser->wanted = DTKV_HEADER_BYTES;
        return 0;
    }
    self->group.is_tree = true;
    if (bytes > (int64_t) parser->part.bytes) {
        parser->wanted = (size_t) bytes;
        return 0;
    }
    return bytes > 0 && s_take_files (&self->group, &parser->part)
               ? s_expect (parser, s_on_tree_header, DTKV_HEADER_BYTES)
               : s_corrupt (self, "the snapshot's list of message files is not valid");
}

// --- the file ------------------------------------------------------------------------------------

static s_part_fn s_on_chunk;

static int s_on_trailer (backup_scan_t *self, s_parser_t *parser)
{
    snapshot_trailer_t trailer;
    int rc = snapshot_trailer_decode (parser->part.data, &self->header, self->group.bytes, &trailer,
                                      &self->why);
    if (rc != 0) {
        return rc;
    }
    if (trailer.content_digest != self->content_digest) {
        return s_corrupt (self, "the content does not match its digest");
    }
    if (self->group.is_tree && self->tree.handle) {
        return s_corrupt (self, s_bad_tree);
    }
    rc = self->check ? snapshot_check_finish (self->check, trailer.state_digest) : 0;
    if (rc != 0) {
        self->why = self->check->why;
        return rc;
    }
    self->group.digest = trailer.state_digest;
    return s_expect (parser, NULL, 0);
}

// Account for the part that was just handled. All chunks but the last are full.
static int s_next_chunk (backup_scan_t *self, s_parser_t *parser)
{
    enum { FULL_BYTES = SNAPSHOT_CHUNK_HEADER_BYTES + SNAPSHOT_CHUNK_BYTES };
    if (self->left == parser->part.bytes) {
        return s_expect (parser, s_on_trailer, SNAPSHOT_TRAILER_BYTES);
    }
    if (self->left <= parser->part.bytes + SNAPSHOT_CHUNK_HEADER_BYTES) {
        return s_corrupt (self, "the file is too short");
    }
    self->left -= parser->part.bytes;
    return s_expect (parser, s_on_chunk, self->left < FULL_BYTES ? self->left : FULL_BYTES);
}

static int s_on_chunk (backup_scan_t *self, s_parser_t *parser)
{
    const uint8_t *body = parser->part.data + SNAPSHOT_CHUNK_HEADER_BYTES;
    const size_t bytes = parser->part.bytes - SNAPSHOT_CHUNK_HEADER_BYTES;
    size_t rest = bytes;
    int rc = snapshot_chunk_verify (parser->part.data, self->header.salt, self->chunks++,
                                    (uint32_t) bytes, &self->why);
    rc = rc ? s_corrupt (self, "its content does not match its checksums")
            : s_run (self, &self->tree, body, &rest);
    if (rc == 0 && self->check) {
        snapshot_check_feed (self->check, body, bytes);
    }
    if (rc == 0 && self->consumer.on_state) {
        rc = self->consumer.on_state (self->consumer.context, body, bytes);
    }
    self->content_digest = snapshot_digest_step (self->content_digest, body, bytes);
    return rc ? rc : s_next_chunk (self, parser);
}

static int s_on_header (backup_scan_t *self, s_parser_t *parser)
{
    uint32_t bytes = 0;
    int rc = snapshot_header_peek (parser->part.data, &bytes, &self->why);
    // Only the checksum of the whole header tells a newer version from a damaged version number.
    if ((rc == 0 || rc == DT_ERR_NEWER_FORMAT) && bytes > parser->part.bytes) {
        parser->wanted = bytes;
        return 0;
    }
    if (rc != DT_ERR_CORRUPT) {
        rc = snapshot_header_decode (parser->part.data, bytes, &self->header, &self->why);
    }
    if (rc != 0) {
        return rc;
    }
    backup_group_read_header (&self->group, &self->header);
    if (self->consumer.checks_state) {
        self->check = dtkv_snapshot_check_new (self->header.salt);
        self->check->passes_foreign = true;
    }
    if (self->consumer.on_header) {
        rc = self->consumer.on_header (self->consumer.context, &self->header);
    }
    self->header.meta.config = NULL;
    return rc ? rc : s_next_chunk (self, parser);
}

backup_scan_t *backup_scan_new (uint64_t file_bytes, const backup_consumer_t *consumer)
{
    backup_scan_t *self = dt_zalloc (1, sizeof *self);
    self->consumer = consumer ? *consumer : (backup_consumer_t){0};
    self->group.bytes = file_bytes;
    self->left = file_bytes > SNAPSHOT_TRAILER_BYTES ? file_bytes - SNAPSHOT_TRAILER_BYTES : 0;
    (void) s_expect (&self->file, s_on_header, SNAPSHOT_HEADER_FIXED_BYTES);
    (void) s_expect (&self->tree, s_on_preface, TOPIC_MANIFEST_HEAD_BYTES);
    return self;
}

size_t backup_scan_note_unfinished (const backup_scan_t *self, backup_group_t *group,
                                    const dt_env_t *env)
{
    return backup_topic_warn_unfinished (dtkv_snapshot_check_tree (self->check)->topics, group->id,
                                         env, &group->unfinished);
}

void backup_scan_destroy (backup_scan_t **self_p)
{
    backup_scan_t *self = *self_p;
    if (!self) {
        return;
    }
    backup_group_deinit (&self->group);
    snapshot_check_destroy (&self->check);
    dt_buffer_deinit (&self->file.part);
    dt_buffer_deinit (&self->tree.part);
    dt_buffer_deinit (&self->path);
    dtkv_mounts_deinit (&self->borders);
    free (self);
    *self_p = NULL;
}

int backup_scan_feed (void *scan, const void *data, size_t bytes)
{
    backup_scan_t *self = scan;
    self->rc = self->rc ? self->rc : s_run (self, &self->file, data, &bytes);
    if (self->rc == 0 && bytes > 0) {
        self->rc = s_corrupt (self, "the file continues after the end of the snapshot");
    }
    return self->rc;
}

int backup_scan_finish (backup_scan_t *self, backup_group_t *group)
{
    if (self->rc == 0 && self->file.handle) {
        self->rc = s_corrupt (self, "the file is too short");
    }
    if (self->rc == 0) {
        *group = self->group;
        self->group = (backup_group_t){0};
    }
    return self->rc;
}

bool backup_scan_names_files (const backup_scan_t *self)
{
    return self->group.files_count > 0;
}

const char *backup_scan_why (const backup_scan_t *self)
{
    return self->rc ? self->why : NULL;
}
