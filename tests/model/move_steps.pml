// The move of a subtree (docs/design/sharding.md): what the groups apply, and what their leaders do.

mtype = { RESTART, FREEZE, THAW, SWITCH, FINISH, FAIL, OPEN, PAGE, ATTACH, DISCARD, REPOINT };

// `dtkv_migrate_source.c: s_switch`, `dtkv_cross_module.c: s_admit_switch`
inline switch_away () {
    if
    :: departure.phase != FROZEN || departure.frozen_index != step.number -> reply = REFUSED
    :: is_held (SOURCE) && !planted (cross_switch_ignores) -> reply = REFUSED
    :: else ->
        serves[SOURCE] = false;
        mount[SOURCE] = TARGET;
        indexes[SOURCE]++;
        departure.phase = SWITCHED;
        departure.switch_index = indexes[SOURCE]
    fi
}

// `dtkv_migrate_source.c: dtkv_step_in_source`, `dtkv_migrate_source.c: s_step_of_move`,
// `dtkv_migrate_source.c: s_finish`
inline step_in_source () {
    if
    :: step.kind == FINISH && departure.phase == SWITCHED && !planted (finish_ignored) ->
        departure.phase = DONE;
        keys[SOURCE] = 0;
        when (step.number, mount[SOURCE] = HOLDER)
    :: !is_copying -> reply = REFUSED
    :: step.kind == FAIL -> departure.phase = ABANDONED
    :: step.kind == RESTART -> departure.phase = COPYING; departure.attempt = step.id
    :: step.id != departure.attempt -> reply = REFUSED
    :: step.kind == SWITCH -> switch_away ()
    :: step.kind == THAW -> departure.phase = COPYING
    :: step.kind == FREEZE && departure.phase == COPYING ->
        departure.phase = FROZEN;
        departure.frozen_index++;
        frozen_at = time
    :: else
    fi;
    // `dtkv_export.c: dtkv_export_drop_if_stale`
    when (!is_copying || export.attempt != departure.attempt, export.attempt = 0; export.changed = 0)
}

// An empty directory is no obstacle, even if it is the subtree itself.
// `migrator_calls.c: s_propose`, `dtkv_migrate_target.c: s_open`
inline open_copy () {
    if
    :: (arrival.pages || arrival.switch_index > step.number) && !planted (open_unchecked) ->
        reply = REFUSED
    :: arrival.attempt == step.id
    :: has_hidden || keys[TARGET] -> reply = BUSY
    :: else -> arrival.attempt = step.id; serves[TARGET] = false
    fi
}

// `dtkv_migrate.c: dtkv_stepping_exceed`
inline exceed (index) {
    when (indexes[TARGET] <= index && !planted (subtree_offset_kept), indexes[TARGET] = index + 1)
}

// `dtkv_migrate_target.c: s_page`, `dtkv_migrate_target.c: s_convert`
inline store_page () {
    if
    :: step.number == arrival.pages + 1 ->
        arrival.pages++;
        exceed (step.source_index);
        keys[TARGET] = (keys[TARGET] & ~step.changed) | step.keys;
        when (step.number == 1 && !planted (subtree_deadline_kept),
              key_deadline[TARGET] = clock (TARGET) + step.time_left);
        when (step.is_last && planted (subtree_attached_early), serves[TARGET] = true)
    :: else -> reply = (step.number <= arrival.pages -> OK : REFUSED)
    fi
}

// `dtkv_migrate_target.c: s_attach`, `dtkv_topic_move.c: dtkv_topic_move_reveal`
inline attach () {
    indexes[TARGET]++;
    exceed (step.number);
    when (!planted (subtree_topic_time_kept), job_deadline[TARGET] = LEASE + clock (TARGET) - frozen_at);
    serves[TARGET] = true;
    arrival.switch_index = indexes[TARGET];
    arrival.attempt = 0; arrival.pages = 0
}

