#include "raft/session/dtkv_rules.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_access_text.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

enum { RULE_ELEMENTS = 3, WHOLE_ELEMENTS = 3, CHANGES_ELEMENTS = 5, BUCKETS = 256 };

static const uint8_t *s_bytes (const char *text)
{
    return (const uint8_t *) text;
}

static msgpack_slice_t s_text (const char *text)
{
    return (msgpack_slice_t){s_bytes (text), strlen (text)};
}

static dtkv_numbers_t s_bucket (uint64_t bucket)
{
    return (dtkv_numbers_t){bucket << 56, bucket << 56 | UINT64_MAX >> 8};
}

// --- writing -------------------------------------------------------------------------------------

typedef struct {
    const dtkv_rules_writing_t *writing;
    dt_buffer_t *out;
    size_t count_at;  // Where the number of rules is in `out`.
    uint32_t count;   // Of the rules so far.
    size_t bytes_max; // No further rule is added once `out` is so long.
} s_writer_t;

static void s_write_head (const dtkv_rules_writing_t *writing, uint32_t elements, dt_buffer_t *out)
{
    msgpack_write_array (out, elements);
    msgpack_write_uint (out, writing->group);
    msgpack_write_uint (out, writing->index);
}

static bool s_write_rule (void *context, dtkv_access_rule_t *before, dtkv_access_rule_t *after)
{
    s_writer_t *self = context;
    if (self->count > 0 && self->out->bytes >= self->bytes_max) {
        return false;
    }
    dt_assert (after || before);
    const dtkv_rule_t *rule = after ? &after->written : &before->written;
    const char *directory = dtkv_access_directory (rule->kind);
    dt_buffer_t path = {0};
    dt_buffer_append (&path, directory, strlen (directory));
    dt_buffer_append (&path, ".", 1);
    dt_buffer_append (&path, rule->name.data, rule->name.bytes);
    msgpack_write_array (self->out, RULE_ELEMENTS);
    msgpack_write_bin (self->out, path.data, (uint32_t) path.bytes);
    dt_buffer_deinit (&path);
    if (after) {
        msgpack_write_bin (self->out, rule->text.data, (uint32_t) rule->text.bytes);
    } else {
        msgpack_write_nil (self->out);
    }
    msgpack_write_uint (self->out, rule->number);
    self->count++;
    raft_pacer_charge (self->writing->pacer, dtkv_cost_of_item (rule->text.bytes));
    return true;
}

// Append to a buffer of pointers.
static bool s_collect (void *rules, dtkv_access_rule_t *none, dtkv_access_rule_t *rule)
{
    (void) none;
    dt_buffer_append (rules, &rule, sizeof (dtkv_access_rule_t *));
    return true;
}

static int s_compare_rules (const void *one, const void *other)
{
    return dtkv_rule_compare (&(*(dtkv_access_rule_t *const *) one)->written,
                              &(*(dtkv_access_rule_t *const *) other)->written);
}

void dtkv_rules_write (const dtkv_rules_writing_t *self, dt_buffer_t *out)
{
    s_write_head (self, WHOLE_ELEMENTS, out);
    if (!self->access->in_force) {
        msgpack_write_nil (out);
        return;
    }
    dt_buffer_t buffer = {0};
    (void) dt_buffer_reserve (&buffer, 0);
    dtkv_access_map_compare (NULL, self->access->rules, DTKV_NUMBERS_ALL, s_collect, &buffer);
    dtkv_access_rule_t **rules = (void *) buffer.data;
    const size_t count = buffer.bytes / sizeof (dtkv_access_rule_t *);
    qsort (rules, count, sizeof (dtkv_access_rule_t *), s_compare_rules);
    msgpack_write_array (out, (uint32_t) count);
    s_writer_t writer = {.writing = self, .out = out, .bytes_max = SIZE_MAX};
    for (size_t i = 0; i < count; i++) {
        s_write_rule (&writer, NULL, rules[i]);
    }
    dt_buffer_deinit (&buffer);
}

// The number of rules is not known yet, so it gets the longest form.
static s_writer_t s_begin_changes (const dtkv_rules_writing_t *writing, dt_buffer_t *out)
{
    dt_assert (writing->access->in_force);
    s_write_head (writing, CHANGES_ELEMENTS, out);
    msgpack_write_array (out, UINT32_MAX);
    return (s_writer_t){writing, out, out->bytes - sizeof (uint32_t), 0, SIZE_MAX};
}

