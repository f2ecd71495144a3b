#include "dtkv/reconciler/cluster_messages.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_quantity.h"
#include "dtkv/cluster/cluster_lineage.h"
#include "dtkv/cluster/cluster_wire_parts.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_admin.h"

static uint32_t s_read_u32 (msgpack_cursor_t *cursor)
{
    return (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
}

static void s_write_bin (msgpack_slice_t slice, dt_buffer_t *out)
{
    msgpack_write_bin (out, slice.data, (uint32_t) slice.bytes);
}

static void s_write_stamp (const cluster_stamp_t *stamp, dt_buffer_t *out)
{
    msgpack_write_array (out, 4);
    msgpack_write_uint (out, stamp->generation);
    msgpack_write_uint (out, stamp->founding_id);
    msgpack_write_uint (out, stamp->created_ms);
    msgpack_write_uint (out, stamp->version);
}

static void s_read_stamp (cluster_stamp_t *stamp, msgpack_cursor_t *cursor)
{
    uint32_t unknown = cluster_wire_enter (cursor, 4);
    stamp->generation = s_read_u32 (cursor);
    stamp->founding_id = msgpack_cursor_uint (cursor);
    stamp->created_ms = msgpack_cursor_uint (cursor);
    stamp->version = msgpack_cursor_uint (cursor);
    cluster_wire_leave (cursor, unknown);
}

static int s_finish (msgpack_cursor_t *cursor, uint32_t unknown)
{
    cluster_wire_leave (cursor, unknown);
    return msgpack_cursor_finished (cursor) ? 0 : DT_ERR_MALFORMED;
}

void cluster_greeting_write (const cluster_greeting_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, 4);
    s_write_stamp (&self->stamp, out);
    msgpack_write_bool (out, self->wants_copy);
    s_write_bin (self->introduction, out);
    msgpack_write_bool (out, self->wants_offer);
}

int cluster_greeting_read (cluster_greeting_t *self, const void *data, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    uint32_t unknown = cluster_wire_enter (&cursor, 4);
    s_read_stamp (&self->stamp, &cursor);
    self->wants_copy = msgpack_cursor_bool (&cursor);
    self->introduction = msgpack_cursor_bytes (&cursor);
    self->wants_offer = msgpack_cursor_bool (&cursor);
    return s_finish (&cursor, unknown);
}

void cluster_welcome_write (const cluster_welcome_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, 7);
    msgpack_write_uint (out, self->directory_id);
    msgpack_write_bool (out, self->takes_requests);
    s_write_stamp (&self->stamp, out);
    msgpack_write_uint (out, self->reconciler);
    msgpack_write_uint (out, self->hosted_generation);
    s_write_bin (self->copy, out);
    msgpack_write_bool (out, self->is_offer_lost);
}

int cluster_welcome_read (cluster_welcome_t *self, const void *data, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    uint32_t unknown = cluster_wire_enter (&cursor, 7);
    self->directory_id = msgpack_cursor_uint (&cursor);
    self->takes_requests = msgpack_cursor_bool (&cursor);
    s_read_stamp (&self->stamp, &cursor);
    self->reconciler = s_read_u32 (&cursor);
    self->hosted_generation = s_read_u32 (&cursor);
    self->copy = msgpack_cursor_bytes (&cursor);
    self->is_offer_lost = msgpack_cursor_bool (&cursor);
    return s_finish (&cursor, unknown);
}

void cluster_poll_write (const cluster_poll_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, 9);
    s_write_stamp (&self->stamp, out);
    msgpack_write_uint (out, self->term);
    msgpack_write_uint (out, self->boot_id);
    msgpack_write_uint (out, self->since);
    msgpack_write_bool (out, self->is_fresh);
    msgpack_write_uint (out, self->base);
    s_write_bin (self->news, out);
    msgpack_write_bool (out, self->wants_proof);
    msgpack_write_bool (out, self->are_rules_current);
}

int cluster_poll_read (cluster_poll_t *self, const void *data, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    uint32_t unknown = cluster_wire_enter (&cursor, 9);
    s_read_stamp (&self->stamp, &cursor);
    self->term = msgpack_cursor_uint (&cursor);
    self->boot_id = msgpack_cursor_uint (&cursor);
    self->since = msgpack_cursor_uint (&cursor);
    self->is_fresh = msgpack_cursor_bool (&cursor);
    self->base = msgpack_cursor_uint (&cursor);
    self->news = msgpack_cursor_bytes (&cursor);
    self->wants_proof = msgpack_cursor_bool (&cursor);
    self->are_rules_current = msgpack_cursor_bool (&cursor);
    return s_finish (&cursor, unknown);
}

void cluster_polled_write (const cluster_polled_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, 5);
    s_write_stamp (&self->stamp, out);
    s_write_bin (self->report, out);
    msgpack_write_uint (out, self->token);
    s_write_bin (self->rules, out);
    msgpack_write_bool (out, self->confirms_rules);
}

int cluster_polled_read (cluster_polled_t *self, const void *data, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    uint32_t unknown = cluster_wire_enter (&cursor, 5);
    s_read_stamp (&self->stamp, &cursor);
    self->report = msgpack_cursor_bytes (&cursor);
    self->token = msgpack_cursor_uint (&cursor);
    self->rules = msgpack_cursor_bytes (&cursor);
    self->confirms_rules = msgpack_cursor_bool (&cursor);
    return s_finish (&cursor, unknown);
}

void cluster_introduce_write (const cluster_introduce_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, 2);
    msgpack_write_bool (out, self->is_trusted);
    s_write_bin (self->introduction, out);
}