// `dtkv_migrate_target.c: dtkv_step_in_target`
inline step_in_target () {
    if
    :: step.kind == OPEN -> open_copy ()
    :: step.id != arrival.attempt ->
        reply = (step.kind == ATTACH && arrival.switch_index > step.number -> OK : REFUSED)
    :: step.kind == PAGE -> store_page ()
    :: step.kind == ATTACH && arrival.pages -> attach ()
    :: step.kind == DISCARD && step.number == arrival.pages ->
        arrival.attempt = 0; arrival.pages = 0; arrival.is_leftover = true
    :: else -> reply = REFUSED
    fi
}

// `dtkv_migrate.c: s_dispatch`, `dtkv_migrate_source.c: dtkv_step_repoint`
inline apply_move_step () {
    if
    :: step.kind > RESTART || step.kind < REPOINT // Not a step of a move. Spin numbers names backwards.
    :: step.group == SOURCE -> step_in_source ()
    :: step.group == TARGET -> step_in_target ()
    :: step.group == HOLDER -> mount[HOLDER] = TARGET
    fi;
    check (one_owner, !(serves[SOURCE] && serves[TARGET]));
    check (no_write_lost, !serves[SOURCE] || keys[SOURCE] == (initial ^ written[SOURCE]));
    check (no_write_lost, !serves[TARGET] || keys[TARGET] == (initial ^ written[SOURCE]))
}

byte source_term, last_attempt;
#define repoints   (has_holder && !planted (subtree_holder_forgotten))
#define is_over(a) (!is_moving || departure.attempt != a)

// A deposed leader stops at any time. Until then, it still reaches the other groups.
inline resume (to_group) {
    pause ();
    if
    :: term != source_term -> goto done
    :: term == source_term || to_group != SOURCE
    fi
}

// `migrator_calls.c: migrator_step`
inline propose (of_kind, in_group, with_number) {
    resume (in_group);
    send (of_kind, in_group, attempt, with_number)
}

