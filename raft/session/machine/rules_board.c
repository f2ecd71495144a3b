#include "raft/session/machine/rules_board.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "base/dt_sorted.h"
#include "raft/session/access_permit.h"
#include "raft/session/machine/rules_board_private.h"
#include "transport/protocol/protocol_operation.h"

#define EDITION (UINT64_C (1) << 63) // no tree counts so many changes of its rules

enum { WHOLE_BYTES = 8 * 1024, PAGE_BYTES = 256 * 1024 };

// --- the board -----------------------------------------------------------------------------------

rules_board_t *rules_board_new (const rules_board_options_t *options)
{
    dt_assert (options->is_founder || options->first_group == 0);
    rules_board_t *self = dt_zalloc (1, sizeof *self);
    self->options = *options;
    rules_board_set_sizes (self, WHOLE_BYTES, PAGE_BYTES);
    pthread_mutex_init (&self->lock, NULL);
    return self;
}

void rules_board_set_sizes (rules_board_t *self, size_t whole_bytes, size_t page_bytes)
{
    self->whole_bytes = whole_bytes;
    self->page_bytes = page_bytes;
}

static void s_clear_group (rules_group_t *group)
{
    dtkv_access_deinit (&group->access);
    rules_edition_release (&group->proposed);
    *group = (rules_group_t){.group_id = group->group_id};
}

void rules_board_destroy (rules_board_t **self_p)
{
    rules_board_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        rules_edition_release (&self->latest);
        rules_edition_release (&self->told);
        rules_edition_release (&self->draft);
        for (size_t i = 0; i < RULES_ANSWERED_MAX; i++) {
            rules_edition_release (&self->answered[i]);
        }
        for (size_t i = 0; i < self->groups_count; i++) {
            s_clear_group (&self->groups[i]);
        }
        pthread_mutex_destroy (&self->lock);
        free (self->groups);
        free (self);
    }
}

void rules_board_on_news (rules_board_t *self, rules_board_fn *news, void *argument)
{
    self->news = news;
    self->argument = argument;
}

rules_version_t rules_board_version (const rules_board_t *self)
{
    return self->latest ? self->latest->version : (rules_version_t){0};
}

// The lock is held. Takes the edition over.
static void s_replace (rules_board_t *self, rules_edition_t *edition)
{
    if (!self->latest || dtkv_access_has_lost (&self->latest->access, &edition->access)) {
        atomic_fetch_add (&self->losses, 1);
    }
    if (self->draft && !rules_version_outranks (&self->draft->version, &edition->version)) {
        rules_edition_release (&self->draft);
    }
    rules_edition_release (&self->latest);
    self->latest = edition;
    if (edition->version.index == 0) {
        dt_assert (atomic_load (&self->editions) == 0);
        return; // Clusters that never had rules must not pay for them on each request.
    }
    uint64_t count = atomic_load (&self->editions) + 1;
    edition->access.built_from = EDITION | count;
    const dtkv_access_t *rules = &edition->access;
    const bool has_users =
        rules->in_force && (rules->keys || dtkv_access_may_anything (&rules->anyone));
    // A client that is let in must meet the rules, so closing comes first and opening last.
    atomic_store (&self->has_users, atomic_load (&self->has_users) && has_users);
    atomic_store (&self->editions, count);
    atomic_store (&self->has_users, has_users);
}

// The lock is held. Takes the edition over, which may be NULL. Returns whether it was news.
static bool s_offer (rules_board_t *self, rules_edition_t *edition)
{
    const rules_version_t known = rules_board_version (self);
    if (!edition || !rules_version_outranks (&edition->version, &known)) {
        rules_edition_release (&edition);
        return false;
    }
    // A newer copy does not put in doubt that its source exists.
    if (edition->version.group == known.group && known.index != 0 && !known.is_copy) {
        edition->version.is_copy = false;
    }
    s_replace (self, edition);
    return true;
}

static void s_unlock (rules_board_t *self, bool has_news)
{
    pthread_mutex_unlock (&self->lock);
    if (has_news && self->news) {
        self->news (self->argument);
    }
}

rules_group_t *rules_board_group (rules_board_t *self, uint32_t group_id)
{
    return dt_sorted_put (&self->groups, &self->groups_count, sizeof *self->groups, group_id);
}

