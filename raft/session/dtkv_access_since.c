#include "raft/session/dtkv_access_since.h"

#include "base/dt_assert.h"
#include "base/dt_calendar.h"
#include "base/dt_planted.h"
#include "raft/session/dtkv_access_text.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/protocol_operation.h"

// Whether a grant has shown the whole past, and a later rule lacks one of the lines that made it.
static bool s_is_taken_back (const dtkv_grant_t *grant, const dtkv_principal_t *later)
{
    const dtkv_grant_t *left = dtkv_access_rule_grant (later, grant->path, grant->path_bytes);
    return grant->since_ms == 0 && (!left || left->readers < grant->readers);
}

// By the own grants of a principal or a role, as far as they pass their times on to a later rule, or to NULL.
static uint64_t s_own_since (const dtkv_principal_t *who, uint32_t right, msgpack_slice_t path,
                             const dtkv_principal_t *later)
{
    uint64_t since_ms = UINT64_MAX;
    for (size_t top = 0; top <= path.bytes; top++) {
        const dtkv_grant_t *grant = top == 0 || top == path.bytes || path.data[top] == '.'
                                        ? dtkv_access_rule_grant (who, path.data, top)
                                        : nullptr;
        if (grant && (grant->rights & right) && !(later && s_is_taken_back (grant, later))) {
            since_ms = dtkv_least (since_ms, grant->since_ms);
        }
    }
    return since_ms;
}

static const dtkv_access_rule_t *s_role (const dtkv_access_t *self, msgpack_slice_t name)
{
    return dtkv_access_find (self, &(dtkv_rule_t){.kind = DTKV_RULE_ROLE, .name = name});
}

uint64_t dtkv_access_since (const dtkv_access_t *self, const dtkv_principal_t *who,
                            msgpack_slice_t path)
{
    if (!self->in_force || dt_planted (DT_PLANTED_GRANT_REACHES_BACK) ||
        dtkv_access_may (self, who, PROTOCOL_RIGHT_ADMIN, path.data, path.bytes)) {
        return 0;
    }
    const uint32_t right = dtkv_access_may (self, who, PROTOCOL_RIGHT_READ, path.data, path.bytes)
                               ? PROTOCOL_RIGHT_READ
                               : PROTOCOL_RIGHT_LIST;
    uint64_t since_ms = s_own_since (who, right, path, nullptr);
    for (uint32_t i = 0; i < who->roles_count; i++) {
        const uint64_t role_ms =
            s_own_since (&s_role (self, who->roles[i].name)->who, right, path, nullptr);
        since_ms = dtkv_least (since_ms, dtkv_most (role_ms, who->roles[i].since_ms));
    }
    return since_ms;
}

// --- stamping ------------------------------------------------------------------------------------

// A line that needs a time.
typedef struct {
    const char *verb;
    msgpack_slice_t subject;
    uint64_t since_ms;
    uint64_t former_ms; // What the rule has said so far; UINT64_MAX if the permission is new.
} s_timed_t;

static void s_write_line (dt_buffer_t *out, const char *lead, s_timed_t line)
{
    dt_buffer_printf (out, "%s%s %s", lead, line.verb, line.subject.bytes > 0 ? "" : ".");
    dt_buffer_append (out, line.subject.data, line.subject.bytes);
}

static void s_write_since (dt_buffer_t *out, s_timed_t line)
{
    char time[DT_CALENDAR_BYTES + 1] = "0";
    if (line.since_ms > 0) {
        dt_calendar_write (line.since_ms, time);
    }
    dt_buffer_append (out, "\n", out->bytes > 0 && out->data[out->bytes - 1] != '\n');
    dt_buffer_printf (out, "since %s", time);
    if (line.verb) {
        s_write_line (out, " ", line);
    }
}

// Append the lines that are not times to `others`, and those with the time 0 to `unlimited`.
static void s_sort_lines (msgpack_slice_t text, dt_buffer_t *others, dt_buffer_t *unlimited)
{
    while (text.bytes > 0) {
        const msgpack_slice_t head = dtkv_access_text_head (text);
        const uint8_t *line = text.data + head.bytes, *end = text.data + text.bytes;
        const uint8_t *feed = memchr (line, '\n', (size_t) (end - line));
        const size_t bytes = (size_t) ((feed ? feed : end) - line);
        dt_buffer_append (others, head.data, head.bytes);
        if (bytes > strlen ("since ") && line[strlen ("since ")] == '0') {
            dt_buffer_append (unlimited, "\n", 1);
            dt_buffer_append (unlimited, line, bytes);
        }
        text = feed ? (msgpack_slice_t){feed + 1, (size_t) (end - feed - 1)} : (msgpack_slice_t){};
    }
}

