// How a board's rules reach other groups, other nodes and the disk (docs/design/access.md).
//
// Small rules travel whole. Of larger ones, a group's log gets the changes since its copy, and linked
// nodes get the changes since they were last told. A node checks the result by its digest. If it has
// missed something, it asks with the digests of its buckets, and collects those that differ in a
// draft, which takes effect only when it is complete.

#include <string.h>

#include "base/dt_assert.h"
#include "raft/machine/raft_pacer.h"
#include "raft/session/machine/rules_board_private.h"
#include "transport/protocol/msgpack_writer.h"

enum {
    MESSAGE_BYTES_MAX = 7 * 1024 * 1024, // A log entry and a message can hold a little more.
    ANSWER_PAGES = 4,                    // Of changes, which are much shorter than their buckets.
};

static bool s_is_small (const rules_board_t *self, const rules_edition_t *edition)
{
    return dtkv_access_size (&edition->access) <= self->whole_bytes;
}

// Whether the catalog and the node's file hold these rules in their whole form.
static bool s_is_kept_whole (const dtkv_access_t *access)
{
    return access->bytes <= DTKV_ACCESS_BYTES_MAX &&
           access->limits_bytes <= DTKV_ACCESS_BYTES_MAX / 4;
}

static bool s_fits_message (const dtkv_access_t *access)
{
    return s_is_kept_whole (access) || dtkv_access_size (access) <= MESSAGE_BYTES_MAX;
}

static dtkv_rules_writing_t s_writing (const rules_board_t *self, const rules_edition_t *edition)
{
    return (dtkv_rules_writing_t){.access = &edition->access,
                                  .group = edition->version.group,
                                  .index = edition->version.index,
                                  .page_bytes = self->page_bytes};
}

// The lock is held. Accepts NULL.
static rules_edition_t *s_hold (rules_edition_t *edition)
{
    return edition ? rules_edition_hold (edition) : NULL;
}

// The edition that the node can vouch for, or NULL. The caller releases it.
static rules_edition_t *s_hold_sure (rules_board_t *self)
{
    pthread_mutex_lock (&self->lock);
    const bool is_sure = atomic_load (&self->knowledge) == NET_RULES_SURE;
    rules_edition_t *latest =
        is_sure && !self->latest->access.is_partial ? s_hold (self->latest) : NULL;
    pthread_mutex_unlock (&self->lock);
    return latest;
}

// --- other groups --------------------------------------------------------------------------------

static bool s_group_has (const rules_group_t *group, const rules_edition_t *edition, bool first)
{
    const rules_version_t *latest = &edition->version;
    const dtkv_access_t *copy = &group->access;
    if (group->own || (group->group_id == latest->group && !latest->is_copy)) {
        return true; // They are made here, though the group may still have to replay them.
    }
    if (copy->is_partial) { // If the node has nothing better, only its administrator can help.
        return edition->access.is_partial;
    }
    if (copy->source == latest->group && copy->source_index >= latest->index) {
        return true;
    }
    return latest->in_force ? first && copy->source != 0 : copy->source == 0;
}

static bool s_lacks (void *argument, uint32_t group_id, bool first)
{
    rules_board_t *self = argument;
    if (atomic_load_explicit (&self->editions, memory_order_acquire) == 0) {
        return false;
    }
    pthread_mutex_lock (&self->lock);
    const bool has = s_group_has (rules_board_group (self, group_id), self->latest, first);
    pthread_mutex_unlock (&self->lock);
    return !has;
}

typedef enum { S_NOTHING, S_PAGE, S_ALL } s_proposed_t;

