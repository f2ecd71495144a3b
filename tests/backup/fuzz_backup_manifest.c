// Any text as a manifest: it is refused, or it is written and read again without a change.

#include <jansson.h>
#include <sodium.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "dtkv/service/backup/backup_manifest.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

static void s_check_round_trip (const backup_manifest_t *manifest)
{
    backup_manifest_t again = {0};
    dt_buffer_t first = {0};
    dt_buffer_t second = {0};
    backup_why_t why;
    backup_manifest_write (manifest, NULL, &first);
    int rc = backup_manifest_read (&again, first.data, first.bytes, &why);
    dt_assert (rc == 0);
    backup_manifest_write (&again, NULL, &second);
    dt_assert (first.bytes == second.bytes);
    dt_assert (memcmp (first.data, second.data, first.bytes) == 0);
    backup_manifest_deinit (&again);
    dt_buffer_deinit (&second);
    dt_buffer_deinit (&first);
}

static void s_try (const void *text, size_t bytes)
{
    backup_manifest_t manifest = {0};
    backup_why_t why;
    if (backup_manifest_read (&manifest, text, bytes, &why) != 0) {
        dt_assert (manifest.groups == NULL);
    } else if (manifest.recipients_count > 0) {
        int rc = backup_manifest_unlock (&manifest, &(backup_key_t){{0}}, &why);
        dt_assert (rc != 0);
    } else {
        s_check_round_trip (&manifest);
    }
    backup_manifest_deinit (&manifest);
}

// The fuzzer would never find a checksum, so the text is also tried with the right one.
static void s_try_with_checksum (json_t *root)
{
    uint8_t checksum[BACKUP_CHECKSUM_BYTES];
    char hex[2 * sizeof checksum + 1];
    (void) json_object_del (root, "checksum");
    char *text = json_dumps (root, JSON_COMPACT | JSON_SORT_KEYS);
    crypto_generichash (checksum, sizeof checksum, (uint8_t *) text, strlen (text), NULL, 0);
    free (text);
    sodium_bin2hex (hex, sizeof hex, checksum, sizeof checksum);
    (void) json_object_set_new (root, "checksum", json_string (hex));
    text = json_dumps (root, JSON_COMPACT);
    s_try (text, strlen (text));
    free (text);
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    backup_cipher_init ();
    s_try (data, bytes);
    json_t *root = json_loadb ((const char *) data, bytes, 0, NULL);
    if (json_is_object (root)) {
        s_try_with_checksum (root);
    }
    json_decref (root);
    return 0;
}
