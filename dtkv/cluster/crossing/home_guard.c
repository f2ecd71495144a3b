// The verdicts that the node remembers, and the inquiries that are under way.

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/crossing/home_internal.h"
#include "dtkv/cluster/reconciler/cluster_messages.h"
#include "raft/session/dtkv_helpers.h"

#define FRESH_NS  CLUSTER_MS (1000) // An older verdict is checked again while it is being used.
#define COMMIT_NS CLUSTER_MS (1000) // An admitted write is applied within this time.
#define RETRY_NS  CLUSTER_MS (3000) // A client repeats a request within this time.

enum {
    VERDICTS_BYTES_MAX = 8 * 1024 * 1024,
    PRINCIPAL_INQUIRIES_MAX = 16,
};

typedef struct {
    home_question_t question; // Its path is in the same allocation.
    int64_t begun_ns;         // Of the inquiry.
    int64_t ended_ns;
    home_verdict_t verdict;
} s_entry_t;

static int s_compare (const home_question_t *one, const home_question_t *other)
{
    const uint32_t ones[] = {one->group, one->kind, one->target, one->scope_bytes};
    const uint32_t others[] = {other->group, other->kind, other->target, other->scope_bytes};
    const int order = memcmp (ones, others, sizeof ones);
    return order ? order
                 : dtkv_bytes_compare (one->path.data, one->path.bytes, other->path.data,
                                       other->path.bytes);
}

static bool s_is_not_after (const void *entry, const void *question)
{
    return s_compare (&((const s_entry_t *) entry)->question, question) <= 0;
}

// *end becomes the position behind the entry, or the position at which it belongs.
static s_entry_t *s_find (const home_guard_t *self, const home_question_t *question, size_t *end)
{
    void *last;
    *end = dt_ranked_search (&self->verdicts, s_is_not_after, question, &last);
    s_entry_t *entry = last;
    return entry && s_compare (&entry->question, question) == 0 ? entry : NULL;
}

// The lasting verdict that admits a write; or NULL.
static s_entry_t *s_find_lasting (const home_guard_t *self, const home_question_t *question,
                                  size_t *end)
{
    const msgpack_slice_t path = question->path;
    home_question_t above = *question;
    const size_t reach = home_question_reach (question);
    for (size_t bytes = 0; bytes < reach; bytes++) {
        above.path.bytes = bytes;
        const bool is_whole = bytes == path.bytes;
        s_entry_t *entry =
            bytes == 0 || is_whole || path.data[bytes] == '.' ? s_find (self, &above, end) : NULL;
        if (entry && entry->verdict.lasts &&
            (is_whole || entry->verdict.subtree_bytes != HOME_NONE)) {
            return entry;
        }
    }
    return NULL;
}

static void s_forget (home_guard_t *self, size_t at)
{
    s_entry_t *entry = dt_ranked_remove (&self->verdicts, at);
    self->verdicts_bytes -= DT_RANKED_ITEM_MEMORY + sizeof *entry + entry->question.path.bytes;
    free (entry);
}

static void s_remember (home_guard_t *self, const home_inquiry_t *inquiry,
                        const home_verdict_t *verdict)
{
    const dt_env_t *env = self->service.env;
    home_question_t question = inquiry->question;
    size_t end;
    for (const s_entry_t *old; (old = s_find_lasting (self, &question, &end));) {
        if (verdict->refusal.rc == DT_ERR_NOT_READY &&
            (verdict->quota_bytes == HOME_NONE ||
             verdict->quota_bytes < old->question.path.bytes)) {
            return; // What was known stays true while a group is down.
        }
        s_forget (self, end - 1);
    }
    while (self->verdicts_bytes > VERDICTS_BYTES_MAX) {
        s_forget (self, env->entropy (env) % dt_ranked_count (&self->verdicts));
    }
    if (verdict->lasts && verdict->subtree_bytes != HOME_NONE) {
        question.path.bytes = verdict->subtree_bytes;
    }
    if (s_find (self, &question, &end)) {
        s_forget (self, --end);
    }
    s_entry_t *entry = dt_malloc (sizeof *entry + question.path.bytes);
    *entry = (s_entry_t){question, inquiry->begun_ns, env->now_ns (env), *verdict};
    entry->question.path.data = memcpy (entry + 1, question.path.data, question.path.bytes);
    dt_ranked_insert (&self->verdicts, end, entry);
    self->verdicts_bytes += DT_RANKED_ITEM_MEMORY + sizeof *entry + question.path.bytes;
}

static bool s_is_asked (const home_guard_t *self, const home_question_t *question)
{
    for (size_t i = 0; i < HOME_INQUIRIES_MAX; i++) {
        if (self->inquiries[i].is_used && s_compare (&self->inquiries[i].question, question) == 0) {
            return true;
        }
    }
    return false;
}

// False if the inquiry has to wait for others to end.
static bool s_begin (home_guard_t *self, const home_question_t *question, uint64_t principal,
                     int64_t now_ns)
{
    home_inquiry_t *unused = NULL;
    size_t own = 0;
    for (size_t i = 0; i < HOME_INQUIRIES_MAX; i++) {
        home_inquiry_t *inquiry = &self->inquiries[i];
        own += inquiry->is_used && inquiry->principal == principal;
        unused = inquiry->is_used ? unused : inquiry;
    }
    if (!unused || own >= PRINCIPAL_INQUIRIES_MAX || s_is_asked (self, question)) {
        return false;
    }
    *unused = (home_inquiry_t){self, *question, principal, now_ns, .is_used = true};
    unused->question.path.data =
        memcpy (dt_malloc (question->path.bytes + 1), question->path.data, question->path.bytes);
    group_service_count (&self->service, 0);
    return true;
}

