// The text of a manifest. Numbers that use all 64 bits are strings, because many readers of JSON
// round them. Checksums and keys are hexadecimal, and paths are base64.

#include <inttypes.h>
#include <jansson.h>
#include <sodium.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_base64.h"
#include "base/dt_calendar.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/service/backup/backup_manifest.h"
#include "storage/topic/topic_manifest.h"

static const char s_format[] = "dongting-backup";

static int s_append (const char *text, size_t bytes, void *out)
{
    dt_buffer_append (out, text, bytes);
    return 0;
}

static void s_checksum (const json_t *root, uint8_t checksum[BACKUP_CHECKSUM_BYTES])
{
    dt_buffer_t text = {0};
    int rc = json_dump_callback (root, s_append, &text, JSON_COMPACT | JSON_SORT_KEYS);
    dt_assert (rc == 0);
    backup_cipher_init ();
    (void) crypto_generichash (checksum, BACKUP_CHECKSUM_BYTES, text.data, text.bytes, NULL, 0);
    dt_buffer_deinit (&text);
}

// --- writing -------------------------------------------------------------------------------------

static void s_set (json_t *object, const char *name, json_t *value)
{
    int rc = json_object_set_new (object, name, value);
    dt_assert (rc == 0);
}

static json_t *s_add_array (json_t *object, const char *name)
{
    s_set (object, name, json_array ());
    return json_object_get (object, name);
}

static json_t *s_add_object (json_t *array)
{
    json_t *object = json_object ();
    int rc = json_array_append_new (array, object);
    dt_assert (rc == 0);
    return object;
}

static void s_set_number (json_t *object, const char *name, uint64_t number)
{
    s_set (object, name, json_integer ((json_int_t) number));
}

static void s_set_id (json_t *object, const char *name, uint64_t id)
{
    s_set (object, name, json_sprintf ("%" PRIu64, id));
}

static void s_set_time (json_t *object, const char *name, uint64_t time_ms)
{
    char text[DT_CALENDAR_BYTES];
    dt_calendar_write (time_ms, text);
    s_set (object, name, json_stringn (text, sizeof text));
}

static void s_set_hex (json_t *object, const char *name, const uint8_t *data, size_t bytes)
{
    char text[2 * BACKUP_SEALED_KEY_BYTES + 1];
    s_set (object, name, json_string (sodium_bin2hex (text, sizeof text, data, bytes)));
}

static void s_set_base64 (json_t *object, const char *name, const void *data, size_t bytes)
{
    dt_buffer_t text = {0};
    dt_base64_write (&text, data, bytes);
    s_set (object, name, json_stringn ((const char *) text.data, text.bytes));
    dt_buffer_deinit (&text);
}

static void s_write_stored (json_t *object, const backup_stored_t *stored)
{
    s_set_number (object, "file_bytes", stored->bytes);
    s_set_hex (object, "blake2b", stored->checksum, sizeof stored->checksum);
}

static void s_write_secrets (json_t *object, const backup_group_t *group)
{
    s_set_id (object, "digest", group->digest);
    json_t *mounts = s_add_array (object, "mounts");
    for (uint32_t i = 0; i < group->mounts.count; i++) {
        const dtkv_mount_t *mount = dtkv_mounts_at (&group->mounts, i);
        json_t *item = s_add_object (mounts);
        s_set_base64 (item, "path_base64", mount->path, mount->path_bytes);
        s_set_number (item, "group", mount->group);
    }
}

static void s_write_group (json_t *object, const backup_group_t *group)
{
    s_set_number (object, "id", group->id);
    s_set_number (object, "index", group->index);
    if (group->index_offset != 0) {
        s_set_number (object, "index_offset", group->index_offset);
    }
    if (group->revival != 0) {
        s_set_number (object, "revival", group->revival);
    }
    if (group->is_unread) {
        s_set (object, "unread", json_true ());
    }
    s_set_time (object, "created", group->created_ms);
    s_set_id (object, "origin", group->origin);
    s_set (object, "tree", json_boolean (group->is_tree));
    s_set_number (object, "bytes", group->bytes);
    s_write_stored (object, &group->stored);
    json_t *members = s_add_array (object, "members");
    for (size_t i = 0; i < group->members_count; i++) {
        json_t *item = s_add_object (members);
        s_set_number (item, "node", group->members[i].node);
        s_set (item, "voter", json_boolean (group->members[i].is_voter));
        s_set_id (item, "directory", group->members[i].directory_id);
    }
}

