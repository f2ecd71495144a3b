#include "dtkv/service/tree/document_apply.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "dtkv/service/tree/document_etcd_users.h"
#include "dtkv/service/tree/document_secrets.h"
#include "transport/protocol/protocol_patch.h"

enum { ITEM_BYTES = 6 }; // The encoding of a short item, beside its path and value.

void document_apply_deinit (document_apply_t *self)
{
    config_value_destroy (&self->document);
    document_changes_deinit (&self->changes);
    document_entries_deinit (&self->stored.entries);
    dt_buffer_deinit (&self->whole);
}

bool document_apply_is_secret (void *apply, const config_value_t *value)
{
    const document_apply_t *self = apply;
    document_secrets_t secrets = {.lookup.caller = self->caller};
    dt_buffer_t path = {0};
    dt_bytes_t shown = {0};
    (void) document_own_prefix (&path, self->path);
    config_value_path (value, &path);
    document_secrets_mask (&secrets, dt_bytes (path.data, path.bytes), &shown, NULL);
    dt_buffer_deinit (&path);
    document_secrets_deinit (&secrets);
    return document_is_masked (shown);
}

bool document_is_token (const char *text)
{
    return strspn (text, "0123456789abcdef") == DOCUMENT_TOKEN_DIGITS &&
           !text[DOCUMENT_TOKEN_DIGITS];
}

static void s_make_token (document_apply_t *self)
{
    uint64_t hash = dt_hash64 (self->path.data, self->path.bytes, self->stored.fingerprint);
    for (size_t i = 0; i < self->changes.item_count; i++) {
        const dt_patch_item_t *item = &self->changes.items[i];
        hash = dt_hash64 (item->path.data, item->path.bytes, hash + item->action);
        hash = dt_hash64 (item->value.data, item->value.bytes, hash);
    }
    (void) snprintf (self->token, sizeof self->token, "%016" PRIx64, hash);
}

// Without pruning, a user expects no key to go.
static int s_check_replaced (document_apply_t *self)
{
    for (size_t i = 1; !self->prune && i < self->changes.count; i++) {
        const document_entry_t *old = self->changes.changes[i - 1].before;
        const document_entry_t *fresh = self->changes.changes[i].after;
        if (old && fresh && fresh->type == CONFIG_MAP && old->type != CONFIG_NULL &&
            document_entry_compare (old, fresh) == 0) {
            return service_refuse_at (
                self->caller, SERVICE_IN_THE_WAY,
                document_whole_path (&self->whole, self->path, old->path),
                "would lose its value, because the file has keys below it; only apply --prune "
                "replaces it. To keep both, put both in one .properties file");
        }
    }
    return 0;
}

int document_apply_compare (document_apply_t *self)
{
    service_caller_t *caller = self->caller;
    config_error_t error;
    const int rc = document_changes_init (&self->changes, &self->stored.entries, self->document,
                                          self->prune, self->keeps_order, caller->room, &error);
    if (rc == DT_ERR_TOO_BIG) {
        return service_refuse (caller, SERVICE_TOO_BIG, "the document has more than %s",
                               caller->room->text);
    }
    if (rc != 0) {
        return caller->refuse (caller, SERVICE_IN_THE_WAY, error.text);
    }
    for (size_t i = 0; i < self->changes.count; i++) {
        const document_entry_t *old = self->changes.changes[i].before;
        if (old && document_is_etcd_users (old->value)) {
            return document_refuse_etcd_users (
                caller, document_whole_path (&self->whole, self->path, old->path));
        }
    }
    s_make_token (self);
    return s_check_replaced (self);
}

int document_apply_check (document_apply_t *self,
                          int (*check) (void *user, dt_bytes_t path, const document_entry_t *entry),
                          void *user)
{
    const document_changes_t *changes = &self->changes;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < changes->count; i++) {
        const document_entry_t *entry = changes->changes[i].after;
        rc = entry
                 ? check (user, document_whole_path (&self->whole, self->path, entry->path), entry)
                 : 0;
    }
    uint64_t bytes = 0;
    for (size_t i = 0; i < changes->item_count; i++) {
        bytes += ITEM_BYTES + changes->items[i].path.bytes + changes->items[i].value.bytes;
    }
    const uint64_t bytes_max = self->caller->limits.frame_bytes_max;
    if (rc == 0 && (changes->item_count > PROTOCOL_PATCH_ITEMS_MAX || bytes > bytes_max)) {
        return service_refuse (self->caller, SERVICE_TOO_BIG,
                               "there are %zu changes with %" PRIu64 " bytes, but one atomic write "
                               "holds at most %d changes and %" PRIu64
                               " bytes; apply the file in parts",
                               changes->item_count, bytes, PROTOCOL_PATCH_ITEMS_MAX, bytes_max);
    }
    return rc;
}

