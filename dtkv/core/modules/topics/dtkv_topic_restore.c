// topic_begin and topic_finish: the first and the last step of a topic's restore (docs/design/backups.md).
//
// In between, the topic has no id, so no client can use it, and no limits, so it deletes nothing. The
// restore's id is the index of its first step, after which the topic's files are named too.

#include "base/dt_assert.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/topics/dtkv_topic_admin.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_share.h"
#include "dtkv/core/tree/dtkv_behalf.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_fill.h"

static void s_decode_begin (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->topic.id = msgpack_cursor_uint (&decoder->cursor);
    request->topic.offset = msgpack_cursor_uint_max (&decoder->cursor, PROTOCOL_FILL_NUMBER_MAX);
    request->topic.time_ms = msgpack_cursor_uint_max (&decoder->cursor, PROTOCOL_FILL_NUMBER_MAX);
    request->flags = PROTOCOL_FLAG_PARENTS;
}

int dtkv_topic_judge_restore (const dtkv_context_t *self, const dtkv_request_t *request)
{
    // The target of a move may be at a level that does not know unfinished topics.
    const dtkv_departure_t *departure = &self->tree->migration->departure;
    if ((dtkv_departure_is_copying (departure) &&
         dtkv_path_is_below (request->path.data, request->path.bytes, departure->path.data,
                             departure->path.bytes)) ||
        dtkv_hidden_pins (&self->tree->hidden, request->path.data, request->path.bytes)) {
        return dtkv_refuse (self->why, PROTOCOL_REASON_BEING_MOVED,
                            "the path is being moved to another group; try again when the "
                            "move has ended");
    }
    return 0;
}

int dtkv_topic_begin (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_topics_t *topics = self->tree->topics;
    const dtkv_path_t *path = &request->path;
    const dtkv_topic_t *old = dtkv_topics_find (topics, path->data, path->bytes);
    int code = dtkv_topic_judge_restore (self, request);
    if (code == 0 && old && !dtkv_topic_is_unfinished (old) && old->id != request->topic.id) {
        code = dtkv_refuse (self->why, DTKV_CAS_MISMATCH,
                            "the path has a topic, and not the one that was to be replaced");
    }
    code = code || old ? code : dtkv_topic_create (self, request);
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    msgpack_write_array (self->body, 2);
    msgpack_write_uint (self->body, self->change.index);
    msgpack_write_uint (self->body, old && !dtkv_topic_is_unfinished (old) ? old->end : 0);
    if (old) {
        dtkv_topic_replace (self, old, path);
    }
    dtkv_topic_t *topic =
        dtkv_topics_open (topics, dtkv_topics_find (topics, path->data, path->bytes));
    dt_assert (topic->file_index == self->change.index);
    topic->id = 0;
    topic->settings[DTKV_TOPIC_BEGUN_BY_TEAM] = dtkv_share_applies (self);
    topic->first = topic->end = request->topic.offset;
    topic->time_ms = request->topic.time_ms;
    return DTKV_SUCCESS;
}

int dtkv_topic_open_unfinished (dtkv_context_t *self, const dtkv_path_t *path, uint64_t restore_id,
                                dtkv_topic_t **topic)
{
    dtkv_topics_t *topics = self->tree->topics;
    const dtkv_topic_t *found = dtkv_topics_find (topics, path->data, path->bytes);
    if (!found || !dtkv_topic_is_unfinished (found) || found->file_index != restore_id) {
        (void) dtkv_refuse (self->why, DTKV_NOT_FOUND,
                            "this restore has ended, its topic was removed, or another "
                            "restore of the topic has begun");
        return DTKV_NOT_FOUND;
    }
    *topic = dtkv_topics_open (topics, found);
    return 0;
}

// Either a principal's name, or the number of a client key. The local administrator's stands for the client.
static uint64_t s_read_owner (msgpack_cursor_t *cursor, msgpack_slice_t *name)
{
    msgpack_cursor_t number = *cursor;
    (void) msgpack_cursor_uint (&number);
    *name = number.rc == 0 ? (msgpack_slice_t){0} : msgpack_cursor_bytes (cursor);
    return number.rc == 0 ? msgpack_cursor_uint (cursor) : DTKV_ACCESS_NOBODY;
}