static void s_write_files (json_t *object, const backup_group_t *group, bool with_secrets)
{
    json_t *files = group->files_count > 0 ? s_add_array (object, "message_files") : NULL;
    for (size_t i = 0; i < group->files_count; i++) {
        const backup_message_file_t *file = &group->files[i];
        json_t *item = s_add_object (files);
        s_set_id (item, "topic_id", file->extent.id.topic);
        s_set_id (item, "first_offset", file->extent.id.first);
        s_set_number (item, "blocks", file->extent.blocks);
        if (with_secrets) {
            s_set_number (item, "crc32c", file->extent.checksum);
        }
        s_write_stored (item, &file->stored);
    }
}

static void s_write_unfinished (json_t *object, const backup_group_t *group)
{
    const uint64_t *ids = (const uint64_t *) group->unfinished.data;
    const size_t count = group->unfinished.bytes / sizeof *ids;
    json_t *topics = count > 0 ? s_add_array (object, "unfinished_topics") : NULL;
    for (size_t i = 0; i < count; i++) {
        s_set_id (s_add_object (topics), "topic_id", ids[i]);
    }
}

static json_t *s_encode (const backup_manifest_t *self, bool with_secrets)
{
    json_t *root = json_object ();
    s_set (root, "format", json_string (s_format));
    s_set_number (root, "version",
                  backup_manifest_message_files (self) ? BACKUP_MANIFEST_VERSION : 1);
    s_set_id (root, "cluster_id", self->cluster_id);
    s_set_time (root, "started", self->started_ms);
    s_set_time (root, "finished", self->finished_ms);
    s_set_number (root, "first_group", self->first_group);
    if (self->is_searched) {
        s_set_number (root, "disputes", self->disputes);
    }
    if (self->is_torn) {
        s_set (root, "partial_transactions", json_true ());
    }
    if (self->is_empty) {
        s_set (root, "empty", json_true ());
    }
    s_set (root, "catalog", json_object ());
    s_write_stored (json_object_get (root, "catalog"), &self->catalog);
    json_t *groups = s_add_array (root, "groups");
    for (size_t i = 0; i < self->groups_count; i++) {
        json_t *item = s_add_object (groups);
        s_write_group (item, &self->groups[i]);
        s_write_files (item, &self->groups[i], with_secrets);
        s_write_unfinished (item, &self->groups[i]);
        if (with_secrets) {
            s_write_secrets (item, &self->groups[i]);
        }
    }
    json_t *recipients = s_add_array (root, "recipients");
    for (size_t i = 0; i < self->recipients_count; i++) {
        json_t *item = s_add_object (recipients);
        s_set_hex (item, "public_key", self->recipients[i].public_key.bytes, CURVE_KEY_BYTES);
        s_set_hex (item, "sealed_key", self->recipients[i].sealed_key, BACKUP_SEALED_KEY_BYTES);
    }
    return root;
}

// Add the checksum, append the text, and free the object.
static void s_dump (json_t *root, size_t flags, dt_buffer_t *out)
{
    uint8_t checksum[BACKUP_CHECKSUM_BYTES];
    s_checksum (root, checksum);
    s_set_hex (root, "checksum", checksum, sizeof checksum);
    int rc = json_dump_callback (root, s_append, out, flags);
    dt_assert (rc == 0);
    dt_buffer_append (out, "\n", 1);
    json_decref (root);
}

static void s_write_secret (json_t *root, const backup_manifest_t *self, const backup_key_t *key)
{
    dt_buffer_t text = {0};
    dt_buffer_t secret = {0};
    backup_key_t derived;
    s_dump (s_encode (self, true), JSON_COMPACT, &text);
    backup_key_derive (key, BACKUP_MANIFEST_NAME, &derived);
    backup_key_encrypt (&derived, &text, &secret);
    s_set_base64 (root, "secret", secret.data, secret.bytes);
    curve_wipe (&derived, sizeof derived);
    dt_buffer_deinit (&secret);
    dt_buffer_deinit (&text);
}

