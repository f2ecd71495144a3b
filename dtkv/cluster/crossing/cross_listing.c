// An attempt goes through these phases:
//
//     HOLDING --> READING --> CHECKING
//
// The directories are read one after the other. Then all but the last are checked, which shows that they were
// still true when the last one was read. Only an attempt that follows two conflicts has the first phase. It
// holds the directories of the attempt before it, in the order of their groups. The holds only make the checks
// succeed, so it does no harm if one is refused or lost.

#include "dtkv/cluster/crossing/cross_listing.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/crossing/cross_page.h"
#include "raft/core/raft_room.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/protocol_operation.h"

enum { ATTEMPTS_MAX = 6, HOPS_MAX = 4 };

typedef struct {
    uint32_t group;
    dt_buffer_t path, body; // Of its list.
    dt_buffer_t seen;       // From its verdict.
    uint32_t held_in;       // The group that has granted a hold on the path; or 0.
    uint64_t ticket;        // Of that hold.
} s_directory_t;

typedef struct {
    cross_listings_t *all;
    net_requests_t *request; // Owned.
    dtkv_request_t list;
    bool is_long;
    uint32_t conflicts;
    dt_by_id_t directories; // Owned, by their positions. The next attempt uses them again.

    // Of the attempt.
    uint64_t id;
    cross_page_t *page;
    size_t count;       // Of the directories that it has asked for.
    uint32_t group;     // That it waits for.
    uint32_t hops;      // How often the last directory has been redirected.
    uint32_t unchecked; // The checks that have not been answered.
    bool has_conflict;
    net_answer_t answer; // If the checks succeed.
    char text[CROSS_TEXT_BYTES];

    // Of its holds.
    dt_buffer_t held; // A run of the groups that have been asked for one.
    uint32_t round, ticks;
    bool is_queued, is_nudged; // The hold in `group` waits; its turn has come.
    bool has_heard;            // A group has answered since the holds were last touched.
} s_listing_t;

static void s_on_heard (void *argument, const cross_heard_t *heard);

static s_directory_t *s_directory (const s_listing_t *self, size_t at)
{
    return dt_by_id_at (&self->directories, at);
}

static void s_send (s_listing_t *self, uint32_t group, dtkv_cross_step_t step)
{
    const cross_port_t *port = self->all->port;
    const net_request_t *request = self->request->items;
    step.flags |= request->proven ? DTKV_CROSS_PROVEN : 0;
    step.needs = RAFT_ROOM_NONE;
    step.id = self->id;
    step.home = self->request->group_id;
    step.node = self->all->node_id;
    step.principal = request->principal;
    self->group = group;
    port->send (port->argument, group, &step, s_on_heard, self->all);
}

static void s_tell (const cross_port_t *port, uint32_t group, dtkv_cross_kind_t kind, uint64_t id)
{
    const dtkv_cross_step_t step = {.kind = kind, .needs = RAFT_ROOM_NONE, .id = id};
    port->send (port->argument, group, &step, NULL, NULL);
}

static void s_tell_holds (const s_listing_t *self, dtkv_cross_kind_t kind)
{
    msgpack_cursor_t groups = dtkv_cursor_of (self->held.data, self->held.bytes);
    while (msgpack_cursor_left (&groups) > 0) {
        s_tell (self->all->port, (uint32_t) msgpack_cursor_uint (&groups), kind, self->id);
    }
}

// --- ending ----------------------------------------------------------------------------------------

static void s_free_directory (void *argument)
{
    s_directory_t *directory = argument;
    dt_buffer_deinit (&directory->path);
    dt_buffer_deinit (&directory->body);
    dt_buffer_deinit (&directory->seen);
    free (directory);
}

static void s_free (void *argument)
{
    s_listing_t *self = argument;
    dt_by_id_deinit (&self->directories, s_free_directory);
    cross_page_destroy (&self->page);
    dt_buffer_deinit (&self->held);
    if (self->request) {
        net_requests_free (self->request);
    }
    free (self);
}

