// A transaction over two paths, while one of them moves. Its home is the holder, or the source itself.

#define may_repeat      (step.kind != DECIDE) // See commit.pml.
#define parts_by(route) (ONLY (HOLDER) | ONLY (route))

#include "network.pml"
#include "move_state.pml"
#include "store.pml"
#include "commit_steps.pml"
#include "move_steps.pml"

#define apply()     apply_commit_step (); apply_move_step ()
#define check_end() check_commit_end (); check_move_end ()
#include "groups.pml"

init {
    atomic {
        if
        :: home = HOLDER
        :: home = SOURCE; has_holder = false
        fi;
        start_recovery ();
        for (each : 0 .. COORDINATORS - 1) { run coordinator (each * ATTEMPTS, FIRST, false) };
        start_move ()
    }
}
