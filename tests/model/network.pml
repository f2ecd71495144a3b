// What all models share: groups that apply one step at a time, and a network that makes faults.
//
// Processes are written like fibers. The body is `atomic`, and others run only where it calls,
// pauses or awaits. Variables that have been used up are set to 0, which keeps the states few.

// The invariants. These variables are always 0, and put a name into a failed assertion.
hidden byte all_or_nothing;   // A transaction writes all of its paths, or none.
hidden byte at_most_once;     // No write takes effect twice, however often it is sent.
hidden byte isolated;         // Nothing changes between vote and commit, and no read sees a half.
hidden byte one_owner;        // Only one group serves a path.
hidden byte no_write_lost;    // That group has every write that was acknowledged.
hidden byte in_order;         // Versions and sequence numbers rise, and a watch skips nothing.
hidden byte refusal_is_final; // What was reported as refused or cancelled never happens.
hidden byte lifetime_is_kept; // A key or a job lasts as long as its session or lease.
hidden byte every_hold_ends;  // At the end, no hold and no record of a decision is left.
hidden byte every_move_ends;  // At the end, clients find the subtree, and no other copy is left.
#define check(invariant, condition) assert (invariant || (condition))

#include "planted.pml"

#define when(condition, action) if :: condition -> action :: else fi

typedef Step {
    mtype kind;
    byte group;
    byte id;     // Of the attempt or request.
    byte number; // A round, a ticket, a page or an index, as the kind says.
    byte keys, changed, source_index, time_left; // Of a page.
    bool is_last
}

mtype = { OK, REFUSED, BUSY, MOVED, UNKNOWN };

Step step;   // The step that is being applied,
mtype reply; // its reply,
byte result; // and a number that comes with the reply.
byte faults; // So far.

chan turn = [0] of { bit };
chan proposed = [0] of { bool }; // Whether the step is late.
chan applied = [0] of { bit };
chan delayed[FAULTS] = [1] of { Step };

#define fault(what) faults < FAULTS -> faults++; printf (what)
#define say(name)   printm (name); printf ("\n")

inline tidy () {
    step.kind = 0; step.group = 0; step.id = 0; step.number = 0; step.is_last = 0;
    step.keys = 0; step.changed = 0; step.source_index = 0; step.time_left = 0;
    reply = 0; result = 0
}

inline pause ()          { tidy (); turn ? 0 }
inline await (condition) { tidy (); condition }
inline stop ()           { tidy (); end: false }

inline send (a_kind, a_group, an_id, a_number) {
    step.kind = a_kind; step.group = a_group; step.id = an_id; step.number = a_number;
    proposed ! false;
    applied ? 0
}

inline call (the_kind, the_group, the_id, the_number) {
    pause ();
    send (the_kind, the_group, the_id, the_number)
}
