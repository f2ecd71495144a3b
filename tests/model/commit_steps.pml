// The commit across groups (docs/design/sharding.md): what the groups apply, the coordinator, and the recovery.
//
// A transaction writes its key in each of its groups, on the condition that none has the key PLAIN.

#define IDS (COORDINATORS * ATTEMPTS)
#define number_is_name (step.kind == DECIDE)

mtype = { PREPARE, DECIDE, COMMIT, RELEASE, ASK, DOUBT, FORGET }; // Steps.
mtype = { YES, NO, QUEUED, BLOCKED, FENCED, COMMITTED };          // Verdicts.
mtype = { WAITING, GRANTED, DOUBTFUL, DECIDED };                  // States of a hold.

// What the steps of an attempt carry. No field changes after the first step that uses it.
typedef Attempt {
    byte key, parts, since, mounts;
    bool waits;
    byte tickets[GROUPS] // Of the votes.
}
Attempt attempts[IDS];
bool is_running[IDS]; // Its coordinator still works on it.

typedef Hold { mtype state; byte ticket, round, tried }
Hold holds[GROUPS * IDS];
byte last_ticket[GROUPS];

byte home, home_index, fence;
byte answered, committed; // The keys whose replies the client's session keeps, and the successful ones.

#define hold(g, i) holds[(g) * IDS + (i)]
#define own        hold (step.group, step.id)
#define asked      attempts[step.id]

#define any(test, g, x) (test (g, 0, x) || test (g, 1, x) || test (g, IDS - 2, x) || test (g, IDS - 1, x))
#define is_in(g, i, s)    (hold (g, i).state == s)
#define is_ahead(g, i, t) (hold (g, i).ticket != 0 && hold (g, i).ticket < t)
#define is_doubtful(g)    any (is_in, g, DOUBTFUL)
#define is_held(g)        (any (is_in, g, GRANTED) || is_doubtful (g))
#define is_turn(g, i)     (!any (is_ahead, g, hold (g, i).ticket))

// `dtkv_crossing.c: dtkv_crossing_release`
inline release () {
    when (own.state != DECIDED, own.state = 0; own.ticket = 0; own.round = 0; own.tried = 0)
}

// `dtkv_crossing_prepare.c: s_hold`, `dtkv_crossing_prepare.c: s_try`
inline hold_and_vote () {
    when (!own.state, last_ticket[step.group]++; own.ticket = last_ticket[step.group]);
    own.round = step.number;
    if
    :: is_turn (step.group, step.id) || planted (cross_grants_twice) ->
        own.state = GRANTED;
        own.tried = keys[step.group];
        reply = (own.tried & PLAIN -> NO : YES);
        result = own.ticket
    :: is_doubtful (step.group) || !asked.waits ->
        reply = (is_doubtful (step.group) -> BUSY : BLOCKED);
        release ()
    :: else -> own.state = WAITING; reply = QUEUED
    fi
}

// `dtkv_crossing_prepare.c: dtkv_crossing_prepare`, `dtkv_crossing_prepare.c: s_prepare`
inline prepare () {
    if
    :: own.state && own.state != WAITING && (own.round >= step.number || own.state != GRANTED) // Late.
    :: !serves[step.group] -> release (); reply = MOVED; result = mount[step.group]
    :: is_frozen (step.group) -> release (); reply = BUSY
    :: else -> hold_and_vote ()
    fi
}

// `dtkv_crossing_decide.c: s_conclude`, `dtkv_crossing_decide.c: s_record`
#define has_own_part (asked.parts & ONLY (home))
inline conclude () {
    answered = answered | asked.key;
    if
    :: step.number == NO || (has_own_part && keys[home] & PLAIN) -> reply = REFUSED
    :: else ->
        committed = committed | asked.key;
        when (has_own_part, write (home, asked.key));
        when (!planted (cross_decision_unrecorded), own.state = DECIDED);
        reply = COMMITTED
    fi
}