uint64_t dtkv_topic_read_owner (const dtkv_context_t *self, msgpack_cursor_t *cursor)
{
    dtkv_rule_t named = {.kind = DTKV_RULE_PRINCIPAL};
    const uint64_t key = s_read_owner (cursor, &named.name);
    const dtkv_access_t *rules = dtkv_behalf_rules (self->tree);
    if (key == DTKV_ACCESS_LOCAL || !rules) {
        return key == DTKV_ACCESS_LOCAL ? self->change.writer : key;
    }
    const dtkv_access_rule_t *rule = named.name.bytes ? dtkv_access_find (rules, &named) : NULL;
    const uint64_t owner = (rule ? &rule->who : dtkv_access_who (rules, key))->number;
    // Whoever may change the principals could give itself the key of any of them.
    const bool may =
        !self->who || self->who->number == owner ||
        dtkv_access_may (rules, self->who, PROTOCOL_RIGHT_WRITE | PROTOCOL_RIGHT_ADMIN,
                         (const uint8_t *) DTKV_ACCESS_PATH_WHO, strlen (DTKV_ACCESS_PATH_WHO));
    return may ? owner : DTKV_ACCESS_NOBODY;
}

static void s_decode_finish (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    uint64_t settings[PROTOCOL_TOPIC_SETTINGS];
    request->topic.restore_id = msgpack_cursor_uint (&decoder->cursor);
    request->topic.settings = decoder->cursor;
    dtkv_require (&decoder->cursor, !dtkv_topic_read_settings (&decoder->cursor, settings));
    request->items = (msgpack_cursor_t){0};
    if (dtkv_decoder_more (decoder)) {
        request->items = decoder->cursor;
        (void) s_read_owner (&decoder->cursor, &(msgpack_slice_t){0});
    }
}

// A feed whose principal lacks a permission is stopped at once, because a reload would show the source.
static int s_start_feed (dtkv_context_t *self, const dtkv_request_t *request,
                         const dtkv_topic_t *topic)
{
    const uint64_t writer = self->change.writer;
    msgpack_cursor_t owner = request->items;
    self->change.writer = owner.place ? dtkv_topic_read_owner (self, &owner) : writer;
    const int code = dtkv_topic_source (self, request);
    dtkv_tree_t *tree = self->tree;
    dtkv_node_t *key =
        dtkv_topic_child (dtkv_topic_directory (topic, tree), PROTOCOL_TOPIC_SOURCE_KEY);
    if (code == 0 && tree->rules && dtkv_feed_lacks (tree->rules, key)) {
        dt_buffer_t text = {0};
        dtkv_node_path (key, &text);
        const dtkv_path_t path = {.data = text.data, .bytes = (uint32_t) text.bytes};
        dtkv_tree_overwrite (tree, &self->change, key, &path, request->topic.source.data,
                             request->topic.source.bytes);
        dtkv_feeds_update (tree, request->path.data, request->path.bytes);
        dt_buffer_deinit (&text);
    }
    self->change.writer = writer;
    return code;
}

int dtkv_topic_finish (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_topic_t *topic;
    int code = dtkv_topic_open_unfinished (self, &request->path, request->topic.restore_id, &topic);
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    const uint64_t by_team = topic->settings[DTKV_TOPIC_BEGUN_BY_TEAM];
    topic->settings[DTKV_TOPIC_BEGUN_BY_TEAM] = 0;
    msgpack_cursor_t settings = request->topic.settings;
    (void) dtkv_topic_read_settings (&settings, topic->settings);
    topic->id = self->change.index;
    if (!request->topic.has_source) {
        msgpack_write_uint (self->body, topic->end);
        return DTKV_SUCCESS;
    }
    code = s_start_feed (self, request, topic);
    if (code) {
        topic->id = 0;
        memset (topic->settings, 0, sizeof topic->settings);
        topic->settings[DTKV_TOPIC_BEGUN_BY_TEAM] = by_team;
        return code;
    }
    // The feed has missed the changes since the backup.
    dtkv_feeds_reload (self->tree, &request->path, self->change.index);
    return DTKV_SUCCESS;
}

DTKV_WRITE (topic_begin, 4, s_decode_begin, .traits = DTKV_OPEN_ENDED);
DTKV_WRITE (topic_finish, 4, s_decode_finish);