static void s_end_attempt (s_listing_t *self)
{
    s_tell_holds (self, DTKV_CROSS_RELEASE);
    dt_buffer_clear (&self->held);
    for (size_t at = 0; at < self->directories.count; at++) {
        s_directory (self, at)->held_in = 0;
    }
    cross_page_destroy (&self->page);
    const void *removed = dt_by_id_take (&self->all->items, self->id);
    dt_assert (removed == self);
}

static void s_end (s_listing_t *self, net_answer_t answer)
{
    self->all->port->answer (self->all->port->argument, self->request, &answer);
    s_end_attempt (self);
    s_free (self);
}

// The index tells clients that this is not overload, so that their pauses stay short.
static void s_end_unsteady (s_listing_t *self)
{
    s_end (self, (net_answer_t){.code = DT_ERR_BUSY,
                                .index = self->answer.index,
                                .text = "a subtree is switching to another group; try again"});
}

static void s_postpone (s_listing_t *self)
{
    self->all->port->postpone (self->all->port->argument, self->request);
    self->request = NULL;
    s_end_attempt (self);
    s_free (self);
}

// --- reading and checking --------------------------------------------------------------------------

static void s_read (s_listing_t *self, const s_directory_t *directory)
{
    s_send (self, directory->group,
            (dtkv_cross_step_t){.kind = DTKV_CROSS_READ,
                                .flags = self->is_long ? 0 : DTKV_CROSS_SHORT,
                                .operation = PROTOCOL_LIST,
                                .body = dtkv_slice_of (&directory->body)});
}

static void s_read_next (s_listing_t *self)
{
    if (self->count == self->directories.count) {
        dt_by_id_add (&self->directories, self->count, dt_zalloc (1, sizeof (s_directory_t)));
    }
    s_directory_t *directory = s_directory (self, self->count++);
    dt_buffer_clear (&directory->body);
    const cross_directory_t wanted = cross_page_wanted (self->page, &directory->body);
    if (dtkv_slice_compare (wanted.path, dtkv_slice_of (&directory->path)) != 0) {
        dtkv_buffer_set (&directory->path, wanted.path.data, wanted.path.bytes);
        directory->held_in = 0;
    }
    directory->group = wanted.group;
    self->hops = 0;
    s_read (self, directory);
}

static void s_begin_reading (s_listing_t *self)
{
    self->page = cross_page_new (&self->list, self->request->group_id);
    self->count = 0;
    s_read_next (self);
}

static void s_begin (s_listing_t *self);

static void s_conclude (s_listing_t *self)
{
    if (!self->has_conflict) {
        const msgpack_slice_t body =
            self->answer.code == 0 ? cross_page_finish (self->page) : (msgpack_slice_t){0};
        self->answer.body = body.data;
        self->answer.body_bytes = body.bytes;
        s_end (self, self->answer);
    } else if (++self->conflicts == ATTEMPTS_MAX) {
        s_end_unsteady (self);
    } else {
        s_end_attempt (self);
        s_begin (self);
    }
}

static void s_check (s_listing_t *self)
{
    dt_assert (self->unchecked == 0);
    const bool is_past = self->list.list.moment.bytes > 0; // It was checked for the first page.
    self->has_conflict &= !is_past;
    for (size_t at = 0; at + 1 < self->count && !self->has_conflict && !is_past; at++) {
        const s_directory_t *directory = s_directory (self, at);
        const bool is_held = directory->held_in == directory->group;
        self->unchecked++;
        s_send (self, directory->group,
                (dtkv_cross_step_t){.kind = DTKV_CROSS_CHECK,
                                    .ticket = is_held ? directory->ticket : 0,
                                    .operation = PROTOCOL_LIST,
                                    .body = dtkv_slice_of (&directory->body),
                                    .seen = dtkv_slice_of (&directory->seen)});
    }
    if (self->unchecked == 0) {
        s_conclude (self);
    }
}

// A mounted directory may have moved on before its mount point says so.
static void s_on_redirected (s_listing_t *self, s_directory_t *directory, msgpack_slice_t mounts)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (mounts.data, mounts.bytes);
    (void) msgpack_cursor_bytes (&cursor);
    directory->group = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
    if (self->count == 1 || directory->group == 0 || ++self->hops == HOPS_MAX) {
        s_end_unsteady (self);
    } else {
        s_read (self, directory);
    }
}