// `base` is what the group will have when it applies the entry; NULL if that is not known yet.
static s_proposed_t s_propose (const rules_board_t *self, net_log_t *log,
                               const rules_edition_t *latest, const dtkv_access_t *base)
{
    s_proposed_t proposed = S_NOTHING;
    dt_buffer_t payload = {0};
    if (s_is_small (self, latest)) {
        rules_edition_write (latest, &payload);
        proposed = log->propose (log, DTKV_RULES_COPY, &payload) ? S_ALL : S_NOTHING;
    } else if (base) {
        const dtkv_rules_writing_t writing = s_writing (self, latest);
        const bool is_last = dtkv_rules_write_changes (&writing, base, &payload);
        if (log->propose (log, DTKV_RULES_COPY, &payload)) {
            proposed = is_last ? S_ALL : S_PAGE;
        }
    }
    dt_buffer_deinit (&payload);
    return proposed;
}

static bool s_renew (void *argument, net_log_t *log)
{
    rules_board_t *self = argument;
    dtkv_access_t base;
    pthread_mutex_lock (&self->lock);
    rules_edition_t *latest = rules_edition_hold (self->latest);
    dt_assert (latest);
    const rules_group_t *group = rules_board_group (self, log->group_id);
    const rules_edition_t *in_log = group->term == log->term ? group->proposed : NULL;
    const bool is_done = in_log == latest || s_group_has (group, latest, false);
    const bool knows_base = log->is_settled || (in_log && group->is_base);
    // The node may have heard less than the leader that began a partial copy.
    const bool is_behind =
        latest->access.is_partial || (group->access.source == latest->version.group &&
                                      group->access.source_index > latest->version.index);
    dtkv_access_copy (&base, in_log && !log->is_settled ? &in_log->access : &group->access);
    pthread_mutex_unlock (&self->lock);

    const s_proposed_t proposed =
        is_done || is_behind ? S_NOTHING : s_propose (self, log, latest, knows_base ? &base : NULL);
    rules_edition_t *former = NULL;
    if (proposed != S_NOTHING) {
        pthread_mutex_lock (&self->lock);
        rules_group_t *changed = rules_board_group (self, log->group_id);
        former = changed->proposed;
        changed->proposed = proposed == S_ALL ? rules_edition_hold (latest) : NULL;
        changed->term = log->term;
        changed->is_base = knows_base;
        pthread_mutex_unlock (&self->lock);
    }
    rules_edition_release (&former);
    rules_edition_release (&latest);
    dtkv_access_deinit (&base);
    return is_done || proposed == S_ALL;
}

// --- other nodes ---------------------------------------------------------------------------------

// Copies stay here: the message cannot say that they are not the real rules.
static void s_tell (void *argument, net_telling_t telling, dt_buffer_t *rules)
{
    rules_board_t *self = argument;
    rules_edition_t *latest = NULL;
    rules_edition_t *told = NULL;
    rules_board_take (self, &latest);
    if (!latest || latest->version.is_copy) {
        rules_edition_release (&latest);
        return;
    }
    if (telling == NET_TELL_NEWS) {
        pthread_mutex_lock (&self->lock);
        told = self->told;
        self->told = rules_edition_hold (latest);
        pthread_mutex_unlock (&self->lock);
    }
    const dtkv_access_t *access = &latest->access;
    if (s_is_small (self, latest) || (telling == NET_TELL_CATALOG && s_is_kept_whole (access))) {
        rules_edition_write (latest, rules);
    } else if (told != latest) {
        const dtkv_rules_writing_t writing = s_writing (self, latest);
        const size_t start = rules->bytes;
        if (!dtkv_rules_write_changes (&writing, told ? &told->access : access, rules)) {
            rules->bytes = start; // The others have to ask anyway.
            (void) dtkv_rules_write_changes (&writing, access, rules);
        }
    }
    rules_edition_release (&told);
    rules_edition_release (&latest);
}

