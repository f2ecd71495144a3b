// A record is: u8 DTKV_RECORD_TEAMS, u8 kind, 2 bytes 0, u32 size, and so many bytes of msgpack values.
//
//   SETBACK  first, last, from_ms, to_ms       dtkv_setbacks.h
//   SWITCH   the fields of dtkv_switch_t
//   SKIP     last, next
//   TEAM     path, ended_ms, index, wall_ms    The teams are in the order of their paths. The rest is its start.
//   EVENT    index, path, before, after, tie, from, to, wall_ms, writer, name, message
//                                              `from` and `to` are empty unless a rename begins here. The last
//                                              four are only in the first event of an entry.
//   START    index, wall_ms                    The team has dropped its events up to this index meanwhile.

#include "dtkv/core/dtkv_teams_stream.h"

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "raft/session/dtkv_helpers.h"
#include "storage/storage_bytes.h"

typedef enum { SETBACK = 1, SWITCH, SKIP, TEAM, EVENT, START } s_kind_t;

enum { HEAD_BYTES = 8 };

// --- writing -------------------------------------------------------------------------------------

// Returns where the record begins.
static size_t s_open (dt_buffer_t *out, s_kind_t kind)
{
    const uint8_t head[HEAD_BYTES] = {DTKV_RECORD_TEAMS, kind};
    dt_buffer_append (out, head, sizeof head);
    return out->bytes - sizeof head;
}

static void s_close (dt_buffer_t *out, size_t start)
{
    dt_assert (start + HEAD_BYTES <= out->bytes && out->data[start] == DTKV_RECORD_TEAMS);
    bytes_put_u32 (out->data + start + 4, (uint32_t) (out->bytes - start - HEAD_BYTES));
}

static void s_write_bin (dt_buffer_t *out, msgpack_slice_t bytes)
{
    msgpack_write_bin (out, bytes.bytes ? bytes.data : (const uint8_t *) "",
                       (uint32_t) bytes.bytes);
}

static void s_write_numbers (dt_buffer_t *out, const uint64_t *numbers, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        msgpack_write_uint (out, numbers[i]);
    }
}

static void s_write_plain (dt_buffer_t *out, s_kind_t kind, const uint64_t *numbers, size_t count)
{
    const size_t start = s_open (out, kind);
    s_write_numbers (out, numbers, count);
    s_close (out, start);
}

static void s_write_switch (dt_buffer_t *out, const dtkv_switch_t *moved)
{
    const size_t start = s_open (out, SWITCH);
    const uint64_t numbers[] = {moved->index,     moved->frozen_index, moved->source_index,
                                moved->wall_ms,   moved->group,        moved->peer,
                                moved->is_arrival};
    s_write_numbers (out, numbers, sizeof numbers / sizeof *numbers);
    s_write_bin (out, (msgpack_slice_t){moved->path, moved->path_bytes});
    s_write_bin (out, moved->enclaves);
    s_write_bin (out, moved->mounts);
    s_close (out, start);
}

void dtkv_teams_writer_init (dtkv_teams_writer_t *self, const dtkv_teams_t *teams,
                             dtkv_dated_t last)
{
    *self = (dtkv_teams_writer_t){teams, last, .index = 0};
    for (uint32_t i = 0; i < teams->setbacks.count; i++) {
        const dtkv_setback_t *step = &teams->setbacks.items[i];
        s_write_plain (&self->turns, SETBACK,
                       (uint64_t[]){step->first, step->last, step->from_ms, step->to_ms}, 4);
    }
    for (uint32_t i = 0; i < teams->switches.count; i++) {
        s_write_switch (&self->turns, &teams->switches.items[i]);
    }
    const dtkv_skip_t *skips = (const dtkv_skip_t *) (const void *) teams->switches.skips.data;
    for (size_t i = 0; i < teams->switches.skips.bytes / sizeof *skips; i++) {
        s_write_plain (&self->turns, SKIP, (uint64_t[]){skips[i].last, skips[i].next}, 2);
    }
}

void dtkv_teams_writer_deinit (dtkv_teams_writer_t *self)
{
    dt_buffer_deinit (&self->turns);
    dt_buffer_deinit (&self->path);
}

