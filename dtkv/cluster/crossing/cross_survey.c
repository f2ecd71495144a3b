// Once the home has closed a session, a group that does not answer only delays the reply. That group's
// leader ends the guest when it next asks the home. A read fails instead of leaving keys out.
//
// So permissions have to be checked before the home closes. The flags of the step tell how far that is:
//
//     CHECKS, in all groups, once or more --> CLOSES, in the home --> neither, in all groups
//
// The last round is repeated at each tick while a move or a hold delays the removal of keys.

#include "dtkv/cluster/crossing/cross_survey.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/crossing/cross_coordinator.h"
#include "dtkv/core/ops/dtkv_request.h"
#include "raft/core/raft_room.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/protocol_operation.h"

enum { CLOSE_TICKS = 20 }; // A close waits for a second at most.

// Paths in byte order.
typedef struct {
    msgpack_cursor_t cursor; // At the first.
    uint32_t count;
    bool has_more; // Later paths are missing.
} s_page_t;

struct cross_survey {
    cross_surveys_t *all;
    cross_survey_t *next, **link; // `link` points to the pointer to this one.
    net_requests_t *request;      // Owned.
    dtkv_request_t decoded;
    dtkv_cross_step_t step;
    dt_buffer_t groups; // An array of those that have been asked.
    uint32_t awaited, ticks;
    bool is_answered;
    // The sum of the groups' digests, in this round and the last. A close leaves the home's out.
    uint64_t mounts, mounts_before;

    // Of a close.
    uint64_t index;     // At which the home has closed the session, or has refused to.
    uint32_t unchecked; // A group that could not check its keys; or 0.
    bool is_denied;
    bool is_delayed; // A group in this round still has keys of the closed session.

    // Of a read.
    uint64_t session[4]; // As session_get shows it. The last number is how much it owns.
    dt_buffer_t paths;   // What `page` points into.
    s_page_t page;
};

static bool s_closes (const cross_survey_t *self)
{
    return self->step.operation == PROTOCOL_SESSION_CLOSE;
}

static bool s_has_closed (const cross_survey_t *self)
{
    return s_closes (self) && !(self->step.flags & (DTKV_CROSS_CHECKS | DTKV_CROSS_CLOSES));
}

static void s_answer (cross_survey_t *self, net_answer_t answer)
{
    const cross_port_t *port = self->all->port;
    answer.index = s_closes (self) ? self->index : self->step.since;
    if (!self->is_answered) {
        port->answer (port->argument, self->request, &answer);
    }
    self->is_answered = true;
}

static void s_give_up (cross_survey_t *self, int rc, const char *text)
{
    if (self->step.flags & DTKV_CROSS_CLOSES) {
        rc = DT_ERR_OUTCOME_UNKNOWN;
        text = "the session's group has not answered, so the session may or may not be closed";
    }
    s_answer (self,
              s_has_closed (self) ? (net_answer_t){0} : (net_answer_t){.code = rc, .text = text});
}

static void s_free (cross_survey_t *self)
{
    *self->link = self->next;
    if (self->next) {
        self->next->link = self->link;
    }
    net_requests_free (self->request);
    dt_buffer_deinit (&self->groups);
    dt_buffer_deinit (&self->paths);
    free (self);
}

// --- the replies to a read -------------------------------------------------------------------------

static msgpack_slice_t s_peek (s_page_t page)
{
    return msgpack_cursor_bytes (&page.cursor);
}

// The joined page ends where one of the two has a gap, or where it is full.
static void s_merge (cross_survey_t *self, s_page_t other)
{
    s_page_t own = self->page;
    dt_buffer_t paths = {0};
    uint32_t count = 0;
    while (own.count + other.count > 0 && (own.count > 0 || !own.has_more) &&
           (other.count > 0 || !other.has_more) && count < self->decoded.session.items_max &&
           paths.bytes < self->decoded.session.bytes_max) {
        const bool is_own =
            other.count == 0 ||
            (own.count > 0 && dtkv_slice_compare (s_peek (own), s_peek (other)) < 0);
        s_page_t *lower = is_own ? &own : &other;
        const msgpack_slice_t path = msgpack_cursor_bytes (&lower->cursor);
        msgpack_write_bin (&paths, path.data, (uint32_t) path.bytes);
        lower->count--;
        count++;
    }
    dt_buffer_deinit (&self->paths);
    self->paths = paths;
    self->page = (s_page_t){dtkv_cursor_of (paths.data, paths.bytes), count,
                            own.has_more || other.has_more || own.count + other.count > 0};
}

static void s_take_replies (cross_survey_t *self, msgpack_slice_t replies)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (replies.data, replies.bytes);
    while (cursor.rc == 0 && msgpack_cursor_left (&cursor) > 0) {
        (void) msgpack_cursor_array (&cursor);
        if (self->step.operation == PROTOCOL_SESSION_GET) {
            const bool is_original = self->session[0] == 0;
            dtkv_require_array (&cursor, 4);
            for (size_t i = 0; i < 4; i++) {
                const uint64_t number = msgpack_cursor_uint (&cursor);
                self->session[i] += is_original || i == 3 ? number : 0;
            }
        }
        s_page_t page = {.cursor = cursor};
        page.count = msgpack_cursor_array (&page.cursor);
        msgpack_cursor_skip (&cursor, 2);
        page.has_more = !msgpack_cursor_take_nil (&cursor);
        if (page.has_more) {
            (void) msgpack_cursor_bytes (&cursor);
        }
        s_merge (self, page);
    }
}

