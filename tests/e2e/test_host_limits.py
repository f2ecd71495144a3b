"""A node on hosts whose limits are very high or very low."""

import os
import socket
from pathlib import Path

import lib
from lib import check, check_equal

PORT = "tcp://127.0.0.1:*"
GROUPS = ",".join(map(str, range(1, 31)))


def imitate(workspace, *command):
    library = workspace.program("tests/e2e/libfake_limits.so")
    workspace.node_prefix = ["env", f"LD_PRELOAD={library}", *command]


def refusal(workspace, **settings):
    node = workspace.node(start=False).start(wait=False, **settings)
    check(node.process.wait(lib.WAIT_S) > 0, node.log())
    node.process = None
    return node.log()


def test_a_billion_files_delay_no_start_failed_bind_or_stop(workspace):
    imitate(workspace, "FAKE_FILES=1073741816")
    with socket.create_server(("127.0.0.1", 0)) as taken:
        endpoint = f"tcp://127.0.0.1:{taken.getsockname()[1]}"
        node = workspace.node(zmq_api=endpoint)
        node.wait_log("already in use")
        node.stop()
    workspace.node(zmq_api=endpoint, console=PORT, metrics=PORT).stop()


def test_many_processors_and_groups_work_with_few_files(workspace):
    imitate(workspace, "prlimit", "--nofile=1024")
    node = workspace.node(groups=GROUPS)
    node.ctl("--group", "30", "put", "a", "b")
    check_equal(node.ctl("--group", "30", "get", "a").text.strip(), "b")
    node.restart(groups="1-256")
    check("starts fewer threads" in node.log(node.log_start), "the warning")
    node.stop()
    check("ulimit -n" in refusal(workspace, placement=32), "the advice")


def test_disks_get_extra_threads_only_under_an_ample_limit(workspace):
    counts = []
    for limit in 1023, 1024:
        imitate(workspace, f"FAKE_TASKS={limit}")
        node = workspace.node(groups="1-100", placement="compact", disk="thread")
        node.ctl("--group", "100", "put", "a", "b")
        names = Path(f"/proc/{node.process.pid}/task").glob("*/comm")
        counts.append(sum(name.read_text() == "disk\n" for name in names))
        node.stop()
    check(counts[0] <= 24 < counts[1] <= 48, f"disk threads: {counts}")


def test_a_node_without_enough_threads_stops_instead_of_hanging(workspace):
    if os.geteuid() != 0:
        raise lib.Skipped("only root can be a user who has no other threads")
    user = 70000 + os.getpid()
    os.chmod(workspace.path, 0o777)
    setpriv = "setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups"
    logs = ""
    for limit in range(8, 14):
        workspace.node_prefix = ["prlimit", f"--nproc={limit}", "--core=0", *setpriv]
        node = workspace.node(start=False).start(wait=False, placement="spread", disk="thread")
        check(node.process.wait(lib.WAIT_S) != 0, node.log())
        node.process = None
        logs += node.log()
    check("cannot start a thread; raise the limit" in logs, logs)


if __name__ == "__main__":
    lib.main(globals())