// Where a team's history begins in the snapshot. The team is NULL if it has gone.
static dtkv_dated_t s_start (const dtkv_teams_writer_t *self, const dtkv_team_t *team)
{
    return team && team->start.index <= self->last.index ? team->start : self->last;
}

static void s_begin_team (dtkv_teams_writer_t *self, const dtkv_team_t *team, dt_buffer_t *out)
{
    const dtkv_dated_t first = s_start (self, team);
    const uint64_t ended_ms = team->principals > 0 ? self->last.wall_ms : team->ended_ms;
    const size_t start = s_open (out, TEAM);
    dtkv_buffer_set (&self->path, team->path, team->path_bytes);
    s_write_bin (out, dtkv_slice_of (&self->path));
    s_write_numbers (out, (uint64_t[]){ended_ms, first.index, first.wall_ms}, 3);
    s_close (out, start);
    self->index = first.index + 1;
    self->passed = 0;
}

static void s_write_event (const dtkv_team_history_t *history, const dtkv_event_t *event,
                           bool is_first, dt_buffer_t *out)
{
    msgpack_slice_t rename[2] = {};
    dtkv_renames_at (&history->events.renames,
                     (dtkv_renames_event_t){event->index, event->position, {}}, rename);
    const size_t start = s_open (out, EVENT);
    msgpack_write_uint (out, event->index);
    s_write_bin (out, dtkv_event_path (event));
    s_write_bin (out, (msgpack_slice_t){dtkv_event_before (event), event->before_bytes});
    s_write_bin (out, (msgpack_slice_t){dtkv_event_after (event), event->after_bytes});
    s_write_bin (out, dtkv_event_tie (event));
    s_write_bin (out, rename[0]);
    s_write_bin (out, rename[1]);
    if (is_first) {
        const dtkv_focus_write_t write = dtkv_focus_find (&history->writes, event->index);
        s_write_numbers (out, (uint64_t[]){write.wall_ms, write.writer}, 2);
        s_write_bin (out, write.name);
        s_write_bin (out, write.message);
    }
    s_close (out, start);
}

// Positions do not last, because a history that has become empty is made again.
static void s_continue_team (dtkv_teams_writer_t *self, const dtkv_team_t *team, size_t end,
                             dt_buffer_t *out)
{
    const dtkv_dated_t first = s_start (self, team);
    if (first.index >= self->index) {
        s_write_plain (out, START, (uint64_t[]){first.index, first.wall_ms}, 2);
        self->index = first.index + 1;
        self->passed = 0;
    }
    const dtkv_history_t *events = team && team->history ? &team->history->events : nullptr;
    uint64_t at = events ? dtkv_history_find (events, self->index - 1) + self->passed : 0;
    const uint64_t until = events ? dtkv_history_find (events, self->last.index) : 0;
    for (; at < until && out->bytes < end; at++) {
        const dtkv_event_t *event = dtkv_history_at (events, at);
        self->passed = event->index == self->index ? self->passed + 1 : 1;
        self->index = event->index;
        s_write_event (team->history, event, self->passed == 1, out);
    }
    self->index = at < until ? self->index : 0;
}

bool dtkv_teams_writer_next (dtkv_teams_writer_t *self, size_t end, dt_buffer_t *out)
{
    dt_buffer_append (out, self->turns.data, self->turns.bytes);
    dt_buffer_deinit (&self->turns);
    while (self->teams && out->bytes < end) {
        const dt_ranked_t *items = &self->teams->items;
        void *last;
        const size_t at = dtkv_by_path_through (items, self->path.data, self->path.bytes, &last);
        const dtkv_team_t *team = self->index > 0 ? last : dt_ranked_at (items, at);
        if (self->index > 0) {
            const bool is_there =
                team && dtkv_bytes_compare (team->path, team->path_bytes, self->path.data,
                                            self->path.bytes) == 0;
            s_continue_team (self, is_there ? team : nullptr, end, out);
        } else if (team) {
            s_begin_team (self, team, out);
        } else {
            self->teams = nullptr;
        }
    }
    return !self->teams;
}