static uint64_t s_role_since (const dtkv_access_rule_t *rule, const dtkv_role_name_t *role)
{
    const dtkv_role_name_t *named = rule ? dtkv_access_rule_role (rule, role->name) : nullptr;
    return named ? named->since_ms : UINT64_MAX;
}

// A role that does not exist needs no time, because its own grants will get one. Tokens are such roles.
static void s_collect (const dtkv_access_t *self, const dtkv_access_rule_t *after,
                       dt_buffer_t *lines)
{
    const dtkv_access_rule_t *before = dtkv_access_find (self, &after->written);
    for (uint32_t i = 0; i < after->who.grants_count; i++) {
        const dtkv_grant_t *grant = &after->who.grants[i];
        if (grant->rights & PROTOCOL_RIGHT_LIST) {
            const uint32_t right =
                grant->rights & PROTOCOL_RIGHT_READ ? PROTOCOL_RIGHT_READ : PROTOCOL_RIGHT_LIST;
            const msgpack_slice_t path = {grant->path, grant->path_bytes};
            const uint64_t former_ms =
                before ? s_own_since (&before->who, right, path, &after->who) : UINT64_MAX;
            const s_timed_t line = {dtkv_access_verb (right), path,
                                    dtkv_least (grant->since_ms, former_ms), former_ms};
            dt_buffer_append (lines, &line, sizeof line);
        }
    }
    for (uint32_t i = 0; i < after->named_count; i++) {
        const dtkv_role_name_t *role = &after->who.roles[i];
        if (s_role (self, role->name)) {
            const uint64_t former_ms = s_role_since (before, role);
            const s_timed_t line = {"role", role->name, dtkv_least (role->since_ms, former_ms),
                                    former_ms};
            dt_buffer_append (lines, &line, sizeof line);
        }
    }
}

// The time that most lines have, if there is one [Boyer and Moore 1991].
static uint64_t s_usual_ms (const s_timed_t *lines, size_t count)
{
    uint64_t usual_ms = 0;
    for (size_t i = 0, lead = 0; i < count; i++) {
        usual_ms = lead == 0 ? lines[i].since_ms : usual_ms;
        lead = usual_ms == lines[i].since_ms ? lead + 1 : lead - 1;
    }
    return usual_ms;
}

void dtkv_access_stamp (const dtkv_access_t *self, const dtkv_rule_t *written,
                        const dtkv_rule_reading_t *reading, uint64_t now_ms, dt_buffer_t *out)
{
    dt_assert (out->bytes == 0);
    // First read the rule as if all of it were new.
    dt_buffer_t unlimited = {}, text = {}, collected = {};
    s_sort_lines (written->text, out, &unlimited);
    dt_buffer_append (&text, out->data, out->bytes);
    s_write_since (&text, (s_timed_t){.since_ms = now_ms});
    dt_buffer_append (&text, unlimited.data, unlimited.bytes);
    dtkv_access_rule_t *after = dtkv_access_rule_new (
        &(dtkv_rule_t){written->kind, written->name, dtkv_slice_of (&text), 0}, reading);
    s_collect (self, after, &collected);

    const s_timed_t *lines = (const s_timed_t *) (const void *) collected.data;
    const size_t count = collected.bytes / sizeof *lines;
    const uint64_t usual_ms = s_usual_ms (lines, count);
    if (usual_ms > 0) {
        s_write_since (out, (s_timed_t){.since_ms = usual_ms});
    }
    for (size_t i = 0; i < count; i++) {
        if (lines[i].since_ms != usual_ms) {
            s_write_since (out, lines[i]);
        }
    }
    dtkv_access_rule_release (&after);
    dt_buffer_deinit (&unlimited);
    dt_buffer_deinit (&text);
    dt_buffer_deinit (&collected);
}

void dtkv_access_list_unlimited (const dtkv_access_t *self, const dtkv_access_rule_t *rule,
                                 dt_buffer_t *out)
{
    dt_buffer_t collected = {};
    s_collect (self, rule, &collected);
    const s_timed_t *lines = (const s_timed_t *) (const void *) collected.data;
    for (size_t i = 0; i < collected.bytes / sizeof *lines; i++) {
        if (lines[i].since_ms == 0 && lines[i].former_ms > 0) {
            s_write_line (out, out->bytes > 0 ? "\n" : "", lines[i]);
        }
    }
    dt_buffer_deinit (&collected);
}