void backup_manifest_write (const backup_manifest_t *self, const backup_key_t *key,
                            dt_buffer_t *out)
{
    dt_assert (self->secret.bytes == 0);
    json_t *root = s_encode (self, self->recipients_count == 0);
    if (self->recipients_count > 0) {
        s_write_secret (root, self, key);
    }
    s_dump (root, JSON_INDENT (2), out);
}

// --- reading -------------------------------------------------------------------------------------

// The getters return something harmless for a bad field, so that errors are checked once at the end.
typedef struct {
    const char *bad; // The name of the first field that is missing or not valid.
} s_reader_t;

static bool s_require (s_reader_t *self, const char *name, bool is_valid)
{
    self->bad = self->bad || is_valid ? self->bad : name;
    return is_valid;
}

static uint64_t s_number (s_reader_t *self, const json_t *object, const char *name, uint64_t max)
{
    const json_t *value = json_object_get (object, name);
    const json_int_t number = json_integer_value (value);
    bool is_valid = json_is_integer (value) && number >= 0 && (uint64_t) number <= max;
    return s_require (self, name, is_valid) ? (uint64_t) number : 0;
}

static bool s_boolean (s_reader_t *self, const json_t *object, const char *name)
{
    const json_t *value = json_object_get (object, name);
    return s_require (self, name, json_is_boolean (value)) && json_is_true (value);
}

static const char *s_text (s_reader_t *self, const json_t *object, const char *name)
{
    const char *text = json_string_value (json_object_get (object, name));
    return s_require (self, name, text != NULL) ? text : "";
}

static const json_t *s_array (s_reader_t *self, const json_t *object, const char *name, size_t max)
{
    const json_t *array = json_object_get (object, name);
    bool is_valid = json_is_array (array) && json_array_size (array) <= max;
    return s_require (self, name, is_valid) ? array : NULL;
}

static uint64_t s_id (s_reader_t *self, const json_t *object, const char *name)
{
    const char *text = s_text (self, object, name);
    const uint64_t id = strtoull (text, NULL, 10);
    char again[24];
    (void) snprintf (again, sizeof again, "%" PRIu64, id);
    return s_require (self, name, strcmp (text, again) == 0) ? id : 0;
}

static uint64_t s_time (s_reader_t *self, const json_t *object, const char *name)
{
    const char *text = s_text (self, object, name);
    uint64_t time_ms = 0;
    bool is_valid = strlen (text) == DT_CALENDAR_BYTES && dt_calendar_read (text, &time_ms);
    return s_require (self, name, is_valid) ? time_ms : 0;
}

static void s_hex (s_reader_t *self, const json_t *object, const char *name, uint8_t *data,
                   size_t bytes)
{
    const char *text = s_text (self, object, name);
    (void) s_require (self, name,
                      strlen (text) == 2 * bytes &&
                          sodium_hex2bin (data, bytes, text, 2 * bytes, NULL, NULL, NULL) == 0);
}

static void s_base64 (s_reader_t *self, const json_t *object, const char *name, dt_buffer_t *out)
{
    const char *text = s_text (self, object, name);
    (void) s_require (self, name, *text && dt_base64_read (out, text, strlen (text)) == 0);
}

static void s_read_stored (s_reader_t *self, const json_t *object, backup_stored_t *stored)
{
    stored->bytes = s_number (self, object, "file_bytes", INT64_MAX);
    s_hex (self, object, "blake2b", stored->checksum, sizeof stored->checksum);
}

static void s_read_secrets (s_reader_t *self, const json_t *object, backup_group_t *group)
{
    const json_t *mounts = s_array (self, object, "mounts", UINT32_MAX);
    dt_buffer_t path = {0};
    group->digest = s_id (self, object, "digest");
    for (size_t i = 0; !self->bad && i < json_array_size (mounts); i++) {
        const json_t *item = json_array_get (mounts, i);
        uint32_t target = (uint32_t) s_number (self, item, "group", UINT32_MAX);
        dt_buffer_clear (&path);
        s_base64 (self, item, "path_base64", &path);
        (void) s_require (self, "mounts",
                          backup_group_add_mount (group, path.data, path.bytes, target));
    }
    dt_buffer_deinit (&path);
}