static void s_end_changes (const s_writer_t *self, bool is_last, msgpack_slice_t buckets)
{
    for (size_t i = 0; i < sizeof self->count; i++) {
        self->out->data[self->count_at + i] = (uint8_t) (self->count >> (24 - 8 * i));
    }
    if (is_last) {
        msgpack_write_uint (
            self->out, dtkv_access_map_digest (self->writing->access->rules, DTKV_NUMBERS_ALL));
    } else {
        msgpack_write_nil (self->out);
    }
    msgpack_write_bin (self->out, buckets.data, (uint32_t) buckets.bytes);
}

bool dtkv_rules_write_changes (const dtkv_rules_writing_t *self, const dtkv_access_t *before,
                               dt_buffer_t *out)
{
    s_writer_t writer = s_begin_changes (self, out);
    writer.bytes_max = out->bytes + self->page_bytes;
    const bool is_last = dtkv_access_map_compare (before->rules, self->access->rules,
                                                  DTKV_NUMBERS_ALL, s_write_rule, &writer);
    s_end_changes (&writer, is_last, (msgpack_slice_t){s_bytes (""), 0});
    return is_last;
}

void dtkv_rules_write_digests (const dtkv_access_t *access, dt_buffer_t *out)
{
    for (unsigned bucket = 0; bucket < BUCKETS; bucket++) {
        msgpack_write_uint (out, dtkv_access_map_digest (access->rules, s_bucket (bucket)));
    }
}

uint64_t dtkv_rules_sum_digests (msgpack_slice_t digests)
{
    uint64_t sum = 0;
    msgpack_cursor_t cursor = dtkv_cursor_of (digests.data, digests.bytes);
    for (unsigned bucket = 0; bucket < BUCKETS; bucket++) {
        sum += msgpack_cursor_uint (&cursor);
    }
    return sum;
}

void dtkv_rules_write_buckets (const dtkv_rules_writing_t *self, msgpack_slice_t digests,
                               dt_buffer_t *out)
{
    const dtkv_access_map_t *rules = self->access->rules;
    uint8_t buckets[BUCKETS];
    size_t count = 0;
    unsigned bucket = 0;
    s_writer_t writer = s_begin_changes (self, out);
    msgpack_cursor_t theirs = dtkv_cursor_of (digests.data, digests.bytes);
    for (; bucket < BUCKETS; bucket++) {
        const uint64_t digest = msgpack_cursor_uint (&theirs);
        if (theirs.rc == 0 && digest == dtkv_access_map_digest (rules, s_bucket (bucket))) {
            continue;
        }
        if (writer.count > 0 && out->bytes - writer.count_at >= self->page_bytes) {
            break;
        }
        buckets[count++] = (uint8_t) bucket;
        dtkv_access_map_compare (NULL, rules, s_bucket (bucket), s_write_rule, &writer);
    }
    s_end_changes (&writer, bucket == BUCKETS && !self->is_outdated,
                   (msgpack_slice_t){buckets, count});
}

// --- reading -------------------------------------------------------------------------------------

typedef struct {
    msgpack_slice_t path;
    msgpack_slice_t value;
    uint64_t number;
    bool is_removed;
} s_rule_t;

static s_rule_t s_next (msgpack_cursor_t *cursor)
{
    s_rule_t rule = {0};
    dtkv_require_array (cursor, RULE_ELEMENTS);
    rule.path = msgpack_cursor_bytes (cursor);
    rule.is_removed = msgpack_cursor_take_nil (cursor);
    rule.value = rule.is_removed ? rule.value : msgpack_cursor_bytes (cursor);
    rule.number = msgpack_cursor_uint (cursor);
    return rule;
}

static bool s_may_be_whole (const s_rule_t *rule, msgpack_slice_t before,
                            const dtkv_limits_t *limits)
{
    dtkv_path_t path;
    return !rule->is_removed &&
           dtkv_path_compare (before.data, before.bytes, rule->path.data, rule->path.bytes) < 0 &&
           dtkv_path_parse (&path, rule->path.data, rule->path.bytes, limits) == 0 &&
           rule->path.bytes > strlen (DTKV_ACCESS_PATH) &&
           dtkv_path_is_below (rule->path.data, rule->path.bytes, s_bytes (DTKV_ACCESS_PATH),
                               strlen (DTKV_ACCESS_PATH));
}