// Only answers go to the draft. They continue the edition with which it began, and would undo the
// changes that are pushed meanwhile.
static net_heard_t s_take (rules_board_t *self, const dtkv_rules_t *rules,
                           const rules_version_t *version, bool confirms)
{
    dtkv_access_t access = {0};
    pthread_mutex_lock (&self->lock);
    const rules_version_t known = rules_board_version (self);
    const bool is_news = rules_version_outranks (version, &known);
    const rules_edition_t *base = confirms && self->draft ? self->draft : self->latest;
    if (is_news && base) {
        dtkv_access_copy (&access, &base->access);
    }
    pthread_mutex_unlock (&self->lock);
    if (!is_news) {
        rules_board_hear (self, NULL, confirms);
        return NET_HEARD_ALL;
    }
    const uint64_t before = dtkv_access_map_digest (access.rules, DTKV_NUMBERS_ALL);
    const bool is_complete = dtkv_rules_apply (rules, &access);
    const bool has_changed = before != dtkv_access_map_digest (access.rules, DTKV_NUMBERS_ALL);
    rules_edition_t *edition = rules_edition_new (version, &access);
    dtkv_access_deinit (&access);
    if (is_complete) {
        rules_board_hear (self, edition, confirms);
        return NET_HEARD_ALL;
    }
    if (!confirms) {
        rules_edition_release (&edition);
        return NET_HEARD_GAP;
    }
    pthread_mutex_lock (&self->lock);
    rules_edition_t *former = self->draft;
    self->draft = edition;
    pthread_mutex_unlock (&self->lock);
    rules_edition_release (&former);
    return has_changed ? NET_HEARD_PAGE : NET_HEARD_GAP;
}

static net_heard_t s_hear (void *argument, const uint8_t *data, size_t bytes)
{
    dtkv_rules_t rules;
    if (!dtkv_rules_read (&rules, data, bytes)) {
        return NET_HEARD_ALL;
    }
    return s_take (argument, &rules,
                   &(rules_version_t){rules.group, rules.index, rules.in_force, false}, false);
}

static net_heard_t s_hear_record (void *argument, const uint8_t *record, size_t bytes)
{
    dtkv_rules_t rules;
    rules_version_t version;
    return rules_record_read (&rules, &version, record, bytes)
               ? s_take (argument, &rules, &version, true)
               : NET_HEARD_ALL;
}

// A node that is not sure names no version, so that every node that is sure answers it.
static void s_write_question (void *argument, dt_buffer_t *question)
{
    rules_board_t *self = argument;
    pthread_mutex_lock (&self->lock);
    const bool is_sure = atomic_load (&self->knowledge) == NET_RULES_SURE;
    const rules_version_t version = is_sure ? rules_board_version (self) : (rules_version_t){0};
    const bool is_large = self->latest && !s_is_small (self, self->latest);
    rules_edition_t *base = s_hold (self->draft || !is_large ? self->draft : self->latest);
    const uint64_t draft_index = self->draft ? self->draft->version.index : 0;
    pthread_mutex_unlock (&self->lock);
    dt_buffer_t digests = {0};
    if (base) {
        msgpack_write_uint (&digests, draft_index);
        dtkv_rules_write_digests (&base->access, &digests);
    }
    rules_version_write (&version, &digests, question);
    dt_buffer_deinit (&digests);
    rules_edition_release (&base);
}

static void s_remember (rules_board_t *self, rules_edition_t *edition)
{
    rules_edition_t *oldest = NULL;
    pthread_mutex_lock (&self->lock);
    if (self->answered[self->answered_last] != edition) {
        self->answered_last = (self->answered_last + 1) % RULES_ANSWERED_MAX;
        oldest = self->answered[self->answered_last];
        self->answered[self->answered_last] = rules_edition_hold (edition);
    }
    pthread_mutex_unlock (&self->lock);
    rules_edition_release (&oldest);
}