// --- loading -------------------------------------------------------------------------------------

static msgpack_slice_t s_read_path (msgpack_cursor_t *cursor, bool may_be_empty)
{
    const msgpack_slice_t bytes = msgpack_cursor_bytes (cursor);
    dtkv_path_t path;
    dtkv_require (cursor, bytes.bytes == 0 ? may_be_empty
                                           : dtkv_path_parse (&path, bytes.data, bytes.bytes,
                                                              &DTKV_LIMITS_WIDEST) == 0);
    return bytes;
}

// A run in which each path is followed by so many numbers.
static msgpack_slice_t s_read_run (msgpack_cursor_t *cursor, int numbers)
{
    const msgpack_slice_t bytes = msgpack_cursor_bytes (cursor);
    msgpack_cursor_t run = dtkv_cursor_of (bytes.data, bytes.bytes);
    while (run.rc == 0 && msgpack_cursor_left (&run) > 0) {
        (void) msgpack_cursor_bytes (&run);
        for (int i = 0; i < numbers; i++) {
            (void) msgpack_cursor_uint (&run);
        }
    }
    dtkv_require (cursor, run.rc == 0);
    return bytes;
}

// Each of the next functions stores its record only if this is true of it.
static bool s_keeps (const dtkv_teams_loader_t *self, msgpack_cursor_t *cursor)
{
    return msgpack_cursor_finished (cursor) && self->teams;
}

static void s_take_setback (dtkv_teams_loader_t *self, msgpack_cursor_t *cursor)
{
    dtkv_setback_t step;
    step.first = msgpack_cursor_uint_max (cursor, self->index_max);
    step.last = msgpack_cursor_uint_max (cursor, self->index_max);
    step.from_ms = msgpack_cursor_uint (cursor);
    step.to_ms = msgpack_cursor_uint (cursor);
    dtkv_require (cursor, self->setbacks++ < DTKV_SETBACKS_MAX);
    if (s_keeps (self, cursor)) {
        self->teams->setbacks.items[self->teams->setbacks.count++] = step;
    }
}

static void s_take_switch (dtkv_teams_loader_t *self, msgpack_cursor_t *cursor)
{
    dtkv_switch_t moved = {.index = msgpack_cursor_uint_max (cursor, self->index_max)};
    moved.frozen_index = msgpack_cursor_uint (cursor);
    moved.source_index = msgpack_cursor_uint (cursor);
    moved.wall_ms = msgpack_cursor_uint (cursor);
    moved.group = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    moved.peer = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    moved.is_arrival = msgpack_cursor_uint_max (cursor, 1);
    const msgpack_slice_t path = s_read_path (cursor, false);
    moved.path = (uint8_t *) path.data;
    moved.path_bytes = (uint32_t) path.bytes;
    moved.enclaves = s_read_run (cursor, 0);
    moved.mounts = s_read_run (cursor, 2);
    dtkv_require (cursor, moved.index > self->switch_index);
    self->switch_index = moved.index;
    if (s_keeps (self, cursor)) {
        dtkv_switches_add (&self->teams->switches, &moved, 0);
    }
}

static void s_take_skip (dtkv_teams_loader_t *self, msgpack_cursor_t *cursor)
{
    dtkv_skip_t skip = {.last = msgpack_cursor_uint (cursor)};
    skip.next = msgpack_cursor_uint (cursor);
    dtkv_require (cursor, skip.last < skip.next);
    if (s_keeps (self, cursor)) {
        dtkv_switches_skip (&self->teams->switches, skip);
    }
}

static dtkv_dated_t s_read_start (dtkv_teams_loader_t *self, msgpack_cursor_t *cursor)
{
    dtkv_dated_t start = {.index = msgpack_cursor_uint_max (cursor, self->index_max)};
    start.wall_ms = msgpack_cursor_uint (cursor);
    dtkv_require (cursor, start.index >= self->index && self->path.bytes > 0);
    self->index = start.index;
    self->is_in_write = false;
    return start;
}