// The marks within the subtree have been read with it.
static void s_give_marks (document_apply_t *self, const document_entries_t *entries,
                          document_lookup_t *lookup)
{
    dt_buffer_t buffer = {0};
    for (size_t i = 0; i < entries->count; i++) {
        const document_entry_t *entry = &entries->items[i];
        if (entry->is_directory || document_is_types (entry->path)) {
            const dt_bytes_t path = document_whole_path (&self->whole, self->path, entry->path);
            document_lookup_give (lookup,
                                  entry->is_directory ? document_own_prefix (&buffer, path)
                                                      : document_prefix (path),
                                  entry->value);
        }
    }
    dt_buffer_deinit (&buffer);
}

// Make `copy` stand for an entry, which may be NULL, and return its value if it has one.
static dt_bytes_t *s_copy_entry (const document_entry_t **entry_p, document_entry_t *copy)
{
    if (!*entry_p || (*entry_p)->is_directory) {
        return NULL;
    }
    *copy = **entry_p;
    *entry_p = copy;
    return &copy->value;
}

void document_apply_each (document_apply_t *self,
                          void (*each) (void *user, dt_bytes_t path,
                                        const document_change_t *change),
                          void *user)
{
    document_secrets_t secrets = {.lookup.caller = self->caller};
    if (!self->caller->reveals && self->changes.count > 0) {
        s_give_marks (self, &self->stored.entries, &secrets.lookup);
        s_give_marks (self, &self->changes.wanted, &secrets.lookup);
    }
    const document_entries_t *orders = &self->changes.orders;
    for (size_t i = 0; i < orders->count; i += 2) {
        each (user, document_whole_path (&self->whole, self->path, orders->items[i].path),
              &(document_change_t){&orders->items[i], &orders->items[i + 1], true});
    }
    bool has_shown = orders->count > 0;
    for (int pass = 0; pass == 0 || (pass == 1 && !has_shown); pass++) {
        for (size_t i = 0; i < self->changes.count; i++) {
            document_change_t change = self->changes.changes[i];
            const dt_bytes_t name = document_change_entry (&change)->path;
            if (pass > 0 || !document_is_types (name)) {
                const dt_bytes_t path = document_whole_path (&self->whole, self->path, name);
                document_entry_t before, after;
                document_secrets_mask (&secrets, path, s_copy_entry (&change.before, &before),
                                       s_copy_entry (&change.after, &after));
                each (user, path, &change);
                has_shown = true;
            }
        }
    }
    document_secrets_deinit (&secrets);
}

// Within one group, the precondition on the index comes first. A move since the reading can make that one
// fail although no key has changed.
int document_send_patch (service_caller_t *caller, dt_bytes_t path, const dt_patch_t *patch,
                         bool has_mounts, uint64_t digest, dt_result_t **result_p)
{
    const dt_call_options_t options = caller->write_options (caller);
    if (!has_mounts) {
        const int code = dt_client_patch (caller->client, path, patch, &options, result_p);
        if (code != DT_MOUNT_POINT && code != DT_CAS_MISMATCH) {
            return code;
        }
        dt_result_free (result_p);
    }
    return dt_client_patch_if (caller->client, path, patch, digest, &options, result_p);
}

int document_apply_send (document_apply_t *self, dt_bytes_t message, uint64_t *index)
{
    service_caller_t *caller = self->caller;
    const dt_patch_t patch = {.items = self->changes.items,
                              .count = self->changes.item_count,
                              .message = message,
                              .if_unchanged = true,
                              .read_index = self->stored.index,
                              .read_count = self->stored.entries.count - self->stored.foreign};
    dt_result_t *result = NULL;
    const int code = document_send_patch (self->caller, self->path, &patch, self->stored.has_mounts,
                                          self->stored.digest, &result);
    size_t item;
    dt_bytes_t path = self->path;
    if (dt_result_patch_failed (result, &item) && item < patch.count) {
        path = document_whole_path (&self->whole, path, patch.items[item].path);
    }
    int rc = 0;
    if (code == DT_SUCCESS) {
        *index = result->index;
    } else if (code == DT_CAS_MISMATCH) {
        rc = caller->refuse (
            caller, SERVICE_CHANGED,
            "the subtree changed while apply ran, so nothing was written; try again");
    } else if (code == DT_IS_TEMP_NODE) {
        rc = caller->refuse (caller, SERVICE_IN_THE_WAY,
                             "a temporary key or directory is in the way, so nothing was written");
    } else {
        rc = caller->fail (caller, path, code, result);
    }
    dt_result_free (&result);
    return rc;
}
