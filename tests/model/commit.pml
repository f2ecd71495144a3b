// A transaction across all groups, and a rival: another transaction, a second copy of the same one, a
// write in one group, an expiry, or a read across groups.

#define COORDINATORS 2

// DECIDE is sent once, and the receiver drops a second frame: `raft_calls_serve.c: s_is_duplicate`.
#define may_repeat (step.kind != DECIDE || planted (decide_repeated))

// Nothing moves here.
#define path_in(g)      g
#define parts_by(route) (ONLY (GROUPS) - 1)
#define is_frozen(g)    false
#define renew_freeze(g) skip
#define observe(g, key) skip

#include "network.pml"
#include "store.pml"
#include "commit_steps.pml"

#define apply()     apply_commit_step ()
#define check_end() check_commit_end ()
#include "groups.pml"

// `dtkv_cross_state.c: dtkv_store_check_holds`, `dtkv_claims.c: dtkv_claims_keep_node`
proctype writer (byte g) {
    atomic {
        if
        :: !is_held (g) || planted (cross_writes_pass) -> printf ("group %d: a put\n", g)
        :: !is_held (g) || planted (cross_held_expires) -> printf ("group %d: an expiry\n", g)
        fi;
        write (g, PLAIN);
        stop ()
    }
}

// `dtkv_crossing_read.c: s_judge`, `dtkv_crossing_read.c: s_has_changed`
inline read_part (g, checks) {
    pause ();
    printf ("group %d: a read finds %d\n", g, keys[g]);
    when (is_held (g) && !planted (cross_reads_unclaimed), goto conflict);
    when (!checks, seen[g] = keys[g]);
    when (seen[g] != keys[g] && !planted (cross_read_unchecked), goto conflict)
}

// Reads all parts, and then checks them (docs/design/sharding.md). `cross_read.c: s_end_round`
proctype reader () {
    byte seen[GROUPS], round, left, g;
    atomic {
        for (round : 0 .. 1) {
            left = ONLY (GROUPS) - 1;
            do
            :: left -> take (false); read_part (g, round)
            :: else -> break
            od
        };
        for (g : 1 .. GROUPS - 1) { check (isolated, seen[g] == seen[0]) };
conflict:
        for (g : 0 .. GROUPS - 1) { seen[g] = 0 };
        round = 0; left = 0;
        stop ()
    }
}

init {
    atomic {
        for (each : 0 .. GROUPS - 1) { serves[each] = true };
        mount[home] = 1;
        start_recovery ();
        run coordinator (0, FIRST, false);
        if
        :: run writer (1)
        :: run writer (home)
        :: run reader ()
        :: run coordinator (ATTEMPTS, FIRST, false)
        :: run coordinator (ATTEMPTS, SECOND, false)
        :: run coordinator (ATTEMPTS, SECOND, true)
        fi
    }
}