static void s_take_team (dtkv_teams_loader_t *self, msgpack_cursor_t *cursor)
{
    const msgpack_slice_t path = s_read_path (cursor, false);
    dtkv_require (cursor,
                  dtkv_path_compare (path.data, path.bytes, self->path.data, self->path.bytes) > 0);
    dtkv_buffer_set (&self->path, path.data, path.bytes);
    self->index = 0;
    const uint64_t ended_ms = msgpack_cursor_uint (cursor);
    const dtkv_dated_t start = s_read_start (self, cursor);
    if (s_keeps (self, cursor)) {
        self->team = dtkv_teams_add (self->teams, path, start);
        self->team->ended_ms = ended_ms;
    }
}

static void s_take_start (dtkv_teams_loader_t *self, msgpack_cursor_t *cursor)
{
    const dtkv_dated_t start = s_read_start (self, cursor);
    if (s_keeps (self, cursor)) {
        dtkv_team_start_at (self->team, start);
    }
}

static void s_take_event (dtkv_teams_loader_t *self, msgpack_cursor_t *cursor)
{
    dtkv_focus_write_t write = {.index = msgpack_cursor_uint_max (cursor, self->index_max)};
    const msgpack_slice_t path = s_read_path (cursor, false);
    const msgpack_slice_t before = msgpack_cursor_bytes (cursor);
    const msgpack_slice_t after = msgpack_cursor_bytes (cursor);
    const msgpack_slice_t tie = msgpack_cursor_bytes (cursor);
    const msgpack_slice_t from = s_read_path (cursor, true);
    const msgpack_slice_t to = s_read_path (cursor, from.bytes == 0);
    const bool is_first = write.index > self->index;
    if (is_first) {
        write.wall_ms = msgpack_cursor_uint (cursor);
        write.writer = msgpack_cursor_uint (cursor);
        write.name = msgpack_cursor_bytes (cursor);
        write.message = msgpack_cursor_bytes (cursor);
    }
    dtkv_require (cursor, is_first || (write.index == self->index && self->is_in_write));
    dtkv_require (cursor, self->path.bytes > 0 && before.bytes + after.bytes > 0 &&
                              dtkv_image_is_sound (before) && dtkv_image_is_sound (after));
    self->index = write.index;
    self->is_in_write = true;
    if (!s_keeps (self, cursor)) {
        return;
    }
    dtkv_history_t *events = &dtkv_team_history (self->team, &self->teams->space)->events;
    if (is_first) { // This node may have less memory than the one that took the snapshot.
        dtkv_team_fit (self->team, &self->teams->space,
                       (dtkv_team_clock_t){&self->teams->setbacks, write.wall_ms});
    }
    if (from.bytes > 0) {
        dtkv_renames_add (&events->renames, (dtkv_renames_event_t){write.index, events->next, from},
                          to, events->first);
    }
    dtkv_history_add (events, write.index, path, before, after);
    events->renames.unknown_index = 0;
    dtkv_history_tie (events, write.index, tie);
    dtkv_team_note_write (self->team, write);
}

int64_t dtkv_teams_loader_take (dtkv_teams_loader_t *self, const uint8_t *data, size_t bytes)
{
    static void (*const takers[]) (dtkv_teams_loader_t *, msgpack_cursor_t *) = {
        [SETBACK] = s_take_setback, [SWITCH] = s_take_switch, [SKIP] = s_take_skip,
        [TEAM] = s_take_team,       [EVENT] = s_take_event,   [START] = s_take_start};
    if (bytes < HEAD_BYTES) {
        return 0;
    }
    const uint32_t kind = bytes_get_u32 (data) >> 8;
    const size_t size = bytes_get_u32 (data + 4);
    if (kind < SETBACK || kind > START) {
        return DT_ERR_CORRUPT;
    }
    if (bytes - HEAD_BYTES < size) {
        return 0;
    }
    msgpack_cursor_t cursor = dtkv_cursor_of (data + HEAD_BYTES, size);
    takers[kind](self, &cursor);
    return msgpack_cursor_finished (&cursor) ? (int64_t) (HEAD_BYTES + size) : DT_ERR_CORRUPT;
}

void dtkv_teams_loader_deinit (dtkv_teams_loader_t *self)
{
    dt_buffer_deinit (&self->path);
}
