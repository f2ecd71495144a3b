"""With placement spread, each kind of actor has a thread. Watches, locks and times to live work."""

from __future__ import annotations

import contextlib
import os
import re
import signal
from collections.abc import Callable
from pathlib import Path

import lib
import test_dtctl_watch
import test_lock
import test_temporary
import test_watch
from lib import check, check_equal

THREADS = {
    "net": "net",
    "raft-1": "raft",
    "log-1": "disk",
    "kv-1": "machine",
    "watch": "watch",
    "ttl": "ttl",
}


def placed(node: lib.Node) -> dict[str, str]:
    """The thread that says that it runs each actor."""
    start = len(node.log())
    node.process.send_signal(signal.SIGUSR1)
    return {
        actor: node.wait_log(rf"fiber: (\S+): {actor}/main ", start).group(1) for actor in THREADS
    }


def test_six_actors_run_on_six_threads(workspace: lib.Workspace) -> None:
    node = workspace.node(placement="spread")
    check_equal(placed(node), THREADS)
    tasks = Path(f"/proc/{node.process.pid}/task")
    names = []
    for task in os.listdir(tasks):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # A helper thread ended.
            names.append((tasks / task / "comm").read_text().strip())
    for thread in THREADS.values():
        check(thread in names, f"no thread is called {thread}: {names}")


def test_they_share_one_thread_in_compact(workspace: lib.Workspace) -> None:
    check_equal(set(placed(workspace.node(placement="compact")).values()), {"node"})


def in_spread(test: Callable[[lib.Workspace], None]) -> Callable[[lib.Workspace], None]:
    def run(workspace: lib.Workspace) -> None:
        os.environ["DTD_PLACEMENT"] = "spread"
        try:
            test(workspace)
        finally:
            del os.environ["DTD_PLACEMENT"]
        logs = [node.log() for node in workspace.nodes if os.path.exists(node.log_path)]
        check_equal(set(re.findall(r"node: placement (\w+)", "".join(logs))), {"spread"})

    return run


# Most other tests of dtctl are about its child processes and its terminal.
BORROWED = [
    *(test for name, test in vars(test_watch).items() if name.startswith("test_")),
    *(test for name, test in vars(test_temporary).items() if name.startswith("test_")),
    test_dtctl_watch.test_every_change_comes_once_over_kill_9,
    test_dtctl_watch.test_an_operator_sees_who_watches_and_who_is_behind,
    test_lock.test_two_processes_count_under_a_lock,
    test_lock.test_shared_ones_and_semaphores_hold_together,
    test_lock.test_the_next_candidate_leads_when_the_leader_ends,
    test_lock.test_a_killed_holders_lock_goes_on_after_its_lease,
    test_lock.test_holder_and_waiter_survive_a_restart_of_the_node,
    test_lock.test_holder_and_waiter_survive_a_change_of_the_leader,
]

if __name__ == "__main__":
    own = {name: test for name, test in globals().items() if callable(test)}
    lib.main({**own, **{test.__name__: in_spread(test) for test in BORROWED}})
