// A move, and one of these: a client's write, a cancellation, a session, leases, or a watch.

#define may_repeat true
#define is_held(g) false

#include "network.pml"
#include "move_state.pml"
#include "store.pml"
#include "move_steps.pml"

#define OWNED 8  // A key that ends with its session or its lease.
#define JOB   16 // A job of a topic, which is held as long.

mtype = { WRITE };

// The client has a session in each group: the number of its last request, and the reply.
typedef Session { byte number; mtype kept }
Session sessions[GROUPS];
#define session sessions[step.group]

// `dtkv_session_apply.c: dtkv_store_write_once`, `dtkv_store.c: dtkv_store_write`,
// `dtkv_migrate.c: dtkv_migrate_admit`
inline write_once () {
    if
    :: step.number <= session.number && !(departure.switch_index && planted (subtree_retry_redirected)) ->
        reply = session.kept
    :: !serves[step.group] && !planted (mount_not_checked) -> reply = MOVED
    :: is_frozen (step.group) && !planted (subtree_freeze_leaks) -> reply = BUSY
    :: else -> write (step.group, PLAIN)
    fi;
    when (reply != BUSY && step.number > session.number, session.number = step.number; session.kept = reply)
}

bool is_cancelled, has_session_ended;

inline apply () {
    when (step.kind == WRITE, write_once ());
    apply_move_step ()
}

inline check_end () {
    check_move_end ();
    check (refusal_is_final, !is_cancelled || owner == SOURCE);
    check (lifetime_is_kept, !has_session_ended || !(keys[owner] & OWNED))
}

#include "groups.pml"

// Repeats its write until a group gives a final answer. After MOVED, it is a new request.
// `dtkv_session_apply.c: s_admit`
proctype writer () {
    byte g = SOURCE, number = 1;
    atomic {
        do
        :: call (WRITE, g, 0, number);
            if
            :: reply == OK -> break
            :: reply == BUSY -> await (!is_frozen (g))
            :: reply == MOVED -> when (g == TARGET, await (serves[TARGET])); g = TARGET; number++
            :: reply == UNKNOWN
            fi
        od;
        check (no_write_lost, written[SOURCE] & PLAIN);
        stop ()
    }
}

// `dtkv_subtree.c: dtkv_subtree_cancel`
proctype operator () {
    atomic {
        printf ("the move is cancelled in the phase "); say (departure.phase);
        when (is_copying, departure.phase = ABANDONED; export.attempt = 0; export.changed = 0);
        is_cancelled = !departure.switch_index || planted (subtree_cancelled_late);
        stop ()
    }
}

// Nothing expires in a frozen or hidden subtree. `dtkv_store.c: s_pass`
#define server         (serves[TARGET] -> TARGET : SOURCE)
#define may_expire(key) (serves[server] && !is_frozen (server) && keys[server] & key)

// `dtkv_expire.c: dtkv_expire`
inline expire (what, is_due) {
    printf ("group %d: %d expires\n", server, what);
    check (lifetime_is_kept, is_due);
    write (server, what)
}

// The session stays in the source, and has a guest in the target.
// `dtkv_migrate_guests.c: s_receive`, `migrator_target.c: s_check_guests`
#define has_guest_ended \
    ((has_session_ended && !planted (subtree_guest_stays)) || planted (subtree_guest_expires))

// The end of a session returns its job even during a freeze. `dtkv_session_apply.c: dtkv_store_end_session`
proctype session_end () {
end:
    do
    :: d_step {
        !has_session_ended -> has_session_ended = true;
        printf ("the session ends\n");
        when (serves[SOURCE], write (SOURCE, JOB));
        when (!planted (subtree_topic_unfrozen), renew_freeze (SOURCE))
    }
    :: d_step {
        may_expire (OWNED) && (serves[SOURCE] -> has_session_ended : has_guest_ended) ->
        expire (OWNED, has_session_ended)
    }
    od
}

// Each group goes by its own clock. `dtkv_store.c: s_pass`
proctype lease (byte key) {
end:
    do
    :: d_step { time < LEASE -> time = LEASE; printf ("the lease runs out\n") }
    :: d_step {
        may_expire (key) && clock (server) >= (key == JOB -> job_deadline[server] : key_deadline[server]) ->
        expire (key, time >= LEASE)
    }
    od
}

// A watch has had all changes up to the switch, and continues in the target. `dtkv_watch.c: s_find_start`
#define watch_start (planted (subtree_watch_skips) -> indexes[TARGET] : arrival.switch_index)
proctype watcher () {
end:
    atomic {
        serves[TARGET] -> check (in_order, version < departure.switch_index || version > watch_start)
    }
}

init {
    atomic {
        if
        :: initial = PLAIN; run writer (); run watcher ()
        :: initial = PLAIN; run operator ()
        :: initial = OWNED | JOB; run session_end ()
        :: initial = OWNED; run lease (OWNED)
        :: initial = JOB; run lease (JOB)
        fi;
        start_move ()
    }
}