// The source's leader in one term. `migrator_source.c: migrator_send_subtree`
proctype migrator (byte term) {
    byte attempt, checked_index, frozen_index, pages;
    byte page_keys, changed, source_index, time_left;
    atomic {
        when (departure.attempt && planted (subtree_not_resumed), goto done);
look: // `migrator_source.c: s_look`
        attempt = 0; checked_index = 0; frozen_index = 0; pages = 0;
        resume (SOURCE);
        when (departure.phase == SWITCHED, goto complete);
        when (!is_copying, goto done);

        // `migrator_source.c: s_begin_attempt`
        last_attempt++;
        attempt = last_attempt;
        send (RESTART, SOURCE, attempt, 0);
        when (reply != OK, goto look);

        // `migrator_source.c: s_ask_target`
        pause ();
        if
        :: fault ("the target is unfit\n") -> propose (FAIL, SOURCE, 0); goto look
        :: has_hidden -> await (!has_hidden || is_over (attempt))
        :: !has_hidden
        fi;
        when (has_hidden, goto look);
        checked_index = indexes[TARGET];

        // `migrator_source.c: s_open_target`
        when (!planted (open_unconfirmed), propose (THAW, SOURCE, 0); when (reply != OK, goto look));
        do
        :: propose (OPEN, TARGET, checked_index);
            when (reply == OK, break);
            when (reply == REFUSED || term != source_term || is_over (attempt), goto look);
            when (reply == BUSY, await (!has_hidden || arrival.attempt == attempt || is_over (attempt)))
        od;
        checked_index = 0;

        // `dtkv_export.c: dtkv_export_begin`
        propose (THAW, SOURCE, 0);
        when (reply != OK, goto look);
        export.attempt = attempt;
        export.changed = 255;

copy: // `migrator_source.c: s_copy`
        frozen_index = 0;
        resume (TARGET);
        when (export.attempt != attempt, goto look);
        if
        :: pages && !is_frozen (SOURCE) -> // `migrator_source.c: s_freeze`
            propose (FREEZE, SOURCE, 0);
            goto thaw_if_unknown
        :: export.changed || is_frozen (SOURCE) -> // `dtkv_export.c: dtkv_export_next`
            pages++;
            changed = export.changed;
            export.changed = 0;
            page_keys = keys[SOURCE] & changed;
            source_index = indexes[SOURCE];
            time_left = LEASE - time;
            frozen_index = (is_frozen (SOURCE) -> departure.frozen_index : 0)
        fi;
        do // `migrator_source.c: s_send_page`
        :: resume (TARGET);
            step.keys = page_keys; step.changed = changed; step.source_index = source_index;
            step.time_left = time_left; step.is_last = frozen_index != 0;
            send (PAGE, TARGET, attempt, pages);
            when (reply != UNKNOWN, break);
            when (frozen_index, propose (THAW, SOURCE, 0))
        od;
        page_keys = 0; changed = 0; source_index = 0; time_left = 0;
        when (reply != OK, goto look);
        when (!frozen_index, goto copy);

        // `migrator_source.c: s_try_switch`
        propose (SWITCH, SOURCE, frozen_index);
        when (reply == OK, goto look);
        when (reply == REFUSED, await (!is_held (SOURCE)));
thaw_if_unknown: // `migrator_source.c: s_thaw`
        when (reply == UNKNOWN, propose (THAW, SOURCE, 0));
        goto copy;

complete: // `migrator_source.c: s_complete`
        attempt = departure.attempt;
        propose (ATTACH, TARGET, departure.switch_index);
        when (reply != OK, goto look);
        do
        :: repoints -> propose (REPOINT, HOLDER, 0); when (reply == OK, break)
        :: else -> break
        od;
        propose (FINISH, SOURCE, repoints);
        when (reply != OK, goto look);
done:
        attempt = 0; checked_index = 0; frozen_index = 0; pages = 0;
        page_keys = 0; changed = 0; source_index = 0; time_left = 0;
        stop ()
    }
}

// The target's leader looks at its copy, and then asks the source. `migrator_target.c: s_check_arrival`
proctype janitor () {
    byte attempt, pages;
end:
    do
    :: atomic {
        arrival.attempt && is_over (arrival.attempt) && !planted (subtree_copy_kept) ->
        attempt = arrival.attempt; pages = arrival.pages;
        call (DISCARD, TARGET, attempt, pages);
        attempt = 0; pages = 0;
        tidy ()
    }
    :: d_step { // `dtkv_migrate.c: s_purge`
        arrival.is_leftover ->
        arrival.is_leftover = false;
        keys[TARGET] = 0;
        serves[TARGET] = arrival.switch_index != 0
    }
    od
}

// `migrator.c: s_round`, `dtkv_migrate.c: dtkv_migrate_settle`
proctype source_faults () {
end:
    do
    :: atomic { is_moving && fault ("a new leader\n") -> source_term++; run migrator (source_term) }
    :: atomic { is_frozen (SOURCE) && fault ("the freeze expires\n") -> departure.phase = COPYING }
    od
}

// `dtkv_subtree.c: dtkv_subtree_move`
inline start_move () {
    keys[SOURCE] = initial;
    serves[HOLDER] = true; serves[SOURCE] = true;
    mount[HOLDER] = SOURCE; mount[SOURCE] = SOURCE;
    indexes[SOURCE] = 4; version = 4;
    run janitor (); run source_faults (); run migrator (0)
}

#define owner (departure.phase == DONE -> TARGET : SOURCE)
inline check_move_end () {
    check (every_move_ends, !is_moving && !has_hidden);
    check (every_move_ends, serves[owner] && mount[(has_holder -> HOLDER : SOURCE)] == owner);
    check (no_write_lost, keys[owner] == (initial ^ written[SOURCE]))
}