void rules_board_note (rules_board_t *self, uint32_t group_id, dtkv_rules_state_t state)
{
    const dtkv_access_t *access = state.own;
    const rules_version_t version = rules_version_of_state (group_id, state);
    bool own = version.in_force && !version.is_copy;
    pthread_mutex_lock (&self->lock);
    rules_group_t *group = rules_board_group (self, group_id);
    const rules_version_t known = rules_board_version (self);
    // The local administrator removed this group's copy, and the group has got one again since.
    bool is_back = version.is_copy && known.group == group_id && known.index != 0 &&
                   !known.in_force && version.group != group_id;
    bool is_news =
        is_back || ((version.in_force || group->own) && rules_version_outranks (&version, &known));
    dtkv_access_t former = group->access;
    dtkv_access_copy (&group->access, access);
    group->own = own;
    group->offset = state.offset;
    group->store = state.own;
    pthread_mutex_unlock (&self->lock);
    dtkv_access_deinit (&former);
    rules_edition_t *edition = is_news ? rules_edition_of_state (group_id, state) : NULL;
    if (!edition) {
        return;
    }
    pthread_mutex_lock (&self->lock);
    if (is_back && rules_board_version (self).group == group_id) {
        s_replace (self, edition);
    } else {
        is_news = s_offer (self, edition);
    }
    s_unlock (self, is_news);
}

// The local administrator has removed a group's copy. Where copies are all that a node has, as after
// a restore without the source group, that is the only way to get rid of the rules.
static void s_drop_copy (rules_board_t *self, uint32_t group_id, uint64_t index)
{
    pthread_mutex_lock (&self->lock);
    bool drops = rules_board_version (self).is_copy;
    if (drops) {
        s_replace (self, rules_edition_of_none (group_id, index));
    }
    s_unlock (self, drops);
}

void rules_board_take (rules_board_t *self, rules_edition_t **held)
{
    uint64_t editions = atomic_load_explicit (&self->editions, memory_order_acquire);
    if (editions == 0 || (*held && (*held)->access.built_from == (EDITION | editions))) {
        return;
    }
    rules_edition_release (held);
    pthread_mutex_lock (&self->lock);
    *held = rules_edition_hold (self->latest);
    pthread_mutex_unlock (&self->lock);
}

// --- becoming sure -------------------------------------------------------------------------------

static net_rules_t s_knowledge (void *argument)
{
    const rules_board_t *self = argument;
    return dt_planted (DT_PLANTED_UNKNOWN_RULES_ARE_NONE) ? NET_RULES_SURE
                                                          : atomic_load (&self->knowledge);
}

// The lock is held. Returns whether that is news.
static bool s_confirm (rules_board_t *self)
{
    bool is_news = !self->is_confirmed;
    self->is_confirmed = true;
    atomic_store (&self->knowledge, NET_RULES_SURE);
    return is_news;
}

static void s_recall (void *argument, const uint8_t *record, size_t bytes)
{
    rules_board_t *self = argument;
    bool forgets = bytes == 0 || dt_planted (DT_PLANTED_RULES_FORGOTTEN);
    rules_edition_t *edition = forgets ? NULL : rules_edition_read_record (record, bytes);
    bool founds = self->options.is_founder && self->options.is_new;
    pthread_mutex_lock (&self->lock);
    dt_assert (!self->has_recalled);
    self->has_recalled = true;
    self->has_remembered = edition != NULL;
    if ((edition || founds) && atomic_load (&self->knowledge) == NET_RULES_UNKNOWN) {
        atomic_store (&self->knowledge, NET_RULES_RECALLED);
    }
    (void) s_offer (self, edition);
    s_unlock (self, true); // Groups can now find out whether they are awaited.
}

// The lock is held.
static bool s_is_awaited (const rules_board_t *self, uint32_t group_id)
{
    if (!self->has_recalled || self->is_confirmed) {
        return false;
    }
    // The first group stands in for the source as long as the node does not know that there is one.
    const rules_version_t known = rules_board_version (self);
    return group_id == known.group ||
           (group_id == self->options.first_group && (known.group == 0 || known.is_copy));
}

static bool s_awaits (void *argument, uint32_t group_id)
{
    rules_board_t *self = argument;
    pthread_mutex_lock (&self->lock);
    // Nodes before 0.3.0 do not answer, so a node that joins them has only its groups to go by.
    bool awaits = s_is_awaited (self, group_id) ||
                  (self->has_recalled && !self->is_confirmed && !self->has_remembered &&
                   !self->has_caught_up && !self->options.is_founder);
    pthread_mutex_unlock (&self->lock);
    return awaits;
}