// It comes from another node: believe nothing.
static bool s_read (dtkv_rules_t *copy, const dtkv_limits_t *limits, const void *data, size_t bytes)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (data, bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    if (elements != WHOLE_ELEMENTS && elements != CHANGES_ELEMENTS) {
        return false;
    }
    *copy = (dtkv_rules_t){.is_whole = elements == WHOLE_ELEMENTS, .is_last = true};
    copy->group = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
    copy->index = msgpack_cursor_uint (&cursor);
    copy->in_force = !copy->is_whole || !msgpack_cursor_take_nil (&cursor);
    copy->count = copy->in_force ? msgpack_cursor_array (&cursor) : 0;
    copy->rules = cursor;
    msgpack_slice_t before = {0};
    for (uint32_t i = 0; i < copy->count && cursor.rc == 0; i++) {
        dtkv_rule_t named;
        const s_rule_t rule = s_next (&cursor);
        if (cursor.rc != 0 || !(copy->is_whole ? s_may_be_whole (&rule, before, limits)
                                               : dtkv_access_name_rule (rule.path, &named))) {
            return false;
        }
        before = rule.path;
    }
    if (!copy->is_whole) {
        copy->is_last = !msgpack_cursor_take_nil (&cursor);
        copy->digest = copy->is_last ? msgpack_cursor_uint (&cursor) : 0;
        copy->buckets = msgpack_cursor_bytes (&cursor);
    }
    return copy->group != 0 && copy->buckets.bytes <= BUCKETS && msgpack_cursor_finished (&cursor);
}

bool dtkv_rules_read (dtkv_rules_t *self, const void *data, size_t bytes)
{
    return s_read (self, &DTKV_LIMITS_WIDEST, data, bytes) && (self->index != 0 || !self->in_force);
}

// --- into an index -------------------------------------------------------------------------------

static bool s_remove_rule (void *editor, dtkv_access_rule_t *none, dtkv_access_rule_t *rule)
{
    (void) none;
    dtkv_access_remove (editor, &rule->written);
    return true;
}

static bool s_enter (void *map, dtkv_access_rule_t *none, dtkv_access_rule_t *rule)
{
    (void) none;
    dtkv_access_map_put (map, rule->hash, rule);
    return true;
}

bool dtkv_rules_apply (const dtkv_rules_t *self, dtkv_access_t *access)
{
    if (self->is_whole) {
        dtkv_access_deinit (access);
    }
    access->in_force = self->in_force;
    access->is_partial = false;
    dtkv_access_map_t *others = NULL; // What the buckets had, and the sender has not listed.
    for (size_t i = 0; i < self->buckets.bytes; i++) {
        dtkv_access_map_compare (NULL, access->rules, s_bucket (self->buckets.data[i]), s_enter,
                                 &others);
    }
    const dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    dtkv_access_editor_t editor = {.access = access, .reading = {&limits, true, NULL}};
    msgpack_cursor_t cursor = self->rules;
    for (uint32_t i = 0; i < self->count; i++) {
        dtkv_rule_t written;
        const s_rule_t rule = s_next (&cursor);
        if (!dtkv_access_name_rule (rule.path, &written)) {
            continue;
        }
        written.text = rule.value;
        written.number = written.kind == DTKV_RULE_PRINCIPAL ? rule.number : 0;
        dtkv_access_map_remove (&others, dtkv_rule_hash (written.kind, written.name), &written);
        (rule.is_removed ? dtkv_access_remove : dtkv_access_put) (&editor, &written);
    }
    dtkv_access_map_compare (NULL, others, DTKV_NUMBERS_ALL, s_remove_rule, &editor);
    dtkv_access_map_release (&others);
    dtkv_access_finish (&editor);
    return self->is_whole ||
           (self->is_last &&
            (dt_planted (DT_PLANTED_RULE_CHANGES_UNCHECKED) ||
             self->digest == dtkv_access_map_digest (access->rules, DTKV_NUMBERS_ALL)));
}

// --- taking over ---------------------------------------------------------------------------------