// `dtkv_session_apply.c: dtkv_store_write_once`, `dtkv_crossing_decide.c: dtkv_crossing_decide`,
// `dtkv_crossing_decide.c: s_run_own`
inline decide () {
    release ();
    home_index++;
    if
    :: answered & asked.key && !planted (retry_happens_again) // The session repeats its reply.
    :: asked.mounts != mount[home] -> reply = MOVED; result = mount[home]
    :: (asked.since < fence && !planted (cross_fence_ignored)) || own.state -> reply = FENCED
    :: has_own_part && (is_frozen (home) || is_doubtful (home)) -> reply = BUSY
    :: has_own_part && is_held (home) -> reply = BLOCKED
    :: else -> conclude ()
    fi
}

// `dtkv_crossing_apply.c: s_unwrap`
#define is_meant (own.state && (!step.number || own.ticket == step.number || planted (cross_any_ticket)))

// `dtkv_crossing_apply.c: s_commit`
inline commit () {
    if
    :: is_meant && own.state != WAITING ->
        check (all_or_nothing, committed & asked.key);
        check (isolated, keys[step.group] == own.tried);
        write (step.group, asked.key);
        when (!planted (commit_keeps_freeze), renew_freeze (step.group))
    :: else
    fi;
    when (is_meant, release ())
}

// `dtkv_crossing_apply.c: s_ask`
inline ask () {
    if
    :: own.state == DECIDED -> reply = COMMITTED
    :: else -> reply = FENCED; when (fence <= asked.since, fence = asked.since + 1)
    fi
}

// `dtkv_crossing_apply.c: s_doubt`
inline doubt () {
    if
    :: own.state == WAITING -> release ()
    :: own.state == GRANTED -> own.state = DOUBTFUL
    :: else
    fi
}

// `dtkv_crossing_apply.c: s_dispatch`, `dtkv_crossing_apply.c: s_forget`
inline apply_commit_step () {
    if
    :: step.kind == PREPARE -> prepare ()
    :: step.kind == DECIDE -> decide ()
    :: step.kind == COMMIT -> commit ()
    :: step.kind == RELEASE -> when (is_meant, release ())
    :: step.kind == ASK -> ask ()
    :: step.kind == DOUBT -> doubt ()
    :: step.kind == FORGET -> when (own.state == DECIDED, own.state = 0)
    :: else
    fi
}

// Take a group out of the set `left`: the lowest one, or any.
inline take (is_lowest) {
    if
    :: left & 1 -> g = 0
    :: left & 2 && !(is_lowest && left & 1) -> g = 1
    :: left & 4 && !(is_lowest && left & 3) -> g = 2
    fi;
    left = left & ~ONLY (g)
}

// `cross_decide.c: s_commit`, `cross_decide.c: cross_decide_on_committed`,
// `cross_orphans.c: s_commit_others`
inline commit_others () {
    left = attempts[id].parts & ~ONLY (home);
    do
    :: left ->
        take (false);
        call (COMMIT, g, id, attempts[id].tickets[g]);
        when (reply == UNKNOWN, left = 0; break)
    :: else -> call (FORGET, home, id, 0); break
    od
}

