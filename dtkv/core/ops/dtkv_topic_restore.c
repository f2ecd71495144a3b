// topic_begin and topic_finish: the first and the last step of a topic's restore (ADR 0069).
//
// In between, the topic has no id, so no client can use it, and no limits, so it deletes nothing. The
// restore's id is the index of its first step, after which the topic's files are named too.

#include "base/dt_assert.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_share.h"
#include "dtkv/core/ops/dtkv_topic_admin.h"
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
    const dtkv_departure_t *departure = &self->tree->migration.departure;
    if (dtkv_departure_is_copying (departure) &&
        dtkv_path_is_below (request->path.data, request->path.bytes, departure->path.data,
                            departure->path.bytes)) {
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

static void s_decode_finish (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    uint64_t settings[PROTOCOL_TOPIC_SETTINGS];
    request->topic.restore_id = msgpack_cursor_uint (&decoder->cursor);
    request->topic.settings = decoder->cursor;
    dtkv_require (&decoder->cursor, !dtkv_topic_read_settings (&decoder->cursor, settings));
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
    code = dtkv_topic_source (self, request);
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
