// Runs a model, which has defined `apply`, `check_end` and `may_repeat`.
//
// A group is one durable log, so it applies a step at once and never forgets it. A change of its
// leader loses or delays a step or a reply. `apply` runs in a d_step, where an `if` takes the first
// branch whose guard holds.

#ifndef number_is_name
#define number_is_name false // Whether a trace shows the step's number as an mtype.
#endif

// The label `accept` makes an endless run an error (every_run_ends). So each run comes to `check_end`.
active proctype groups () {
    bool is_late;
accept:
    do
    :: turn ! 0
    :: atomic {
        proposed ? is_late;
        printf ("group %d: ", step.group); printm (step.kind); printf (" (%d, ", step.id);
        if
        :: number_is_name -> printm (step.number); printf (")")
        :: else -> printf ("%d)", step.number)
        fi;
        if
        :: !is_late && fault (" is lost") -> reply = UNKNOWN
        :: !is_late && fault (" is delayed") -> delayed[faults - 1] ! step; reply = UNKNOWN
        :: d_step { reply = OK; apply () };
            if
            :: skip
            :: !is_late && fault (" loses its reply") -> reply = UNKNOWN; result = 0
            :: may_repeat && fault (" will come again") -> delayed[faults - 1] ! step
            fi
        fi;
        printf (": "); say (reply);
        is_late = false;
        applied ! 0
    }
    :: atomic { timeout -> check_end (); break }
    od
}

// Delivers a delayed step at any later time. Nobody hears the reply.
active [FAULTS] proctype courier () {
end:
    atomic { delayed[_pid % FAULTS] ? step; printf ("late: "); proposed ! true; applied ? 0; tidy () };
    goto end
}