// One copy of a client's request, at one node. It is ordered from the start if it has met a hold.
// `cross_coordinator.c: cross_coordinator_add`
proctype coordinator (byte id, key; bool is_ordered) {
    byte since, mounts, route; // What the node has heard of the home, and of the second path.
    byte left, held, g, round;
    mtype vote, verdict;
    atomic {
        mounts = 1; route = 1;
begin: // `cross_attempt.c: cross_transaction_begin`
        attempts[id].key = key;
        attempts[id].parts = parts_by (route);
        attempts[id].since = since;
        attempts[id].mounts = mounts;
        left = parts_by (route) & ~(is_ordered -> 0 : ONLY (home));
        attempts[id].waits = is_ordered || !(left & (left - 1)); // It needs only one hold.
        is_running[id] = true;
        vote = YES; verdict = 0;

        do // `cross_prepare.c: cross_prepare_advance`
        :: left ->
            take (is_ordered);
again: // `cross_prepare.c: cross_prepare_part`, `cross_prepare.c: cross_prepare_on_heard`
            round++;
            call (PREPARE, g, id, round);
            held = held | ONLY (g);
            if
            :: reply == YES || reply == NO ->
                attempts[id].tickets[g] = result;
                round = 0;
                when (reply == NO, vote = NO)
            :: reply == QUEUED -> // `cross_coordinator.c: cross_coordinator_nudge`
                await (is_turn (g, id) || is_doubtful (g));
                goto again
            :: reply == UNKNOWN -> goto done // The node has crashed,
            :: reply == UNKNOWN || reply == OK -> goto follow // or it gives up.
            :: else -> held = held & ~ONLY (g); goto follow
            fi
        :: else -> break
        od;

        // `cross_decide.c: cross_decide`, `cross_decide.c: cross_decide_on_heard`
        g = home;
        call (DECIDE, home, id, vote);
        if
        :: reply == UNKNOWN -> goto done
        :: reply == COMMITTED -> commit_others (); goto done
        :: else -> since = home_index; held = held & ~ONLY (home)
        fi;

follow: // `cross_attempt.c: cross_transaction_follow`, `cross_attempt.c: s_learn`
        verdict = reply; vote = 0;
        when (reply == BLOCKED, is_ordered = true);
        when (reply == MOVED, route = (result -> result : mount[home]));
        when (reply == MOVED && g == home, mounts = result; is_ordered = false);

        // `cross_transaction.c: cross_transaction_release`
        left = held; held = 0; round = 0;
        do
        :: left -> take (true); call (RELEASE, g, id, 0)
        :: else -> break
        od;
        if // `cross_attempt.c: cross_transaction_begin_again`
        :: (verdict == BLOCKED || verdict == MOVED || verdict == FENCED) && (id + 1) % ATTEMPTS != 0 ->
            is_running[id] = false;
            id++;
            goto begin
        :: else
        fi;
done:
        is_running[id] = false;
        since = 0; left = 0; held = 0; g = 0; round = 0; is_ordered = 0; vote = 0; verdict = 0;
        stop ()
    }
}

// What a group's leader does about one quiet hold. `cross_orphans.c: cross_orphans_resolve`
proctype recovery (byte group, id) {
    byte ticket, left, g;
    mtype next;
end:
    do
    :: atomic {
        if
        :: hold (group, id).state && !is_running[id] && !(is_in (group, id, DOUBTFUL) && planted (doubt_is_final))
        :: hold (group, id).state && is_running[id] && fault ("a coordinator seems dead\n")
        fi;
        if
        :: hold (group, id).state == DECIDED -> commit_others ()
        :: hold (group, id).state == WAITING -> call (DOUBT, group, id, 0)
        :: else -> // `cross_orphans.c: s_on_answer`
            ticket = hold (group, id).ticket;
            call (ASK, home, id, 0);
            if
            :: reply == UNKNOWN -> next = DOUBT
            :: reply == COMMITTED && group != home && attempts[id].tickets[group] == ticket -> next = COMMIT
            :: else -> next = RELEASE
            fi;
            call (next, group, id, ticket)
        fi;
        ticket = 0; g = 0; next = 0;
        tidy ()
    }
    // A new leader has the same holds, also after a snapshot. `dtkv_cross_module.c: s_start`
    :: d_step { is_in (group, id, DECIDED) && planted (cross_holds_unsaved) -> hold (group, id).state = 0 }
    od
}

byte each; // For loops.

inline start_recovery () {
    assert (IDS <= 4); // `any` looks at no more.
    for (each : 0 .. GROUPS * IDS - 1) { run recovery (each / IDS, each % IDS) }
}

inline check_commit_end () {
    for (each : 0 .. GROUPS * IDS - 1) { check (every_hold_ends, !holds[each].state) };
    for (each : 0 .. GROUPS - 1) {
        check (all_or_nothing, (written[path_in (each)] & (FIRST | SECOND)) == committed)
    }
}
