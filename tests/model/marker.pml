// Numbered markers (docs/design/clients.md). A client repeats its requests at other nodes, and may give one up and send
// the next. Any copy may be late, so all copies of all requests run at once.

// A node writes under a native session, which carries each of its steps out only once.
#define may_repeat false

#include "network.pml"

mtype = { GUARDED, UNGUARDED, SEAL, END }; // Steps. Their id is the sequence number.
mtype = { FREE, BEGUN, TAKEN };            // With OK and REFUSED: what the marker says about a number.

typedef Marker { byte sequence, digest; mtype mark }
Marker marker;

byte happened, sealed; // For the checks: sets of sequence numbers.
#define has(set, n) (set & (1 << n))

// `txn_marker.c: s_if_used`
#define is_used (marker.sequence >= step.id)
#define is_own  (marker.sequence == step.id && marker.digest == step.id)

// `txn_marker.c: s_put`
inline put (a_sequence, a_mark) {
    marker.sequence = a_sequence; marker.digest = step.id; marker.mark = a_mark
}

inline take_effect () {
    check (at_most_once, !has (happened, step.id));
    check (refusal_is_final, !has (sealed, step.id));
    happened = happened | (1 << step.id)
}

// `txn_marker.c: txn_marker_guard`
inline guarded_write () {
    if
    :: is_own && !planted (marker_unguarded) -> reply = REFUSED
    :: is_used && !is_own && !planted (marker_forgets_order) -> reply = REFUSED
    :: else ->
        check (in_order, happened >> step.id <= 1);
        take_effect ();
        put (step.id, OK)
    fi
}

// `txn_marker.c: txn_marker_seal`, `txn_marker.c: txn_marker_read`
inline seal () {
    if
    :: is_used -> reply = (is_own || planted (marker_of_another) -> marker.mark : TAKEN)
    :: else -> reply = FREE; put (step.id, step.number)
    fi
}

// `txn_marker.c: txn_marker_end`
inline end_claim () {
    if
    :: !is_own || marker.mark != BEGUN
    :: step.number == FREE -> put (step.id - 1, BEGUN)
    :: else -> put (step.id, step.number)
    fi
}

inline apply () {
    if
    :: step.kind == GUARDED -> guarded_write ()
    :: step.kind == UNGUARDED -> take_effect ()
    :: step.kind == SEAL -> seal ()
    :: step.kind == END -> end_claim ()
    fi
}

#define check_end()    skip
#define number_is_name (step.kind == SEAL || step.kind == END)
#include "groups.pml"

// REFUSED is an error with the header Dongting-Sealed. `console_once.c: console_once_deinit`
inline answer () {
    printf ("request %d is answered: ", sequence); say (outcome);
    when (outcome == OK, check (no_write_lost, has (happened, sequence)));
    when (outcome == REFUSED, sealed = sealed | (1 << sequence));
    check (refusal_is_final, !(sealed & happened))
}

// The store may refuse any copy, for example because of a condition or a quota.
// `console_once.c: console_once_write`, `console_once.c: console_once_seal`
inline guard () {
    if
    :: send (GUARDED, 0, sequence, 0)
    :: reply = REFUSED
    fi;
    when (reply == REFUSED && !planted (marker_unsealed), call (SEAL, 0, sequence, REFUSED));
    outcome = (reply == FREE -> REFUSED : reply)
}

// `console_once.c: console_once_claim`, `console_once.c: s_end_claim`
inline claim () {
    send (SEAL, 0, sequence, BEGUN);
    outcome = reply;
    if
    :: outcome == FREE ->
        if
        :: call (UNGUARDED, 0, sequence, 0); outcome = reply
        :: outcome = REFUSED
        :: outcome = FREE // Status 503: nothing was done.
        fi;
        when (outcome == UNKNOWN && planted (marker_freed_in_doubt), outcome = FREE);
        when (outcome != UNKNOWN, call (END, 0, sequence, outcome))
    :: else
    fi
}

// One copy of a request, at one node. `console_once.c: console_once_begin`
proctype copy (byte sequence; bool is_guarded) {
    mtype outcome;
    atomic {
        if
        :: is_guarded -> guard ()
        :: else -> claim ()
        fi;
        answer ();
        outcome = 0;
        stop ()
    }
}

init {
    byte sequence, copies, is_guarded;
    atomic {
        for (sequence : 1 .. REQUESTS) {
            select (is_guarded : 0 .. 1);
            for (copies : 1 .. COPIES) { run copy (sequence, is_guarded) }
        }
    }
}