int cluster_introduce_read (cluster_introduce_t *self, const void *data, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    uint32_t unknown = cluster_wire_enter (&cursor, 2);
    self->is_trusted = msgpack_cursor_bool (&cursor);
    self->introduction = msgpack_cursor_bytes (&cursor);
    return s_finish (&cursor, unknown);
}

void cluster_forward_write (const cluster_forward_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, 4);
    msgpack_write_text (out, self->asked_by);
    msgpack_write_uint (out, self->operation);
    s_write_bin (self->body, out);
    msgpack_write_uint (out, self->created_ms);
}

int cluster_forward_read (cluster_forward_t *self, const void *data, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    uint32_t unknown = cluster_wire_enter (&cursor, 4);
    protocol_text_read (&cursor, self->asked_by, sizeof self->asked_by);
    self->operation = s_read_u32 (&cursor);
    self->body = msgpack_cursor_bytes (&cursor);
    self->created_ms = msgpack_cursor_uint (&cursor);
    return s_finish (&cursor, unknown);
}

void cluster_news_add (void *news, const char *name, const void *value, size_t bytes)
{
    msgpack_write_text (news, name);
    if (value) {
        msgpack_write_bin (news, value, (uint32_t) bytes);
    } else {
        msgpack_write_nil (news);
    }
}

bool cluster_news_next (msgpack_cursor_t *cursor, cluster_record_t *record)
{
    if (msgpack_cursor_left (cursor) == 0) {
        return false;
    }
    protocol_text_read (cursor, record->name, sizeof record->name);
    record->value =
        msgpack_cursor_take_nil (cursor) ? (msgpack_slice_t){0} : msgpack_cursor_bytes (cursor);
    return cursor->rc == 0;
}

int cluster_news_apply (cluster_catalog_t *catalog, msgpack_slice_t news)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, news.data, news.bytes);
    cluster_record_t record;
    int rc = 0;
    while (rc == 0 && cluster_news_next (&cursor, &record)) {
        rc = cluster_wire_apply (catalog, record.name, record.value.data, record.value.bytes);
    }
    return rc ? rc : cursor.rc;
}

// `value` is NULL for the default. Returns NULL, or what is wrong.
static const char *s_set (cluster_settings_t *settings, const char *name, const char *value)
{
    if (strcmp (name, "balance") == 0) {
        settings->balances = value && strcmp (value, "yes") == 0;
        return !value || settings->balances || strcmp (value, "no") == 0 ? NULL : "use yes or no";
    }
    if (strcmp (name, "moves-max") == 0) {
        _Static_assert(CLUSTER_STEPS_MAX == 16, "the message names the limit");
        size_t digits = value ? strspn (value, "0123456789") : 0;
        settings->moves_max = digits > 0 && digits < 9 ? (uint32_t) strtoul (value, NULL, 10) : 0;
        bool is_valid = !value || (!value[digits] && settings->moves_max >= 1 &&
                                   settings->moves_max <= CLUSTER_STEPS_MAX);
        return is_valid ? NULL : "use a number from 1 to 16";
    }
    if (strcmp (name, "leader-zone") == 0) {
        size_t bytes = value ? strlen (value) : 0;
        bool is_valid = bytes < sizeof settings->leader_zone;
        memset (settings->leader_zone, 0, sizeof settings->leader_zone);
        for (size_t i = 0; is_valid && i < bytes; i++) {
            is_valid = value[i] > ' ' && value[i] <= '~';
            settings->leader_zone[i] = value[i];
        }
        return is_valid ? NULL : "use the name of a zone, as in the nodes' setting `zone`";
    }
    return "there is no such setting; the cluster has balance, moves-max and leader-zone";
}

int cluster_settings_apply (cluster_settings_t *self, msgpack_slice_t body,
                            char why[CLUSTER_TEXT_BYTES])
{
    cluster_settings_t draft = *self;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0; left--) {
        char name[CLUSTER_NAME_BYTES], value[CLUSTER_TEXT_BYTES];
        uint32_t unknown = cluster_wire_enter (&cursor, 2);
        protocol_text_read (&cursor, name, sizeof name);
        bool is_default = msgpack_cursor_take_nil (&cursor);
        if (!is_default) {
            protocol_text_read (&cursor, value, sizeof value);
        }
        cluster_wire_leave (&cursor, unknown);
        if (cursor.rc != 0) {
            break;
        }
        const char *wrong = s_set (&draft, name, is_default ? NULL : value);
        if (wrong) {
            snprintf (why, CLUSTER_TEXT_BYTES, "%s: %s", name, wrong);
            return DT_ERR_BAD_CHANGE;
        }
    }
    if (!msgpack_cursor_finished (&cursor)) {
        snprintf (why, CLUSTER_TEXT_BYTES, "cluster_set takes [ [ name, text or nil ] ... ]");
        return DT_ERR_MALFORMED;
    }
    *self = draft;
    return 0;
}

uint32_t cluster_abandon_read (msgpack_slice_t body)
{
    char name[CLUSTER_NAME_BYTES] = "", value[CLUSTER_NAME_BYTES] = "";
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    if (msgpack_cursor_array (&cursor) != 1 || msgpack_cursor_array (&cursor) != 2) {
        return 0;
    }
    protocol_text_read (&cursor, name, sizeof name);
    protocol_text_read (&cursor, value, sizeof value);
    const char *text = value;
    uint64_t id = 0;
    bool is_valid = msgpack_cursor_finished (&cursor) &&
                    strcmp (name, CLUSTER_ABANDON_GROUP) == 0 &&
                    dt_quantity_digits (&text, UINT32_MAX, &id) == 0 && *text == 0;
    return is_valid ? (uint32_t) id : 0;
}