static void s_caught_up (void *argument, uint32_t group_id, uint64_t applied)
{
    rules_board_t *self = argument;
    pthread_mutex_lock (&self->lock);
    self->has_caught_up = true;
    bool awaited = s_is_awaited (self, group_id);
    const rules_version_t known = rules_board_version (self);
    applied += awaited ? rules_board_group (self, group_id)->offset : 0;
    if (awaited && known.group == 0) {
        s_replace (self, rules_edition_of_none (group_id, 0));
    } else if (awaited && known.in_force && !known.is_copy && applied > known.index &&
               !rules_board_group (self, group_id)->own) {
        // This very group made them and has none now. They were removed while the node was down.
        s_replace (self, rules_edition_of_none (group_id, applied));
    }
    s_unlock (self, awaited && s_confirm (self));
}

// Nobody has answered. A node that goes by what it has is no worse off than one that was cut off
// while it ran. A node with an empty disk has nothing to go by, even if it is a founder: the others
// may have begun without it, or it may have lost its data.
static bool s_go_by_memory (void *argument, const net_memory_t *memory)
{
    rules_board_t *self = argument;
    pthread_mutex_lock (&self->lock);
    dt_assert (self->has_recalled);
    // A copy in a group that is still catching up may be as old as the group.
    bool remembers = self->has_remembered || self->has_caught_up || memory->has_entries;
    bool goes = remembers || (self->options.is_founder && memory->is_alone);
    if (goes) {
        atomic_store (&self->knowledge, NET_RULES_SURE);
    } else if (self->options.is_founder && !self->is_confirmed) {
        atomic_store (&self->knowledge, NET_RULES_RECALLED); // so that it can say why it waits
    }
    if (goes && !self->latest) {
        s_replace (self, rules_edition_of_none (memory->default_group, 0));
    }
    s_unlock (self, goes);
    return goes;
}

// --- other nodes and the disk --------------------------------------------------------------------

static uint32_t s_source (void *argument)
{
    rules_board_t *self = argument;
    pthread_mutex_lock (&self->lock);
    uint32_t group_id = rules_board_version (self).group;
    pthread_mutex_unlock (&self->lock);
    return group_id;
}

static void s_write_version (void *argument, dt_buffer_t *out)
{
    rules_board_t *self = argument;
    pthread_mutex_lock (&self->lock);
    const rules_version_t version = rules_board_version (self);
    pthread_mutex_unlock (&self->lock);
    rules_version_write (&version, NULL, out);
}

void rules_board_hear (rules_board_t *self, rules_edition_t *edition, bool confirms)
{
    pthread_mutex_lock (&self->lock);
    const bool is_news = s_offer (self, edition);
    s_unlock (self, (confirms && s_confirm (self)) || is_news);
}

// --- what no state machine sees ------------------------------------------------------------------

static int s_permit (rules_board_t *self, uint64_t who, uint32_t right, uint32_t operation,
                     dt_buffer_t *why)
{
    rules_edition_t *latest = NULL;
    rules_board_take (self, &latest);
    int code = 0;
    if (latest && latest->access.in_force) {
        const dtkv_permit_t permit = {
            .access = &latest->access,
            .who = dtkv_access_who (&latest->access, who),
            .why = why,
        };
        code = dtkv_permit_for_backup (&permit, operation) ? 0
               : right ? dtkv_permit_path (&permit, right, NULL, 0)
                       : dtkv_permit_anything (&permit);
    }
    rules_edition_release (&latest);
    return code ? DT_ERR_DENIED : 0;
}

int rules_board_judge (rules_board_t *self, uint64_t who, uint32_t right, dt_buffer_t *why)
{
    return s_permit (self, who, right, 0, why);
}

bool rules_board_admits (rules_board_t *self, const uint8_t key[DTKV_ACCESS_KEY_BYTES])
{
    static const dtkv_access_t no_rules = {0};
    rules_edition_t *latest = NULL;
    rules_board_take (self, &latest);
    const bool admits = dtkv_access_admits (latest ? &latest->access : &no_rules, key);
    rules_edition_release (&latest);
    return admits;
}

