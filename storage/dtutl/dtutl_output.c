// dtutl_output - lines of the offline tool: JSON objects, or the same as `kind name=value ...`.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_base64.h"
#include "base/dt_buffer.h"
#include "base/dt_error.h"
#include "storage/dtutl/dtutl.h"

// Bytes between quotes: what can be read as it is, the rest as \xNN.
static void s_quoted (dt_buffer_t *out, const char *data, size_t bytes)
{
    dt_buffer_append (out, "\"", 1);
    for (size_t i = 0; i < bytes; i++) {
        unsigned char c = (unsigned char) data[i];
        if (c < ' ' || c >= 0x7f) {
            dt_buffer_printf (out, "\\x%02x", c);
        } else {
            dt_buffer_printf (out, c == '"' || c == '\\' ? "\\%c" : "%c", c);
        }
    }
    dt_buffer_append (out, "\"", 1);
}

static void s_simple_value (dt_buffer_t *out, const json_t *value)
{
    if (json_is_string (value)) {
        const char *data = json_string_value (value);
        size_t bytes = json_string_length (value);
        bool bare = bytes > 0 && strlen (data) == bytes &&
                    strspn (data, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                  "0123456789_-./:+%@") == bytes;
        if (bare) {
            dt_buffer_append (out, data, bytes);
        } else {
            s_quoted (out, data, bytes);
        }
        return;
    }
    char *text = json_dumps (value, JSON_ENCODE_ANY | JSON_COMPACT);
    dt_assert (text);
    dt_buffer_append (out, text, strlen (text));
    free (text);
}

void dtutl_emit (const dtutl_t *self, json_t *object)
{
    dt_buffer_t out = {0};
    if (self->json) {
        json_t *line = json_pack ("{s:i}", "schema", DTUTL_SCHEMA);
        json_object_update (line, object);
        char *text = json_dumps (line, JSON_COMPACT);
        dt_assert (text);
        dt_buffer_append (&out, text, strlen (text));
        free (text);
        json_decref (line);
    } else {
        const char *name;
        json_t *value;
        json_object_foreach (object, name, value)
        {
            if (strcmp (name, "kind") == 0) {
                dt_buffer_printf (&out, "%s", json_string_value (value));
                continue;
            }
            dt_buffer_printf (&out, " %s=", name);
            s_simple_value (&out, value);
        }
    }
    dt_buffer_append (&out, "\n", 1);
    fwrite (out.data, 1, out.bytes, stdout);
    dt_buffer_deinit (&out);
    json_decref (object);
}

json_t *dtutl_object (const char *kind, const uint32_t *group)
{
    json_t *object = json_pack ("{s:s}", "kind", kind);
    dt_assert (object);
    if (group) {
        dtutl_add_number (object, "group", *group);
    }
    return object;
}

static void s_add_digits (json_t *object, const char *name, uint64_t value)
{
    char text[21];
    snprintf (text, sizeof text, "%llu", (unsigned long long) value);
    json_object_set_new (object, name, json_string (text));
}

void dtutl_add_number (json_t *object, const char *name, uint64_t value)
{
    // JavaScript and jq would round a larger number.
    if (value > UINT64_C (1) << 53) {
        s_add_digits (object, name, value);
        return;
    }
    json_object_set_new (object, name, json_integer ((json_int_t) value));
}

void dtutl_add_hex (json_t *object, const char *name, uint64_t value)
{
    char text[17];
    snprintf (text, sizeof text, "%016llx", (unsigned long long) value);
    json_object_set_new (object, name, json_string (text));
}

void dtutl_add_cluster (json_t *object, uint64_t cluster_id)
{
    s_add_digits (object, "cluster_id", cluster_id);
}

void dtutl_add_text (json_t *object, const char *name, const char *value)
{
    json_t *text = json_string (value);
    json_object_set_new (object, name, text ? text : json_string ("(not UTF-8)"));
}

void dtutl_add_bytes (const dtutl_t *self, json_t *object, const char *name, const uint8_t *data,
                      size_t bytes)
{
    if (!self->json) { // never becomes JSON, so it may hold any bytes
        json_object_set_new (object, name, json_stringn_nocheck ((const char *) data, bytes));
        return;
    }
    dt_buffer_t text = {0};
    json_t *utf8 = json_stringn (bytes ? (const char *) data : "", bytes);
    if (utf8) {
        json_object_set_new (object, name, utf8);
    }
    dt_buffer_printf (&text, "%s_base64", name);
    dt_buffer_append (&text, "", 1);
    size_t start = text.bytes;
    dt_base64_write (&text, data, bytes);
    json_object_set_new (object, (const char *) text.data,
                         json_stringn ((const char *) text.data + start, text.bytes - start));
    dt_buffer_deinit (&text);
}

static dtutl_exit_t s_exit_code (int rc)
{
    switch (rc) {
    case 0:
        return DTUTL_OK;
    case DT_ERR_CORRUPT:
    case DT_ERR_GAP:
    case DT_ERR_FOREIGN:
        return DTUTL_CORRUPT;
    case DT_ERR_NOT_FOUND:
        return DTUTL_NOT_FOUND;
    case DT_ERR_IN_USE:
        return DTUTL_IN_USE;
    default:
        return DTUTL_FAILED;
    }
}

void dtutl_note (dtutl_t *self, int rc)
{
    static const dtutl_exit_t by_weight[] = {DTUTL_OK, DTUTL_NOT_FOUND, DTUTL_FAILED, DTUTL_IN_USE,
                                             DTUTL_CORRUPT};
    dtutl_exit_t code = s_exit_code (rc);
    for (size_t i = sizeof by_weight / sizeof by_weight[0]; i-- > 0;) {
        if (by_weight[i] == code || by_weight[i] == self->result) {
            self->result = by_weight[i];
            return;
        }
    }
}

void dtutl_add_result (dtutl_t *self, json_t *object, int rc, const char *why)
{
    json_object_set_new (object, "ok", json_boolean (rc == 0));
    if (rc) {
        dtutl_add_text (object, "error", dt_error_name (rc));
        dtutl_add_text (object, "why", why && why[0] ? why : dt_error_text (rc));
    }
    dtutl_note (self, rc);
}

storage_identity_t dtutl_identity (const dtutl_t *self, uint32_t group)
{
    return (storage_identity_t){.cluster_id = self->identity.cluster_id,
                                .group_id = group,
                                .node_id = self->identity.node_id};
}