static void s_on_read (s_listing_t *self, const cross_heard_t *heard)
{
    const dtkv_verdict_t *verdict = heard->verdict;
    s_directory_t *directory = s_directory (self, self->count - 1);
    if (self->count == 1) {
        self->answer = (net_answer_t){.index = verdict->index};
    }
    if (verdict->kind == DTKV_VERDICT_REDIRECTED) {
        s_on_redirected (self, directory, verdict->list);
        return;
    }
    if (verdict->kind == DTKV_VERDICT_EXCEEDS ||
        (!self->is_long && cross_page_bytes (self->page) > DTKV_CROSS_SHORT_BYTES)) {
        s_postpone (self);
        return;
    }
    dtkv_buffer_set (&directory->seen, verdict->seen.data, verdict->seen.bytes);
    self->has_conflict |= verdict->kind != DTKV_VERDICT_VOTED;
    self->answer.code = cross_page_take (self->page, verdict);
    if (self->answer.code == DT_ERR_AGAIN) {
        s_read_next (self);
        return;
    }
    const msgpack_slice_t text = heard->reply->message;
    if (self->answer.code != 0 && text.bytes > 0) {
        snprintf (self->text, sizeof self->text, "%.*s", (int) text.bytes, text.data);
        self->answer.text = self->text;
        self->answer.reason = heard->reply->reason;
    }
    s_check (self);
}

// --- holding ---------------------------------------------------------------------------------------

// A list of children claims the whole directory, and reaches no other group.
static void s_hold (s_listing_t *self, uint32_t group)
{
    dt_buffer_t body = {0}, lists = {0};
    uint32_t count = 0;
    for (size_t at = 0; at < self->count; at++) {
        const s_directory_t *directory = s_directory (self, at);
        if (directory->group == group) {
            msgpack_write_array (&lists, 2);
            msgpack_write_uint (&lists, PROTOCOL_LIST);
            msgpack_write_array (&lists, 2);
            msgpack_write_bin (&lists, directory->path.data, (uint32_t) directory->path.bytes);
            msgpack_write_uint (&lists, self->list.flags & ~(uint32_t) PROTOCOL_FLAG_RECURSIVE);
            count++;
        }
    }
    msgpack_write_array (&body, 2);
    msgpack_write_array (&body, 0);
    msgpack_write_array (&body, count);
    dt_buffer_append (&body, lists.data, lists.bytes);
    self->is_queued = self->is_nudged = false;
    s_send (self, group,
            (dtkv_cross_step_t){.kind = DTKV_CROSS_PREPARE,
                                .flags = DTKV_CROSS_WAITS | DTKV_CROSS_ONLY_HOLDS,
                                .round = ++self->round,
                                .operation = PROTOCOL_TRANSACTION,
                                .body = dtkv_slice_of (&body)});
    dt_buffer_deinit (&body);
    dt_buffer_deinit (&lists);
}

static void s_hold_after (s_listing_t *self, uint32_t previous)
{
    uint64_t next = UINT64_MAX;
    for (size_t at = 0; at < self->count; at++) {
        const uint32_t group = s_directory (self, at)->group;
        next = group > previous ? dtkv_least (next, group) : next;
    }
    if (next == UINT64_MAX) {
        s_begin_reading (self);
    } else {
        msgpack_write_uint (&self->held, next);
        s_hold (self, (uint32_t) next);
    }
}

static void s_on_held (s_listing_t *self, const cross_heard_t *heard)
{
    const dtkv_verdict_t verdict = heard->verdict ? *heard->verdict : (dtkv_verdict_t){0};
    if (verdict.kind == DTKV_VERDICT_QUEUED) {
        self->is_queued = true;
        if (self->is_nudged) {
            s_hold (self, heard->group);
        }
        return;
    }
    msgpack_cursor_t cursor = dtkv_cursor_of (verdict.vote.data, verdict.vote.bytes);
    dtkv_vote_t vote;
    const bool is_granted = dtkv_vote_read (&vote, &cursor);
    for (size_t at = 0; is_granted && at < self->count; at++) {
        s_directory_t *directory = s_directory (self, at);
        if (directory->group == heard->group) {
            directory->held_in = heard->group;
            directory->ticket = vote.ticket;
        }
    }
    s_hold_after (self, heard->group);
}