bool rules_board_is_empty (void *self)
{
    return !atomic_load (&((rules_board_t *) self)->has_users);
}

bool rules_board_shuts_out (void *self, uint64_t who)
{
    rules_edition_t *latest = NULL;
    rules_board_take (self, &latest);
    const dtkv_access_t *rules = latest ? &latest->access : NULL;
    const bool shuts_out = rules && rules->in_force && who != DTKV_ACCESS_NOBODY &&
                           dtkv_access_who (rules, who) == &rules->anyone &&
                           !dtkv_access_may_anything (&rules->anyone);
    rules_edition_release (&latest);
    return shuts_out;
}

// --- as raft asks --------------------------------------------------------------------------------

static int s_judge (void *argument, uint64_t who, uint32_t operation, dt_buffer_t *why)
{
    return s_permit (argument, who, protocol_row (operation)->right, operation, why);
}

// The number that somebody has as a writer; 0: none.
static uint64_t s_number (void *argument, uint64_t who)
{
    rules_edition_t *latest = NULL;
    rules_board_take (argument, &latest);
    uint64_t number = who; // without rules a key's own
    if (latest && latest->access.in_force) {
        number = dtkv_access_who (&latest->access, who)->number;
    }
    rules_edition_release (&latest);
    return number;
}

static void s_name (void *argument, uint64_t who, dt_buffer_t *name)
{
    static const dtkv_access_t no_rules = {
        .anyone = {.name = (const uint8_t *) DTKV_ACCESS_ANYONE,
                   .name_bytes = sizeof DTKV_ACCESS_ANYONE - 1},
    };
    rules_edition_t *edition = NULL;
    rules_board_take (argument, &edition);
    const dtkv_principal_t *found = dtkv_access_who (edition ? &edition->access : &no_rules, who);
    dt_buffer_append (name, found->name, found->name_bytes);
    dt_buffer_append (name, "", 1);
    rules_edition_release (&edition);
}

static uint64_t s_losses (void *argument)
{
    const rules_board_t *self = argument;
    return atomic_load (&self->losses);
}

net_guard_t rules_board_guard (rules_board_t *self)
{
    net_guard_t guard = {
        .argument = self,
        .judge = s_judge,
        .number = s_number,
        .name = s_name,
        .losses = s_losses,
        .knowledge = s_knowledge,
        .recall = s_recall,
        .awaits = s_awaits,
        .caught_up = s_caught_up,
        .go_by_memory = s_go_by_memory,
        .source = s_source,
        .write_version = s_write_version,
    };
    rules_transfer_connect (&guard);
    return guard;
}

// --- in front of it ------------------------------------------------------------------------------

void rules_reader_deinit (rules_reader_t *self)
{
    rules_edition_release (&self->held);
    if (self->store) { // A replica that takes this one's place starts without its rules.
        pthread_mutex_lock (&self->board->lock);
        rules_group_t *group = rules_board_group (self->board, self->group_id);
        if (group->store == self->store) {
            s_clear_group (group);
        }
        pthread_mutex_unlock (&self->board->lock);
    }
}

void rules_reader_renew (rules_reader_t *self, dtkv_rules_state_t state)
{
    if (!self->board) {
        return;
    }
    rules_board_take (self->board, &self->held);
    const dtkv_access_t *own = state.own;
    bool made_here = own->in_force && own->source == 0;
    *state.newer = self->held && !made_here ? &self->held->access : NULL;
}

static __attribute__ ((cold, noinline)) void
s_note_change (rules_reader_t *self, dtkv_rules_state_t state, const dt_entry_t *entry)
{
    const dtkv_access_t *access = state.own;
    if (self->has_copy && !access->in_force && entry && entry->operation != DTKV_RULES_COPY) {
        s_drop_copy (self->board, self->group_id, entry->index);
    }
    self->noted = access->built_from;
    self->store = state.own;
    self->has_copy = access->in_force && access->source != 0;
    rules_board_note (self->board, self->group_id, state);
    rules_reader_renew (self, state);
}

void rules_reader_note (rules_reader_t *self, dtkv_rules_state_t state, const dt_entry_t *entry)
{
    // A state that was restored counts its changes from the start, so the number may be the same.
    if ((self->noted != state.own->built_from || !entry) && self->board) {
        s_note_change (self, state, entry);
    }
}
