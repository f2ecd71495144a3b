// The output of `consul kv export` and of `etcdctl get -w json`: JSON with a list of keys.

#include "base/dt_base64.h"
#include "dtkv/service/config/config_private.h"

config_format_t config_format_of_dump (const config_value_t *document)
{
    const config_value_t *first =
        document->type == CONFIG_LIST ? config_value_get (document, "0") : NULL;
    if (config_value_get (first, "key") && config_value_get (first, "flags") &&
        config_value_get (first, "value")) {
        return CONFIG_FORMAT_CONSUL;
    }
    const config_value_t *header = config_value_get (document, "header");
    bool is_etcd =
        header && (config_value_get (document, "kvs") || (config_value_get (header, "cluster_id") &&
                                                          config_value_get (header, "raft_term")));
    return is_etcd ? CONFIG_FORMAT_ETCD : CONFIG_FORMAT_NONE;
}

static bool s_is_set (const config_value_t *map, const char *name)
{
    const config_value_t *value = config_value_get (map, name);
    return value && !config_is_one_of (config_text (value), "0 false null");
}

// Both programs may leave out an empty value.
static bool s_decode (const config_value_t *value, dt_buffer_t *out)
{
    dt_buffer_clear (out);
    return !value || value->type == CONFIG_NULL ||
           (value->type == CONFIG_TEXT && dt_base64_read (out, value->text, value->bytes) == 0);
}

static int s_read_entry (config_reader_t *reader, const config_value_t *entry, bool is_etcd)
{
    reader->line = entry->line;
    const config_value_t *name = config_value_get (entry, "key");
    if (!name || name->type != CONFIG_TEXT || (is_etcd && !s_decode (name, &reader->name))) {
        return CONFIG_SYNTAX (reader, "entry %s has no valid \"key\"", entry->name);
    }
    config_span_t key = is_etcd ? config_span (&reader->name) : config_text (name);
    int shown = config_shown (key.bytes);
    const char *known = is_etcd ? "key value create_revision mod_revision version" : "key value";
    for (size_t i = 0; i < entry->count; i++) {
        const config_value_t *member = entry->children[i];
        bool is_default =
            config_is_one_of (config_name (member), "flags lease namespace partition") &&
            config_is_one_of (config_text (member), "0 default");
        if (!is_default && !config_is_one_of (config_name (member), known)) {
            return CONFIG_SYNTAX (
                reader, "%.*s: its \"%.40s\" cannot be stored; remove that member or the entry",
                shown, key.data, member->name);
        }
    }
    if (!s_decode (config_value_get (entry, "value"), &reader->text)) {
        return CONFIG_SYNTAX (reader, "%.*s: the value is not valid base64", shown, key.data);
    }
    bool is_folder =
        !is_etcd && key.bytes > 1 && key.data[key.bytes - 1] == '/' && reader->text.bytes == 0;
    key.bytes -= is_folder;
    config_type_t type = is_folder ? CONFIG_MAP : CONFIG_TEXT;
    return config_reader_add_flat (reader, key, '/', type, config_span (&reader->text))
               ? 0
               : DT_ERR_INVALID;
}

static int s_read_entries (config_reader_t *reader, const config_value_t *dump, bool is_etcd)
{
    const config_value_t *entries = is_etcd ? config_value_get (dump, "kvs") : dump;
    if (entries ? entries->type != CONFIG_LIST : !config_value_get (dump, "header")) {
        return CONFIG_SYNTAX (reader, "this is not the output of %s",
                              is_etcd ? "etcdctl get -w json" : "consul kv export");
    }
    if (s_is_set (dump, "more") || (!entries && s_is_set (dump, "count"))) {
        return CONFIG_SYNTAX (
            reader, "the dump is incomplete; run etcdctl without --limit or --count-only");
    }
    int rc = 0;
    for (size_t i = 0; rc == 0 && entries && i < entries->count; i++) {
        rc = s_read_entry (reader, entries->children[i], is_etcd);
    }
    return rc;
}

static int s_read (config_reader_t *reader, bool is_etcd)
{
    config_reader_t json = {.file = reader->file,
                            .options = reader->options,
                            .at = reader->at,
                            .line = 1,
                            .memory = reader->memory,
                            .limits = reader->limits,
                            .error = reader->error};
    int rc = config_json_read (&json);
    reader->is_too_big = json.is_too_big;
    reader->memory = json.memory;
    rc = rc ? rc : s_read_entries (reader, json.root, is_etcd);
    config_value_destroy (&json.root);
    dt_buffer_deinit (&json.name);
    dt_buffer_deinit (&json.text);
    return rc;
}

int config_consul_read (config_reader_t *reader)
{
    return s_read (reader, false);
}

int config_etcd_read (config_reader_t *reader)
{
    return s_read (reader, true);
}

static void s_begin_entry (dt_buffer_t *out)
{
    config_print (out, out->data[out->bytes - 1] == '[' ? "" : ",");
    config_print (out, "\n  {\"key\": ");
}

static void s_end_entry (dt_buffer_t *out, config_span_t text)
{
    config_print (out, ", \"value\": \"");
    dt_base64_write (out, text.data, text.bytes);
    config_print (out, "\"}");
}

static void s_write_consul_entry (dt_buffer_t *out, config_span_t key, config_span_t text)
{
    s_begin_entry (out);
    config_quote (out, key);
    config_print (out, ", \"flags\": 0");
    s_end_entry (out, text);
}

static void s_write_etcd_entry (dt_buffer_t *out, config_span_t key, config_span_t text)
{
    s_begin_entry (out);
    config_print (out, "\"");
    dt_base64_write (out, key.data, key.bytes);
    config_print (out, "\"");
    s_end_entry (out, text);
}

int config_consul_write (const config_value_t *document, dt_buffer_t *out, config_error_t *error)
{
    config_print (out, "[");
    int rc =
        config_write_flat (&(config_flat_t){'/', true, s_write_consul_entry}, document, out, error);
    config_print (out, "\n]\n");
    return rc;
}

int config_etcd_write (const config_value_t *document, dt_buffer_t *out, config_error_t *error)
{
    config_print (out, "{\"header\": {}, \"kvs\": [");
    int rc =
        config_write_flat (&(config_flat_t){'/', false, s_write_etcd_entry}, document, out, error);
    config_print (out, "\n]}\n");
    return rc;
}