// Buckets of rules that keep changing might never come to an end. So a draft is finished from the
// edition with which it began, and a node that has an earlier answer gets only the changes since.
static void s_write_lacking (rules_board_t *self, rules_edition_t *latest, msgpack_slice_t asked,
                             dt_buffer_t *rules)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, asked.data, asked.bytes);
    const uint64_t draft_index = msgpack_cursor_uint (&cursor);
    const msgpack_slice_t digests = {cursor.place, msgpack_cursor_left (&cursor)};
    const uint64_t digest = dtkv_rules_sum_digests (digests);
    rules_edition_t *base = NULL;
    rules_edition_t *target = latest;
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < RULES_ANSWERED_MAX; i++) {
        rules_edition_t *edition = self->answered[i];
        if (edition && edition->version.group == latest->version.group) {
            const uint64_t own = dtkv_access_map_digest (edition->access.rules, DTKV_NUMBERS_ALL);
            base = own == digest ? edition : base;
            target = edition->version.index == draft_index ? edition : target;
        }
    }
    base = s_hold (base);
    target = rules_edition_hold (base ? latest : target);
    pthread_mutex_unlock (&self->lock);

    dtkv_rules_writing_t writing = s_writing (self, target);
    writing.page_bytes *= ANSWER_PAGES;
    if (!base || !dtkv_rules_write_changes (&writing, &base->access, rules)) {
        dt_buffer_clear (rules);
        writing.page_bytes = self->page_bytes;
        writing.is_outdated = target->version.index != latest->version.index;
        dtkv_rules_write_buckets (&writing, digests, rules);
    }
    s_remember (self, target);
    rules_edition_release (&target);
    rules_edition_release (&base);
}

static void s_write_answer (void *argument, const uint8_t *question, size_t bytes, dt_buffer_t *out)
{
    rules_board_t *self = argument;
    rules_version_t other = {0};
    if (bytes > 0 && !rules_version_read (&other, question, bytes)) {
        return;
    }
    rules_edition_t *latest = s_hold_sure (self);
    dt_buffer_t rules = {0};
    msgpack_slice_t digests;
    if (latest && rules_version_outranks (&latest->version, &other)) {
        if (!s_is_small (self, latest) && rules_version_digests (question, bytes, &digests)) {
            s_write_lacking (self, latest, digests, &rules);
        } else if (s_fits_message (&latest->access)) {
            rules_edition_write (latest, &rules);
        }
    }
    if (rules.bytes > 0 && rules.bytes <= MESSAGE_BYTES_MAX + DTKV_ACCESS_BYTES_MAX) {
        rules_edition_write_record (latest, &rules, out);
    }
    dt_buffer_deinit (&rules);
    rules_edition_release (&latest);
}

// --- the disk ------------------------------------------------------------------------------------

typedef struct {
    raft_pacer_t pacer; // First.
    void (*pause) (void);
} s_pauser_t;

static void s_pause (raft_pacer_t *pacer, uint64_t work_ns)
{
    (void) work_ns;
    ((const s_pauser_t *) pacer)->pause ();
}

// Whole rules have to be sorted in one step, so large ones are written as buckets.
static void s_write_record (void *argument, void (*pause) (void), dt_buffer_t *out)
{
    rules_edition_t *latest = s_hold_sure (argument);
    if (!latest) {
        return;
    }
    dt_buffer_t rules = {0};
    s_pauser_t pauser = {{.report = s_pause}, pause};
    dtkv_rules_writing_t writing = s_writing (argument, latest);
    writing.page_bytes = SIZE_MAX;
    writing.pacer = pause ? &pauser.pacer : NULL;
    if (s_is_kept_whole (&latest->access)) {
        dtkv_rules_write (&writing, &rules);
    } else {
        dtkv_rules_write_buckets (&writing, (msgpack_slice_t){0}, &rules);
    }
    rules_edition_write_record (latest, &rules, out);
    dt_buffer_deinit (&rules);
    rules_edition_release (&latest);
}

void rules_transfer_connect (net_guard_t *guard)
{
    guard->lacks = s_lacks;
    guard->renew = s_renew;
    guard->tell = s_tell;
    guard->hear = s_hear;
    guard->write_question = s_write_question;
    guard->write_answer = s_write_answer;
    guard->hear_record = s_hear_record;
    guard->write_record = s_write_record;
}
