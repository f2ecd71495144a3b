#include "dtkv/cluster/reconciler/cluster_messages.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_quantity.h"
#include "dtkv/cluster/catalog/cluster_lineage.h"
#include "transport/protocol/protocol_admin.h"

static void s_stamp (msgpack_codec_t codec, cluster_stamp_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 4, 0);
    msgpack_codec_u32 (codec, &self->generation);
    msgpack_codec_u64 (codec, &self->founding_id);
    msgpack_codec_u64 (codec, &self->created_ms);
    msgpack_codec_u64 (codec, &self->version);
    msgpack_codec_leave (codec, rest);
}

int cluster_greeting_codec (msgpack_codec_t codec, cluster_greeting_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 4, 0);
    s_stamp (codec, &self->stamp);
    msgpack_codec_bool (codec, &self->wants_copy);
    msgpack_codec_bin (codec, &self->introduction);
    msgpack_codec_bool (codec, &self->wants_offer);
    return msgpack_codec_finish (codec, rest);
}

int cluster_welcome_codec (msgpack_codec_t codec, cluster_welcome_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 7, 0);
    msgpack_codec_u64 (codec, &self->directory_id);
    msgpack_codec_bool (codec, &self->takes_requests);
    s_stamp (codec, &self->stamp);
    msgpack_codec_u32 (codec, &self->reconciler);
    msgpack_codec_u32 (codec, &self->hosted_generation);
    msgpack_codec_bin (codec, &self->copy);
    msgpack_codec_bool (codec, &self->is_offer_lost);
    return msgpack_codec_finish (codec, rest);
}

int cluster_poll_codec (msgpack_codec_t codec, cluster_poll_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 9, 0);
    s_stamp (codec, &self->stamp);
    msgpack_codec_u64 (codec, &self->term);
    msgpack_codec_u64 (codec, &self->boot_id);
    msgpack_codec_u64 (codec, &self->since);
    msgpack_codec_bool (codec, &self->is_fresh);
    msgpack_codec_u64 (codec, &self->base);
    msgpack_codec_bin (codec, &self->news);
    msgpack_codec_bool (codec, &self->wants_proof);
    msgpack_codec_bool (codec, &self->are_rules_current);
    return msgpack_codec_finish (codec, rest);
}

int cluster_polled_codec (msgpack_codec_t codec, cluster_polled_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 5, 0);
    s_stamp (codec, &self->stamp);
    msgpack_codec_bin (codec, &self->report);
    msgpack_codec_u64 (codec, &self->token);
    msgpack_codec_bin (codec, &self->rules);
    msgpack_codec_bool (codec, &self->confirms_rules);
    return msgpack_codec_finish (codec, rest);
}

int cluster_introduce_codec (msgpack_codec_t codec, cluster_introduce_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 2, 0);
    msgpack_codec_bool (codec, &self->is_trusted);
    msgpack_codec_bin (codec, &self->introduction);
    return msgpack_codec_finish (codec, rest);
}

int cluster_forward_codec (msgpack_codec_t codec, cluster_forward_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 4, 0);
    msgpack_codec_text (codec, self->asked_by, sizeof self->asked_by);
    msgpack_codec_u32 (codec, &self->operation);
    msgpack_codec_bin (codec, &self->body);
    msgpack_codec_u64 (codec, &self->created_ms);
    return msgpack_codec_finish (codec, rest);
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
        _Static_assert (CLUSTER_STEPS_MAX == 16, "the message names the limit");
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
    const msgpack_codec_t codec = MSGPACK_READING (body.data, body.bytes);
    for (uint32_t left = msgpack_cursor_array (codec.in); left > 0; left--) {
        char name[CLUSTER_NAME_BYTES], value[CLUSTER_TEXT_BYTES];
        const uint32_t rest = msgpack_codec_enter (codec, 2, 0);
        msgpack_codec_text (codec, name, sizeof name);
        bool is_default = msgpack_cursor_take_nil (codec.in);
        if (!is_default) {
            msgpack_codec_text (codec, value, sizeof value);
        }
        msgpack_codec_leave (codec, rest);
        if (codec.in->rc != 0) {
            break;
        }
        const char *wrong = s_set (&draft, name, is_default ? NULL : value);
        if (wrong) {
            snprintf (why, CLUSTER_TEXT_BYTES, "%s: %s", name, wrong);
            return DT_ERR_BAD_CHANGE;
        }
    }
    if (!msgpack_cursor_finished (codec.in)) {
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