static void s_answer_read (cross_survey_t *self)
{
    const bool has_session = self->step.operation == PROTOCOL_SESSION_GET;
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2 + has_session);
    if (has_session) {
        msgpack_write_array (&body, 4);
        for (size_t i = 0; i < 4; i++) {
            msgpack_write_uint (&body, self->session[i]);
        }
    }
    msgpack_write_array (&body, self->page.count);
    dt_buffer_append (&body, self->paths.data, self->paths.bytes);
    msgpack_slice_t last = {0};
    for (s_page_t page = self->page; page.has_more && page.count > 0; page.count--) {
        last = msgpack_cursor_bytes (&page.cursor);
    }
    if (last.data) {
        msgpack_write_bin (&body, last.data, (uint32_t) last.bytes);
    } else {
        msgpack_write_nil (&body);
    }
    s_answer (self, (net_answer_t){.body = body.data, .body_bytes = body.bytes});
    dt_buffer_deinit (&body);
}

// --- asking ----------------------------------------------------------------------------------------

static void s_on_heard (void *argument, const cross_heard_t *heard);

static void s_ask (cross_survey_t *self, uint32_t group)
{
    const cross_port_t *port = self->all->port;
    const uint32_t *asked = (const void *) self->groups.data;
    for (size_t i = 0; i < self->groups.bytes / sizeof *asked; i++) {
        if (asked[i] == group) {
            return;
        }
    }
    dt_buffer_append (&self->groups, &group, sizeof group);
    self->awaited++;
    port->send (port->argument, group, &self->step, s_on_heard, self);
}

static void s_begin_round (cross_survey_t *self, uint64_t flags)
{
    self->step.flags = (self->step.flags & DTKV_CROSS_PROVEN) | flags;
    self->step.needs = flags & DTKV_CROSS_CLOSES ? RAFT_ROOM_REMOVALS : RAFT_ROOM_NONE;
    self->mounts_before = self->mounts;
    self->mounts = 0;
    self->is_delayed = false;
    dt_buffer_clear (&self->groups);
    s_ask (self, (uint32_t) self->step.home);
}

static void s_on_verdict (cross_survey_t *self, const cross_heard_t *heard)
{
    const dtkv_verdict_t *verdict = heard->verdict;
    msgpack_cursor_t list = dtkv_cursor_of (verdict->list.data, verdict->list.bytes);
    const uint64_t opened = msgpack_cursor_uint (&list);
    if (heard->group == self->step.home) {
        self->step.since = verdict->index;
        self->step.ticket = opened;
        self->step.mounts = verdict->mounts;
    }
    if (heard->group != self->step.home || !s_closes (self)) {
        self->mounts +=
            verdict->mounts * (2 * (uint64_t) heard->group + 1); // Mount points move too.
    }
    if (!s_closes (self) && heard->reply->code != 0) {
        s_give_up (self, (int) heard->reply->code, NULL);
        return;
    }
    if (!s_closes (self)) {
        s_take_replies (self, verdict->reply);
    }
    while (list.rc == 0 && msgpack_cursor_left (&list) > 0) {
        s_ask (self, (uint32_t) msgpack_cursor_uint (&list));
    }
}

static void s_refuse_for (cross_survey_t *self, uint32_t group, const char *state)
{
    char text[128];
    snprintf (text, sizeof text, "the session may own keys in group %" PRIu32 ", which %s", group,
              state);
    s_give_up (self, DT_ERR_BUSY, text);
}

// A move can take keys from a group that has not answered yet to one that has. It changes the mount points
// of its source, so the checks are repeated until these stay the same. The home compares its own.
static void s_on_checked (cross_survey_t *self, const cross_heard_t *heard)
{
    const cross_port_t *port = self->all->port;
    if (heard->verdict) {
        s_on_verdict (self, heard);
    }
    if (heard->verdict && heard->reply->code == -DT_ERR_DENIED) {
        self->is_denied = true;
    } else if (heard->verdict ? heard->reply->code != 0
                              : heard->group == self->step.home ||
                                    !port->is_abandoned (port->argument, heard->group)) {
        self->unchecked = heard->group;
    }
    if (self->awaited > 1 || self->is_answered) {
        return;
    }
    if (self->is_denied) { // The home answers, so that its audit file has the refusal.
        s_begin_round (self, DTKV_CROSS_CLOSES | DTKV_CROSS_DENIES);
    } else if (self->unchecked != 0) {
        s_refuse_for (self, self->unchecked,
                      "cannot check the permissions for them now; try again");
    } else {
        s_begin_round (self,
                       self->mounts == self->mounts_before ? DTKV_CROSS_CLOSES : DTKV_CROSS_CHECKS);
    }
}

