#include "dtkv/core/ops/dtkv_access_changes.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "raft/session/dtkv_access_since.h"
#include "raft/session/dtkv_access_text.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_path.h"

// The lines of a rule that are not empty, sorted.
typedef struct {
    msgpack_slice_t *items; // owned
    size_t count;
} s_lines_t;

static int s_compare_texts (const void *one, const void *other)
{
    const msgpack_slice_t *a = one;
    const msgpack_slice_t *b = other;
    return dtkv_bytes_compare (a->data, a->bytes, b->data, b->bytes);
}

static s_lines_t s_lines_of (msgpack_slice_t text)
{
    s_lines_t lines = {dt_zalloc (text.bytes / 2 + 1, sizeof *lines.items), 0};
    for (size_t at = 0; at < text.bytes;) {
        const uint8_t *end = memchr (text.data + at, '\n', text.bytes - at);
        size_t bytes = end ? (size_t) (end - text.data) - at : text.bytes - at;
        if (bytes > 0) {
            lines.items[lines.count++] = (msgpack_slice_t){text.data + at, bytes};
        }
        at += bytes + 1;
    }
    qsort (lines.items, lines.count, sizeof *lines.items, s_compare_texts);
    return lines;
}

static void s_begin (dt_buffer_t *out, const char *words)
{
    dt_buffer_printf (out, "%s%s", out->bytes > 0 ? "; " : "", words);
}

// Name the lines that `others` lacks.
static void s_describe_lines (dt_buffer_t *out, const char *verb, const dtkv_rule_t *rule,
                              const s_lines_t *lines, const s_lines_t *others)
{
    bool first = true;
    for (size_t i = 0; i < lines->count; i++) {
        const msgpack_slice_t *line = &lines->items[i];
        if (bsearch (line, others->items, others->count, sizeof *line, s_compare_texts)) {
            continue;
        }
        if (first) {
            s_begin (out, verb);
            dt_buffer_printf (out, "%s", rule->kind == DTKV_RULE_ROLE ? "role " : "");
            dt_buffer_append (out, rule->name.data, rule->name.bytes);
        }
        dt_buffer_printf (out, "%s", first ? ": " : ", ");
        dt_buffer_append (out, line->data, line->bytes);
        first = false;
    }
}

static void s_describe_presence (dt_buffer_t *out, const char *verb, const dtkv_rule_t *rule)
{
    s_begin (out, verb);
    dt_buffer_printf (out, "%s", rule->kind == DTKV_RULE_ROLE ? "role " : "principal ");
    dt_buffer_append (out, rule->name.data, rule->name.bytes);
}

static void s_describe_texts (dt_buffer_t *out, const dtkv_rule_t *rule, msgpack_slice_t before,
                              msgpack_slice_t after)
{
    if (s_compare_texts (&before, &after) == 0) {
        return;
    }
    const bool is_limits = rule->kind == DTKV_RULE_LIMITS;
    s_lines_t old_lines = s_lines_of (dtkv_access_text_head (before));
    s_lines_t new_lines = s_lines_of (dtkv_access_text_head (after));
    s_describe_lines (out, is_limits ? "set limits of " : "granted ", rule, &new_lines, &old_lines);
    s_describe_lines (out, is_limits ? "lifted limits of " : "revoked from ", rule, &old_lines,
                      &new_lines);
    free (old_lines.items);
    free (new_lines.items);
}

static void s_describe_past (dt_buffer_t *out, const dtkv_access_t *before,
                             const dtkv_access_rule_t *rule)
{
    dt_buffer_t text = {0};
    dtkv_access_list_unlimited (before, rule, &text);
    s_lines_t lines = s_lines_of ((msgpack_slice_t){text.data, text.bytes});
    s_describe_lines (out, "opened the past to ", &rule->written, &lines,
                      &(s_lines_t){lines.items, 0});
    free (lines.items);
    dt_buffer_deinit (&text);
}

// One of the two may be NULL.
typedef struct {
    const dtkv_access_rule_t *before, *after;
} s_change_t;

static bool s_collect (void *changes, dtkv_access_rule_t *before, dtkv_access_rule_t *after)
{
    const s_change_t change = {before, after};
    dt_buffer_append (changes, &change, sizeof change);
    return true;
}

static const dtkv_rule_t *s_rule (const s_change_t *change)
{
    dt_assert (change->after || change->before);
    return &(change->after ? change->after : change->before)->written;
}

// Roles, principals and limits, each in the order of names.
static int s_compare_changes (const void *one, const void *other)
{
    const dtkv_rule_t *a = s_rule (one);
    const dtkv_rule_t *b = s_rule (other);
    const int order = (a->kind == DTKV_RULE_LIMITS) - (b->kind == DTKV_RULE_LIMITS);
    return order ? order : dtkv_rule_compare (a, b);
}

void dtkv_access_describe_changes (dt_buffer_t *out, const dtkv_access_t *before,
                                   const dtkv_access_t *after, bool has_times, raft_pacer_t *pacer)
{
    if (before->in_force != after->in_force) {
        s_begin (out, after->in_force ? "turned access rules on" : "turned access rules off");
    }
    dt_buffer_t buffer = {0};
    (void) dt_buffer_reserve (&buffer, 0);
    dtkv_access_map_compare (before->rules, after->rules, DTKV_NUMBERS_ALL, s_collect, &buffer);
    s_change_t *changes = (void *) buffer.data;
    const size_t count = buffer.bytes / sizeof *changes;
    qsort (changes, count, sizeof *changes, s_compare_changes);
    for (const s_change_t *change = changes; change < changes + count; change++) {
        const dtkv_rule_t *rule = s_rule (change);
        if ((!change->before || !change->after) && rule->kind != DTKV_RULE_LIMITS) {
            s_describe_presence (out, change->before ? "removed " : "added ", rule);
        }
        const msgpack_slice_t none = {(const uint8_t *) "", 0};
        const msgpack_slice_t old_text = change->before ? change->before->written.text : none;
        const msgpack_slice_t new_text = change->after ? change->after->written.text : none;
        s_describe_texts (out, rule, old_text, new_text);
        if (has_times && change->after && before->in_force && rule->kind != DTKV_RULE_LIMITS) {
            s_describe_past (out, before, change->after);
        }
        raft_pacer_charge (pacer, dtkv_cost_of_item (old_text.bytes + new_text.bytes));
    }
    dt_buffer_deinit (&buffer);
}