// --- the whole -------------------------------------------------------------------------------------

static void s_on_heard (void *argument, const cross_heard_t *heard)
{
    const cross_listings_t *all = argument;
    const cross_port_t *port = all->port;
    s_listing_t *self = dt_by_id_find (&all->items, heard->id);
    if (!self) {
        if (heard->kind == DTKV_CROSS_PREPARE) { // The release may have overtaken it.
            s_tell (port, heard->group, DTKV_CROSS_RELEASE, heard->id);
        }
        return;
    }
    self->has_heard = true;
    if (heard->kind == DTKV_CROSS_PREPARE) {
        s_on_held (self, heard);
    } else if (cross_heard_is_unsupported (heard) ||
               (!heard->verdict && port->is_abandoned (port->argument, heard->group))) {
        s_end (self, (net_answer_t){.code = DTKV_MOUNT_POINT});
    } else if (!heard->verdict || heard->verdict->kind == DTKV_VERDICT_ENDED) {
        s_end (self, cross_explain (heard->group, heard->reply, self->text));
    } else if (heard->kind == DTKV_CROSS_READ) {
        s_on_read (self, heard);
    } else {
        self->has_conflict |= heard->verdict->kind != DTKV_VERDICT_VOTED;
        if (--self->unchecked == 0) {
            s_conclude (self);
        }
    }
}

static void s_begin (s_listing_t *self)
{
    self->id = (*self->all->next_id)++;
    self->has_conflict = false;
    dt_by_id_add (&self->all->items, self->id, self);
    if (self->conflicts < CROSS_CONFLICTS_MAX) {
        s_begin_reading (self);
    } else {
        s_hold_after (self, 0);
    }
}

void cross_listings_add (cross_listings_t *self, net_requests_t *request, bool is_long)
{
    dtkv_limits_t limits = DTKV_LIMITS_WIDEST;
    limits.list_items_max = DTKV_LIMITS_DEFAULT.list_items_max;
    limits.list_bytes_max = DTKV_LIMITS_DEFAULT.list_bytes_max;
    s_listing_t *listing = dt_malloc (sizeof *listing);
    *listing = (s_listing_t){.all = self, .request = request, .is_long = is_long};
    const int code = dtkv_request_decode (&listing->list, PROTOCOL_LIST, request->items->body,
                                          request->items->body_bytes, &limits);
    dt_assert (code == 0);
    s_begin (listing);
}

void cross_listings_nudge (cross_listings_t *self, uint64_t id)
{
    s_listing_t *listing = dt_by_id_find (&self->items, id);
    if (listing && listing->is_queued) {
        s_hold (listing, listing->group);
    } else if (listing) {
        listing->is_nudged = true;
    }
}

bool cross_listings_is_running (const cross_listings_t *self, uint64_t id)
{
    const s_listing_t *listing = dt_by_id_find (&self->items, id);
    return listing && !self->port->is_silent (self->port->argument, listing->group);
}

// While a group is silent, the holds are not touched, so the other groups soon release them.
void cross_listings_tick (cross_listings_t *self, int64_t now_ns)
{
    for (size_t at = self->items.count; at-- > 0;) {
        s_listing_t *listing = dt_by_id_at (&self->items, at);
        if (now_ns >= listing->request->deadline_ns) {
            s_end (listing,
                   cross_explain_timeout (listing->group, listing->is_queued, listing->text));
        } else if (++listing->ticks % CROSS_TOUCH_TICKS == 0 && listing->has_heard) {
            listing->has_heard = false;
            s_tell_holds (listing, DTKV_CROSS_TOUCH);
            cross_listings_nudge (self, listing->id); // A nudge can be lost.
        }
    }
}

void cross_listings_stop (cross_listings_t *self)
{
    while (self->items.count > 0) {
        s_end (dt_by_id_at (&self->items, 0),
               (net_answer_t){.code = DT_ERR_STOPPING, .text = "this node is stopping"});
    }
}

void cross_listings_deinit (cross_listings_t *self)
{
    dt_by_id_deinit (&self->items, s_free);
}