static void s_on_closed (cross_survey_t *self, const cross_heard_t *heard)
{
    const protocol_reply_t *reply = heard->reply;
    self->index = heard->verdict ? heard->verdict->index : 0;
    if (heard->verdict && reply->code == 0) {
        s_begin_round (self, 0);
        return;
    }
    const bool is_final = heard->verdict || reply->code == -DT_ERR_OUTCOME_UNKNOWN;
    char text[256];
    snprintf (text, sizeof text, "%.*s", (int) reply->message.bytes,
              reply->message.bytes > 0 ? (const char *) reply->message.data : "");
    s_answer (self, (net_answer_t){.code = is_final ? (int) reply->code : DT_ERR_BUSY,
                                   .reason = is_final ? reply->reason : 0,
                                   .text = *text ? text : NULL});
}

static void s_on_surveyed (cross_survey_t *self, const cross_heard_t *heard)
{
    const cross_port_t *port = self->all->port;
    const int rc = -(int) heard->reply->code;
    // A group with an old node or without a tree cannot tell, as before feature level 11.
    const bool is_left_out = heard->group != self->step.home &&
                             (rc == DT_ERR_UNKNOWN_OPERATION || rc == -DTKV_CLIENT_REQ_ERROR);
    if (heard->verdict) {
        self->is_delayed |= s_closes (self) && heard->reply->code == DTKV_BUSY;
        s_on_verdict (self, heard);
    } else if (!s_closes (self) && !is_left_out &&
               !port->is_abandoned (port->argument, heard->group)) {
        s_refuse_for (self, heard->group, "is unavailable");
    }
    // As with the checks: after a move, two groups or none may have shown a key.
    if (!s_closes (self) && self->awaited == 1 && !self->is_answered &&
        self->mounts != self->mounts_before) {
        memset (self->session, 0, sizeof self->session);
        self->page = (s_page_t){0};
        s_begin_round (self, 0);
    }
}

static void s_on_heard (void *argument, const cross_heard_t *heard)
{
    cross_survey_t *self = argument;
    if (self->step.flags & DTKV_CROSS_CHECKS) {
        s_on_checked (self, heard);
    } else if (self->step.flags & DTKV_CROSS_CLOSES) {
        s_on_closed (self, heard);
    } else {
        s_on_surveyed (self, heard);
    }
    if (--self->awaited > 0 || (self->is_delayed && !self->is_answered)) {
        return;
    }
    if (s_closes (self)) {
        dt_assert (self->is_answered || s_has_closed (self));
        s_answer (self, (net_answer_t){0});
    } else {
        s_answer_read (self);
    }
    s_free (self);
}

void cross_surveys_add (cross_surveys_t *self, net_requests_t *request, bool is_done)
{
    const net_request_t *item = request->items;
    cross_survey_t *survey = dt_malloc (sizeof *survey);
    *survey = (cross_survey_t){
        .all = self, .next = self->first, .link = &self->first, .request = request};
    if (survey->next) {
        survey->next->link = &survey->next;
    }
    self->first = survey;
    // The group has already decoded it.
    (void) dtkv_request_decode (&survey->decoded, item->operation, item->body, item->body_bytes,
                                &DTKV_LIMITS_DEFAULT);
    survey->step = (dtkv_cross_step_t){.kind = DTKV_CROSS_SURVEY,
                                       .flags = item->proven ? DTKV_CROSS_PROVEN : 0,
                                       .home = request->group_id,
                                       .principal = item->principal,
                                       .session_id = survey->decoded.session.id,
                                       .operation = item->operation,
                                       .body = {item->body, item->body_bytes}};
    dt_assert (is_done || s_closes (survey));
    survey->index = is_done ? item->min_index : 0;
    s_begin_round (survey, is_done ? 0 : DTKV_CROSS_CHECKS);
}

void cross_surveys_tick (cross_surveys_t *self, int64_t now_ns)
{
    for (cross_survey_t *survey = self->first, *next; survey; survey = next) {
        next = survey->next;
        if (now_ns + CROSS_TICK_NS >= survey->request->deadline_ns ||
            (s_has_closed (survey) && ++survey->ticks >= CLOSE_TICKS)) {
            s_give_up (survey, DT_ERR_BUSY,
                       "a group in which the session may own keys does not answer; try again");
        }
        if (survey->awaited == 0 && survey->is_answered) {
            s_free (survey);
        } else if (survey->awaited == 0) {
            s_begin_round (survey, 0);
        }
    }
}

void cross_surveys_stop (cross_surveys_t *self)
{
    for (cross_survey_t *survey = self->first; survey; survey = survey->next) {
        s_give_up (survey, DT_ERR_STOPPING, "this node is stopping");
    }
}

void cross_surveys_deinit (cross_surveys_t *self)
{
    for (cross_survey_t *survey = self->first, *next; survey; survey = next) {
        next = survey->next;
        s_free (survey);
    }
}
