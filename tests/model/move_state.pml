// What the groups keep for the move of a subtree (docs/design/sharding.md), and what a write does to it.

#define GROUPS 3
#define HOLDER 0 // It mounts the source.
#define SOURCE 1
#define TARGET 2

#define path_in(g) (g == TARGET -> SOURCE : g)

mtype = { COPYING, FROZEN, SWITCHED, DONE, ABANDONED };

typedef Departure { mtype phase = COPYING; byte attempt, frozen_index, switch_index }
typedef Export { byte attempt, changed } // In the memory of the source's leader.
typedef Arrival { byte attempt, pages, switch_index; bool is_leftover }
Departure departure;
Export export;
Arrival arrival;
bool has_holder = true;

byte indexes[GROUPS];  // They count only writes and switches.
byte version, initial; // For the checks: the index of the last write, and the keys at the start.

// The target's clock is ahead. A temporary key and a held job each have a deadline.
#define LEASE    2
#define clock(g) (time + (g == TARGET -> LEASE : 0))
byte time, frozen_at, key_deadline[GROUPS] = LEASE, job_deadline[GROUPS] = LEASE;

#define is_copying   (departure.phase == COPYING || departure.phase == FROZEN)
#define is_moving    (is_copying || departure.phase == SWITCHED)
#define is_frozen(g) (g == SOURCE && departure.phase == FROZEN)
#define has_hidden   (arrival.attempt || arrival.is_leftover)

// `dtkv_export.c: s_observe`
inline observe (in_group, the_key) {
    if
    :: in_group != HOLDER ->
        indexes[in_group]++;
        check (in_order, indexes[in_group] > version);
        version = indexes[in_group];
        when (export.attempt && !planted (subtree_changes_untracked),
              export.changed = export.changed | the_key)
    :: else
    fi
}

// A frozen subtree has changed, so the switch needs another page. `dtkv_migrate.c: dtkv_migrate_settle`
inline renew_freeze (in_group) {
    when (is_frozen (in_group), departure.frozen_index++)
}