static void s_read_group (s_reader_t *self, const json_t *object, backup_group_t *group)
{
    group->id = (uint32_t) s_number (self, object, "id", UINT32_MAX);
    group->index = s_number (self, object, "index", INT64_MAX);
    if (json_object_get (object, "index_offset")) {
        group->index_offset = s_number (self, object, "index_offset", INT64_MAX);
    }
    if (json_object_get (object, "revival")) {
        group->revival = s_number (self, object, "revival", INT64_MAX);
    }
    group->created_ms = s_time (self, object, "created");
    group->origin = s_id (self, object, "origin");
    group->is_unread = json_is_true (json_object_get (object, "unread"));
    group->is_tree = s_boolean (self, object, "tree");
    group->bytes = s_number (self, object, "bytes", INT64_MAX);
    s_read_stored (self, object, &group->stored);
    const json_t *members = s_array (self, object, "members", BACKUP_MEMBERS_MAX);
    group->members_count = json_array_size (members);
    group->members = dt_zalloc (group->members_count + 1, sizeof *group->members);
    for (size_t i = 0; i < group->members_count; i++) {
        const json_t *item = json_array_get (members, i);
        group->members[i].node = (uint32_t) s_number (self, item, "node", UINT32_MAX);
        group->members[i].is_voter = s_boolean (self, item, "voter");
        group->members[i].directory_id = s_id (self, item, "directory");
    }
}

static void s_read_files (s_reader_t *self, const json_t *object, backup_group_t *group,
                          bool with_secrets)
{
    if (!json_object_get (object, "message_files")) {
        return;
    }
    const json_t *files = s_array (self, object, "message_files", TOPIC_MANIFEST_FILES_MAX);
    group->files_count = json_array_size (files);
    group->files = dt_zalloc (group->files_count + 1, sizeof *group->files);
    for (size_t i = 0; i < group->files_count; i++) {
        const json_t *item = json_array_get (files, i);
        topic_extent_t *extent = &group->files[i].extent;
        extent->id.topic = s_id (self, item, "topic_id");
        extent->id.first = s_id (self, item, "first_offset");
        extent->blocks = (uint32_t) s_number (self, item, "blocks", TOPIC_FILE_BLOCKS_MAX);
        extent->checksum =
            with_secrets ? (uint32_t) s_number (self, item, "crc32c", UINT32_MAX) : 0;
        s_read_stored (self, item, &group->files[i].stored);
    }
    (void) s_require (self, "message_files", backup_group_sort_files (group));
}

static void s_read_unfinished (s_reader_t *self, const json_t *object, backup_group_t *group)
{
    const json_t *topics = json_object_get (object, "unfinished_topics")
                               ? s_array (self, object, "unfinished_topics", UINT32_MAX)
                               : NULL;
    for (size_t i = 0; i < json_array_size (topics); i++) {
        const uint64_t id = s_id (self, json_array_get (topics, i), "topic_id");
        dt_buffer_append (&group->unfinished, &id, sizeof id);
    }
}

static void s_read_groups (s_reader_t *self, const json_t *root, backup_manifest_t *manifest)
{
    const json_t *groups = s_array (self, root, "groups", CLUSTER_GROUPS_MAX);
    uint32_t last_id = 0;
    for (size_t i = 0; !self->bad && i < json_array_size (groups); i++) {
        backup_group_t group = {.cluster_id = manifest->cluster_id};
        s_read_group (self, json_array_get (groups, i), &group);
        s_read_files (self, json_array_get (groups, i), &group, manifest->secret.bytes == 0);
        s_read_unfinished (self, json_array_get (groups, i), &group);
        if (manifest->secret.bytes == 0) {
            s_read_secrets (self, json_array_get (groups, i), &group);
        }
        (void) s_require (self, "id", group.id > last_id);
        last_id = group.id;
        backup_manifest_put (manifest, &group);
    }
}