void home_guard_consult (home_guard_t *self, const home_question_t *question, uint64_t principal,
                         int64_t since_ns, bool can_wait, home_verdict_t *verdict)
{
    const dt_env_t *env = self->service.env;
    size_t end;
    pthread_mutex_lock (&self->lock);
    s_entry_t *entry = s_find_lasting (self, question, &end);
    if (entry) {
        if (since_ns - entry->ended_ns > FRESH_NS &&
            s_begin (self, question, principal, env->now_ns (env))) {
            entry->ended_ns = since_ns;
        }
        *verdict = entry->verdict;
    } else if ((entry = s_find (self, question, &end)) && !entry->verdict.lasts &&
               (can_wait ? entry->begun_ns : entry->ended_ns + RETRY_NS) >= since_ns) {
        *verdict = entry->verdict;
    } else if (self->has_stopped) {
        *verdict =
            (home_verdict_t){{DT_ERR_STOPPING, "this node is stopping"}, .quota_bytes = HOME_NONE};
    } else {
        (void) s_begin (self, question, principal, env->now_ns (env));
        *verdict = (home_verdict_t){
            .refusal = {DT_ERR_AGAIN, "the node is still asking other groups where this path "
                                      "belongs; try again"}};
    }
    pthread_mutex_unlock (&self->lock);
}

bool home_guard_is_unmounting (home_guard_t *self, uint32_t group, msgpack_slice_t path)
{
    const dt_env_t *env = self->service.env;
    const home_question_t question = {.kind = HOME_UNMOUNT, .group = group, .path = path};
    size_t end;
    pthread_mutex_lock (&self->lock);
    const s_entry_t *entry = s_find (self, &question, &end);
    const bool is_unmounting =
        s_is_asked (self, &question) || (entry && entry->verdict.refusal.rc == 0 &&
                                         env->now_ns (env) - entry->ended_ns < COMMIT_NS);
    pthread_mutex_unlock (&self->lock);
    return is_unmounting;
}

static void s_end (home_inquiry_t *inquiry)
{
    free ((void *) inquiry->question.path.data);
    *inquiry = (home_inquiry_t){0};
}

// Returns true if the inquiry continues, to find out whether the first group is back.
static bool s_decide (home_inquiry_t *inquiry, bool insists)
{
    home_guard_t *self = inquiry->guard;
    home_verdict_t verdict;
    home_inquire (self, &inquiry->question, insists, &verdict);
    const bool continues = verdict.is_recalled && !self->is_probing;
    pthread_mutex_lock (&self->lock);
    s_remember (self, inquiry, &verdict);
    if (!continues) {
        s_end (inquiry);
    }
    pthread_mutex_unlock (&self->lock);
    atomic_fetch_add (&self->news, 1);
    return continues;
}

static void s_inquire (void *argument)
{
    home_inquiry_t *inquiry = argument;
    home_guard_t *self = inquiry->guard;
    if (s_decide (inquiry, false)) {
        self->is_probing = true;
        (void) s_decide (inquiry, true);
        self->is_probing = false;
    }
}

static void s_run (void *argument)
{
    home_guard_t *self = argument;
    while (!self->service.is_stopping) {
        self->service.is_woken = false;
        for (size_t i = 0; i < HOME_INQUIRIES_MAX; i++) {
            home_inquiry_t *inquiry = &self->inquiries[i];
            pthread_mutex_lock (&self->lock);
            const bool is_new = inquiry->is_used && !inquiry->is_running;
            inquiry->is_running = inquiry->is_used;
            pthread_mutex_unlock (&self->lock);
            if (is_new && !cluster_actor_spawn ("home-inquiry", s_inquire, inquiry)) {
                s_inquire (inquiry);
            }
        }
        if (!self->service.is_woken) {
            (void) fiber_condition_wait (self->service.wanted, FIBER_FOREVER);
        }
    }
    pthread_mutex_lock (&self->lock);
    self->has_stopped = true;
    pthread_mutex_unlock (&self->lock);
    atomic_fetch_add (&self->news, 1);
}

void home_guard_serve (home_guard_t *self, rules_board_t *rules, cluster_actor_t *cluster,
                       raft_node_options_t *node)
{
    self->rules = rules;
    if (!cluster && node->groups_count > 0) {
        atomic_store (&self->first_group,
                      node->default_group ? node->default_group : node->groups[0].group_id);
    }
    node->admission = (raft_admission_t){self, home_writes_judge, &self->news};
    group_service_serve (&self->service, cluster, node);
}

home_guard_t *home_guard_new (const dt_env_t *env)
{
    home_guard_t *self = dt_zalloc (1, sizeof *self);
    const group_service_options_t options = {"homes", self, s_run, home_sight_answer, CLUSTER_HOME};
    group_service_init (&self->service, env, &options);
    pthread_mutex_init (&self->lock, NULL);
    return self;
}

void home_guard_destroy (home_guard_t **self_p)
{
    home_guard_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    for (size_t i = 0; i < HOME_INQUIRIES_MAX; i++) {
        s_end (&self->inquiries[i]);
    }
    dt_ranked_deinit (&self->verdicts, free);
    dt_ranked_deinit (&self->quotas, free);
    pthread_mutex_destroy (&self->lock);
    group_service_deinit (&self->service);
    free (self);
}
