// Every known owner is in the hash table and in one of two lines. A newcomer that has run out of
// jobs moves to the line of the regulars instead of being forgotten at once. Otherwise owners that
// send one job at a time would always be newcomers, and could starve the regulars [RFC 8290 4.2].

#include "raft/machine/raft_turns.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"

enum { BUCKETS = 512 };

typedef struct s_owner s_owner_t;

struct s_owner {
    uint64_t id;
    s_owner_t *next_in_bucket;
    s_owner_t *next_in_line;
    raft_job_t *first, *last; // Its jobs. `last` is valid only if there is a first.
    size_t bytes;             // The sum over its jobs.
    int64_t credit_ns;        // What is left of its quantum. A debt is negative.
};

typedef struct {
    s_owner_t *first, *last; // `last` is valid only if there is a first.
} s_line_t;

struct raft_turns {
    raft_turns_options_t options;
    s_line_t newcomers, regulars;
    size_t jobs;  // The number of all owners' jobs.
    size_t bytes; // The sum over these jobs.
    s_owner_t *buckets[BUCKETS];
};

static void s_line_push (s_line_t *line, s_owner_t *owner)
{
    owner->next_in_line = NULL;
    *(line->first ? &line->last->next_in_line : &line->first) = owner;
    line->last = owner;
}

static s_line_t *s_current_line (raft_turns_t *self)
{
    return self->newcomers.first ? &self->newcomers : &self->regulars;
}

// The link that points to an owner, or the NULL link at the end of its bucket.
static s_owner_t **s_find (raft_turns_t *self, uint64_t id)
{
    s_owner_t **link = &self->buckets[dt_hash_mix (id) % BUCKETS];
    while (*link && (*link)->id != id) {
        link = &(*link)->next_in_bucket;
    }
    return link;
}

static raft_job_t *s_unlink_job (raft_turns_t *self, s_owner_t *owner, raft_job_t **link)
{
    raft_job_t *job = *link;
    *link = job->next;
    job->next = NULL;
    owner->bytes -= job->bytes;
    self->bytes -= job->bytes;
    self->jobs--;
    return job;
}

raft_turns_t *raft_turns_new (const raft_turns_options_t *options)
{
    dt_assert (options->quantum_ns > 0);
    raft_turns_t *self = dt_zalloc (1, sizeof *self);
    self->options = *options;
    return self;
}

static void s_line_free (s_line_t *line)
{
    while (line->first) {
        s_owner_t *owner = line->first;
        line->first = owner->next_in_line;
        free (owner);
    }
}

void raft_turns_destroy (raft_turns_t **self_p)
{
    raft_turns_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        dt_assert (self->jobs == 0);
        s_line_free (&self->newcomers);
        s_line_free (&self->regulars);
        free (self);
    }
}

bool raft_turns_add (raft_turns_t *self, uint64_t id, raft_job_t *job)
{
    s_owner_t **link = s_find (self, id);
    s_owner_t *owner = *link;
    if (!owner) {
        owner = *link = dt_malloc (sizeof *owner);
        *owner = (s_owner_t){.id = id, .credit_ns = self->options.quantum_ns};
        s_line_push (&self->newcomers, owner);
    }
    if (owner->first && job->bytes > 0 &&
        (owner->bytes + job->bytes > self->options.owner_bytes_max ||
         self->bytes + job->bytes > self->options.bytes_max)) {
        return false;
    }
    job->next = NULL;
    *(owner->first ? &owner->last->next : &owner->first) = job;
    owner->last = job;
    owner->bytes += job->bytes;
    self->bytes += job->bytes;
    self->jobs++;
    return true;
}

bool raft_turns_is_empty (const raft_turns_t *self)
{
    return self->jobs == 0;
}

// Each step pays off a quantum of work that was done, or retires an owner, so the cost of the loop
// is small beside that of the jobs.
raft_turn_t raft_turns_next (raft_turns_t *self)
{
    dt_assert (self->jobs > 0);
    for (;;) {
        s_line_t *line = s_current_line (self);
        s_owner_t *owner = line->first;
        dt_assert (owner);
        const bool is_newcomer = line == &self->newcomers;
        if (owner->first && owner->credit_ns > 0) {
            return (raft_turn_t){owner->first, owner->credit_ns, is_newcomer};
        }
        line->first = owner->next_in_line;
        if (owner->credit_ns <= 0) {
            owner->credit_ns += self->options.quantum_ns;
        } else if (!is_newcomer) {
            *s_find (self, owner->id) = owner->next_in_bucket;
            free (owner);
            continue;
        }
        s_line_push (&self->regulars, owner);
    }
}

void raft_turns_charge (raft_turns_t *self, int64_t work_ns, bool is_done)
{
    s_owner_t *owner = s_current_line (self)->first;
    dt_assert (owner && owner->first);
    owner->credit_ns -= work_ns;
    if (is_done) {
        s_unlink_job (self, owner, &owner->first);
    }
}

raft_job_t *raft_turns_take_expired (raft_turns_t *self, int64_t now_ns)
{
    raft_job_t *expired = NULL;
    raft_job_t **end = &expired;
    s_owner_t *const lines[] = {self->newcomers.first, self->regulars.first};
    for (size_t i = 0; i < 2; i++) {
        for (s_owner_t *owner = lines[i]; owner; owner = owner->next_in_line) {
            for (raft_job_t **link = &owner->first; *link;) {
                if ((*link)->deadline_ns <= now_ns) {
                    *end = s_unlink_job (self, owner, link);
                    end = &(*end)->next;
                } else {
                    owner->last = *link;
                    link = &(*link)->next;
                }
            }
        }
    }
    return expired;
}

void raft_turns_check (const raft_turns_t *self)
{
    size_t owners = 0, jobs = 0, bytes = 0;
    for (size_t i = 0; i < BUCKETS; i++) {
        for (const s_owner_t *owner = self->buckets[i]; owner; owner = owner->next_in_bucket) {
            size_t owner_bytes = 0;
            for (const raft_job_t *job = owner->first; job; job = job->next) {
                dt_assert (job->next || job == owner->last);
                owner_bytes += job->bytes;
                jobs++;
            }
            dt_assert (owner_bytes == owner->bytes);
            dt_assert (owner->credit_ns <= self->options.quantum_ns);
            bytes += owner_bytes;
            owners++;
        }
    }
    const s_owner_t *const lines[] = {self->newcomers.first, self->regulars.first};
    for (size_t i = 0; i < 2; i++) {
        for (const s_owner_t *owner = lines[i]; owner; owner = owner->next_in_line) {
            owners--;
        }
    }
    dt_assert (owners == 0);
    dt_assert (jobs == self->jobs);
    dt_assert (bytes == self->bytes);
}