// `is_inner`: this is the text of the field "secret".
static void s_decode (s_reader_t *self, const json_t *root, bool is_inner,
                      backup_manifest_t *manifest)
{
    manifest->cluster_id = s_id (self, root, "cluster_id");
    manifest->started_ms = s_time (self, root, "started");
    manifest->finished_ms = s_time (self, root, "finished");
    manifest->first_group = (uint32_t) s_number (self, root, "first_group", UINT32_MAX);
    manifest->is_searched = json_object_get (root, "disputes") != NULL;
    manifest->disputes = manifest->is_searched ? s_number (self, root, "disputes", UINT32_MAX) : 0;
    manifest->is_torn = json_is_true (json_object_get (root, "partial_transactions"));
    manifest->is_empty = json_is_true (json_object_get (root, "empty"));
    s_read_stored (self, json_object_get (root, "catalog"), &manifest->catalog);
    const json_t *recipients = s_array (self, root, "recipients", BACKUP_RECIPIENTS_MAX);
    manifest->recipients_count = json_array_size (recipients);
    for (size_t i = 0; i < manifest->recipients_count; i++) {
        const json_t *item = json_array_get (recipients, i);
        backup_recipient_t *recipient = &manifest->recipients[i];
        s_hex (self, item, "public_key", recipient->public_key.bytes, CURVE_KEY_BYTES);
        s_hex (self, item, "sealed_key", recipient->sealed_key, BACKUP_SEALED_KEY_BYTES);
    }
    if (manifest->recipients_count > 0 && !is_inner) {
        s_base64 (self, root, "secret", &manifest->secret);
    }
    s_read_groups (self, root, manifest);
    (void) s_require (self, "first_group",
                      backup_manifest_group (manifest, manifest->first_group) != NULL);
}

// Check what every version has, and remove the checksum from the object.
static int s_check_frame (json_t *root, backup_why_t *why)
{
    s_reader_t reader = {0};
    uint8_t stated[BACKUP_CHECKSUM_BYTES] = {0};
    uint8_t found[BACKUP_CHECKSUM_BYTES];
    if (strcmp (s_text (&reader, root, "format"), s_format) != 0) {
        return backup_why (why, DT_ERR_CORRUPT, "it is not the manifest of a backup");
    }
    uint64_t version = s_number (&reader, root, "version", INT64_MAX);
    if (version > BACKUP_MANIFEST_VERSION) {
        return backup_why (why, DT_ERR_NEWER_FORMAT,
                           "it has format version %" PRIu64 "; use a newer version of Dongting",
                           version);
    }
    s_hex (&reader, root, "checksum", stated, sizeof stated);
    (void) json_object_del (root, "checksum");
    s_checksum (root, found);
    if (reader.bad || version == 0 || memcmp (stated, found, sizeof found) != 0) {
        return backup_why (why, DT_ERR_CORRUPT, "its checksum is wrong; it was changed");
    }
    return 0;
}

static int s_read (backup_manifest_t *self, const void *text, size_t bytes, bool is_inner,
                   backup_why_t *why)
{
    json_error_t error;
    json_t *root = json_loadb (bytes ? text : "", bytes, JSON_REJECT_DUPLICATES, &error);
    if (!root) {
        return backup_why (why, DT_ERR_CORRUPT, "it is not valid JSON (line %d)", error.line);
    }
    s_reader_t reader = {0};
    int rc = s_check_frame (root, why);
    if (rc == 0) {
        s_decode (&reader, root, is_inner, self);
    }
    if (reader.bad) {
        backup_manifest_deinit (self);
        rc = backup_why (why, DT_ERR_CORRUPT, "its field \"%s\" is missing or not valid",
                         reader.bad);
    }
    json_decref (root);
    return rc;
}

int backup_manifest_read (backup_manifest_t *self, const void *text, size_t bytes,
                          backup_why_t *why)
{
    return s_read (self, text, bytes, false, why);
}

static bool s_is_same_in_public (const backup_manifest_t *one, const backup_manifest_t *other)
{
    json_t *first = s_encode (one, false);
    json_t *second = s_encode (other, false);
    bool is_same = json_equal (first, second);
    json_decref (second);
    json_decref (first);
    return is_same;
}

int backup_manifest_unlock (backup_manifest_t *self, const backup_key_t *key, backup_why_t *why)
{
    backup_manifest_t whole = {0};
    backup_key_t derived;
    dt_buffer_t text = {0};
    backup_key_derive (key, BACKUP_MANIFEST_NAME, &derived);
    int rc = backup_key_decrypt (&derived, &self->secret, &text);
    rc = rc ? rc : s_read (&whole, text.data, text.bytes, true, why);
    if (rc == 0 && s_is_same_in_public (self, &whole)) {
        backup_manifest_deinit (self);
        *self = whole;
    } else {
        backup_manifest_deinit (&whole);
        rc = backup_why (why, DT_ERR_CORRUPT, "it does not match its encrypted part");
    }
    curve_wipe (&derived, sizeof derived);
    dt_buffer_deinit (&text);
    return rc;
}