static void s_remove (const dtkv_rules_target_t *target, msgpack_slice_t bytes)
{
    dtkv_path_t path;
    if (dtkv_path_parse (&path, bytes.data, bytes.bytes, target->limits) == 0) {
        target->remove (target->context, &path);
    }
}

// Remove the rules that are not in the copy. Both are in the order of paths.
static void s_remove_others (const dtkv_rules_target_t *target, const dtkv_rules_t *copy)
{
    msgpack_cursor_t cursor = copy->rules;
    uint32_t left = copy->count;
    s_rule_t rule = left ? s_next (&cursor) : (s_rule_t){0};
    dt_buffer_t listed = {0};
    target->list (target->context, &listed);
    msgpack_cursor_t paths = dtkv_cursor_of (listed.data, listed.bytes);
    while (msgpack_cursor_left (&paths) > 0) {
        const msgpack_slice_t path = msgpack_cursor_bytes (&paths);
        int order = -1;
        while (left && (order = dtkv_path_compare (rule.path.data, rule.path.bytes, path.data,
                                                   path.bytes)) < 0) {
            rule = --left ? s_next (&cursor) : rule;
        }
        if (dtkv_slice_compare (path, s_text (DTKV_ACCESS_PATH_COPY)) != 0 &&
            (left == 0 || order != 0)) {
            s_remove (target, path);
        }
    }
    dt_buffer_deinit (&listed);
}

static void s_put (const dtkv_rules_target_t *target, msgpack_slice_t bytes, dt_buffer_t *value)
{
    dtkv_path_t path;
    (void) dt_buffer_reserve (value, 0); // An empty value has data too.
    if (dtkv_path_parse (&path, bytes.data, bytes.bytes, target->limits) == 0) {
        target->put (target->context, &path, dtkv_slice_of (value));
    }
}

static void s_put_rule (const dtkv_rules_target_t *target, const s_rule_t *rule)
{
    dt_buffer_t value = {0};
    if (rule->number) {
        dt_buffer_printf (&value, "number %llu\n", (unsigned long long) rule->number);
    }
    dt_buffer_append (&value, rule->value.data, rule->value.bytes);
    s_put (target, rule->path, &value);
    dt_buffer_deinit (&value);
}

// A partial copy keeps the index of the last complete one, so that nothing older can complete it.
static void s_put_origin (const dtkv_rules_target_t *target, const dtkv_access_t *access,
                          const dtkv_rules_t *copy)
{
    const uint64_t had = access->source == copy->group ? access->source_index : 0;
    dt_buffer_t from = {0};
    dt_buffer_printf (&from, "%u %llu%s", copy->group,
                      (unsigned long long) (copy->is_last ? copy->index : had),
                      copy->is_last ? "" : " partial");
    s_put (target, s_text (DTKV_ACCESS_PATH_COPY), &from);
    dt_buffer_deinit (&from);
}

static bool s_is_news (const dtkv_rules_t *copy, const dtkv_access_t *access)
{
    return access->source != copy->group || access->source_index < copy->index ||
           (access->source_index == copy->index && access->is_partial);
}

int dtkv_rules_take (const dtkv_rules_target_t *target, const dtkv_access_t *access,
                     const void *rules, size_t bytes)
{
    dtkv_rules_t copy;
    bool own = access->in_force && access->source == 0;
    if (own || !s_read (&copy, target->limits, rules, bytes) || copy.buckets.bytes > 0 ||
        !s_is_news (&copy, access)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    if (!copy.in_force || !access->in_force) {
        s_remove (target, s_text (DTKV_ACCESS_PATH));
    }
    if (!copy.in_force) {
        return DTKV_SUCCESS;
    }
    if (access->in_force && copy.is_whole) {
        s_remove_others (target, &copy);
    }
    msgpack_cursor_t cursor = copy.rules;
    for (uint32_t i = 0; i < copy.count; i++) {
        s_rule_t rule = s_next (&cursor);
        if (rule.is_removed) {
            s_remove (target, rule.path);
        } else {
            s_put_rule (target, &rule);
        }
        raft_pacer_charge (target->pacer, dtkv_cost_of_item (rule.value.bytes));
    }
    s_put_origin (target, access, &copy);
    return DTKV_SUCCESS;
}
