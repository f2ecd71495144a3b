"""A healthy job never loses an attempt, with the workers of dtctl, Python and JavaScript. A message is a shell command."""

import contextlib
import functools
import os
import pathlib
import signal
import subprocess
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import dongting_client as wire
import lib
from lib import Cluster, Node, Workspace, check, check_equal, until
from helpers.keys import key_files
from helpers.topics import HOUR_MS, NOT_HELD
from helpers.workers import Bench
from operation_names import Op

LIBRARIES = ("sync", "asyncio", "js")
ALL = ("dtctl", *LIBRARIES)
HANG = "echo $$; exec sleep 100"


def for_each(
    node: Node, kinds: tuple[str, ...], try_out: Callable[[Bench], None], *settings: str
) -> None:
    with ThreadPoolExecutor(len(kinds)) as pool:
        list(pool.map(lambda kind: try_out(Bench(node, kind, *settings)), kinds))


def test_a_silent_or_blocked_worker_keeps_its_job_and_a_dead_one_does_not(
    workspace: Workspace,
) -> None:
    """Both parts mostly wait, so they run at the same time."""

    def block(bench: Bench) -> None:
        bench.publish("block sleep 2.5", "block sleep 6")  # The lease is 5 s.
        with bench.worker(concurrency=3):
            bench.is_finished(2)

    def silence(bench: Bench) -> None:
        gate = workspace.file(f"{bench.kind}.gate")
        bench.publish(f"echo; while [ -e {gate} ]; do sleep 0.05; done; sleep 2.5", HANG)
        with bench.worker() as worker:
            worker.stdout.readline()
            worker.send_signal(signal.SIGSTOP)
            until(lambda: bench.jobs("jobs", "session") == [[0]], "the session expires")
            worker.send_signal(signal.SIGCONT)
            os.remove(gate)
            worker.stdout.readline()
            check_equal(bench.counts("acknowledged", "failures"), [1, 0], bench.kind)
        until(lambda: bench.jobs("dead", "cause") == [["session"]], "the job comes back")

    with ThreadPoolExecutor(1) as pool:
        node = workspace.node("other")
        blocked = pool.submit(for_each, node, ("asyncio", "js"), block, "--lease=5s")
        for_each(workspace.node(), LIBRARIES, silence)
        blocked.result()


def test_a_signal_to_all_processes_costs_no_attempt(workspace: Workspace) -> None:
    def try_out(bench: Bench) -> None:
        bench.publish(HANG, HANG)
        for child_first in False, True:
            with bench.worker(concurrency=2) as worker:
                children = [int(worker.stdout.readline()) for _ in range(2)]
                for pid in [*children, worker.pid] if child_first else [worker.pid, *children]:
                    os.kill(pid, signal.SIGTERM)
                worker.wait(lib.WAIT_S)
            check_equal(bench.jobs("jobs", "state", "attempts"), [["ready", 0]] * 2, bench.kind)

    for_each(workspace.node(), ALL, try_out)


def test_a_command_that_catches_the_signal_of_its_service_costs_no_attempt(
    workspace: Workspace,
) -> None:
    bench = Bench(workspace.node(), "dtctl")
    # The child reports, because it would swallow a signal until it has reset the shell's trap.
    bench.publish("trap 'kill $!; exit 1' TERM; { echo $PPID $$; exec sleep 100; } & wait")
    with bench.worker() as worker:
        for pid in *map(int, worker.stdout.readline().split()), worker.pid:
            os.kill(pid, signal.SIGTERM)
        worker.wait(lib.WAIT_S)
    check_equal(bench.jobs("jobs", "state", "attempts"), [["ready", 0]])


def test_a_failure_just_before_the_signal_costs_no_attempt(
    workspace: Workspace,
) -> None:
    bench = Bench(workspace.node(), "dtctl")
    gate = workspace.file("gate")
    gated = f"sleep 0.5; echo $PPID $$; while [ -e {gate} ]; do sleep 0.05; done; exit 1"
    bench.publish("sleep 0.5; exit 1", gated)
    with bench.worker() as worker:
        supervisor, command = (
            pathlib.Path(f"/proc/{int(pid)}/stat") for pid in worker.stdout.readline().split()
        )
        until(lambda: bench.counts("dead") == [1], "a failure without a signal counts")
        worker.send_signal(signal.SIGSTOP)
        os.remove(gate)
        until(lambda: not command.exists(), "the command ends")
        until(lambda: ") S " in supervisor.read_text(), "the supervisor has reported that")
        worker.terminate()
        worker.send_signal(signal.SIGCONT)
        worker.wait(lib.WAIT_S)
    check_equal(bench.jobs("jobs", "state", "attempts"), [["ready", 0]])


def test_a_shutdown_finishes_jobs_within_its_grace_and_releases_the_rest(
    workspace: Workspace,
) -> None:
    def try_out(bench: Bench) -> None:
        gate = workspace.file(f"{bench.kind}.gate")
        bench.publish(f"echo; while [ -e {gate} ]; do sleep 0.05; done")
        with bench.worker(concurrency=2) as worker:
            until(lambda: bench.counts("held", "idle_workers") == [1, 1], "the job is held")
            worker.stdout.readline()
            worker.terminate()
            until(lambda: bench.counts("idle_workers") == [0], "the worker stops taking")
            os.remove(gate)
            worker.wait(lib.WAIT_S)
        bench.publish(HANG)
        with bench.worker(grace=0.1) as worker:
            worker.stdout.readline()
            if bench.kind == "sync":  # The kernel prefers the thread whose id is given.
                os.kill(int(os.listdir(f"/proc/{worker.pid}/task")[-1]), signal.SIGTERM)
            else:
                worker.terminate()
            worker.wait(20)  # Less than the libraries' default.
        check_equal(bench.counts("acknowledged", "failures", "ready"), [1, 0, 1], bench.kind)

    for_each(workspace.node(), ALL, try_out)


def test_a_shutdown_outlasts_an_outage_within_its_grace(workspace: Workspace) -> None:
    """The acknowledgement has gone out together with the take of the next job."""

    def try_out(kind: str) -> None:
        node, gate = workspace.node(kind), workspace.file(f"{kind}.gate")
        bench, log = Bench(node, kind), pathlib.Path(f"{workspace.path}/{kind}-{kind}.log")
        bench.publish(f"echo; while [ -e {gate} ]; do sleep 0.05; done # no ack", HANG)
        with bench.worker(grace=3600, ttl=3600, patience=2) as worker:
            worker.stdout.readline()
            node.pause()
            os.remove(gate)
            until(lambda: "still trying" in log.read_text(), f"{kind} reports the outage")
            worker.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                worker.wait(6)  # Three timeouts.
            node.resume()
            worker.wait(lib.WAIT_S)
            check_equal(bench.counts("acknowledged", "held", "failures"), [1, 0, 0], kind)

    with ThreadPoolExecutor(len(ALL)) as pool:
        list(pool.map(try_out, ALL))


def test_a_worker_tells_the_leader_of_its_new_connection(workspace: Workspace) -> None:
    node = workspace.node()
    client, benches = wire.Client(node.endpoint), [Bench(node, kind) for kind in ALL]
    with contextlib.ExitStack() as stack:
        workers = [stack.enter_context(bench.worker(ttl=3600)) for bench in benches]
        for bench, worker in zip(benches, workers):
            bench.publish(HANG)
            worker.stdout.readline()
            token = client.call(Op.JOB_LIST, [f"{bench.kind}.q"]).body[0][0][3]
            check_equal(
                client.call(Op.TAKE_EXTEND, [f"{bench.kind}.q", token, HOUR_MS // 2]).code, 0
            )
        node.restart()
        for bench in benches:
            until(lambda: bench.jobs("jobs", "left_ms")[0][0] > HOUR_MS // 2, bench.kind)


def test_the_job_timeout_frees_the_worker(workspace: Workspace) -> None:
    def try_out(bench: Bench) -> None:
        bench.publish(HANG, "echo next")
        with bench.worker(timeout=1, concurrency=1) as worker:
            worker.stdout.readline()
            check_equal(worker.stdout.readline(), b"next\n")
            until(lambda: bench.jobs("dead", "offset")[:1] == [[0]], "the first job fails")
        check("timeout" in str(bench.jobs("dead", "reason")[0]), f"the reason of {bench.kind}")

    for_each(workspace.node(), ALL, try_out)


def test_a_blocked_loop_fails_its_job_with_a_reason(workspace: Workspace) -> None:
    def try_out(bench: Bench) -> None:
        bench.publish("block sleep 100")
        with bench.worker(timeout=0.1):
            until(lambda: bench.counts("dead") == [1], "the job fails")
        reason = str(bench.jobs("dead", "reason"))
        check("blocked the event loop" in reason, f"the reason of {bench.kind}: {reason}")

    def neighbours(bench: Bench) -> None:
        bench.publish(*["later block sleep 0.8"] * 4)
        with bench.worker(timeout=2, concurrency=4):
            bench.is_finished(4)

    with ThreadPoolExecutor(1) as pool:
        healthy = pool.submit(for_each, workspace.node("other"), ("js",), neighbours)
        for_each(workspace.node(), ("asyncio", "js"), try_out, "--lease=3s")
        healthy.result()


def test_javascript_without_concurrency_runs_one_handler_even_after_its_timeout(
    workspace: Workspace,
) -> None:
    bench = Bench(workspace.node(), "js")
    gate = workspace.file("gate")
    bench.publish(f"while [ -e {gate} ]; do sleep 0.05; done; echo first", "echo second")
    with bench.worker(timeout=0.1) as worker, open(f"{workspace.path}/node-js.log", "rb") as log:
        until(lambda: b"pass concurrency" in os.pread(log.fileno(), 1 << 20, 0), "it warns")
        until(lambda: bench.counts("dead", "held") == [1, 0], "only the first job is taken")
        os.remove(gate)
        check_equal([worker.stdout.readline() for _ in range(2)], [b"first\n", b"second\n"])


def test_queues_are_served_in_order_of_priority(workspace: Workspace) -> None:
    cluster = Cluster(workspace, 1).start()
    cluster.ctl("group", "add", "5")
    cluster.ctl("mount", "five", "5")
    node = cluster.nodes[1]
    dtctl = f"{workspace.program('dtctl')} -e {node.endpoint}"

    def try_out(bench: Bench) -> None:
        low = f"five.{bench.kind}"
        bench.add(low)
        held = f"{dtctl} queue jobs {low} q | grep -c held || true"
        bench.publish(
            f"{dtctl} publish {bench.kind} '{held}' > /dev/null; echo a", "echo b", topic=low
        )
        bench.publish("echo first", held)
        with bench.worker(low) as worker:
            found = [worker.stdout.readline().strip() for _ in range(5)]
            check_equal(found, [b"first", b"0", b"a", b"0", b"b"], bench.kind)
            for topic in low, bench.kind:
                bench.publish("echo idle", topic=topic)
                check_equal(worker.stdout.readline(), b"idle\n")
            bench.is_finished(4)

    for_each(node, ALL, try_out)


def test_a_dead_letter_keeps_the_end_of_the_error_output(workspace: Workspace) -> None:
    bench = Bench(workspace.node(), "dtctl")
    gate = workspace.file("gate")
    daemon = f"setsid sh -c 'while [ -e {gate} ]; do sleep 0.05; done; echo daemon >&2' &"
    bench.publish("echo no disk >&2; exit 3", "yes é | head -n 99999 >&2; exit 65", daemon)
    with bench.worker(), open(f"{workspace.path}/node-dtctl.log", "rb") as log:
        until(lambda: bench.counts("unfinished") == [0], "all jobs have run")
        os.remove(gate)
        until(lambda: b"daemon" in os.pread(log.fileno(), 1 << 20, 0), "the daemon is heard")
        check_equal(log.read().count("é\n".encode()), 99999)
    short, long = (reason["text"] for reason, in bench.jobs("dead", "reason"))
    check_equal(short, "exit code 3: no disk")
    check_equal(long, "exit code 65: ..." + "é\n" * 79 + "é")


def check_gone_workers_get_no_job(endpoint: str, reader: str, ctl: Callable[..., Any]) -> None:
    """The healthy worker has waited longest, so it is the last in line. All read their jobs at `reader`."""
    ctl("topic", "add", "t")
    clients, numbers = [], []
    for _ in range(4):
        clients += [wire.Client(endpoint), wire.Client(reader, timeout=80)]
        token = clients[-2].call(Op.TAKE, ["t.q", 1, HOUR_MS, HOUR_MS]).body[1]
        numbers.append(clients[-1].send(Op.TAKE_READ, ["t.q", token, 0, 60000]))
        clients[-1].flush()
    for client in clients[2:]:
        client.close()
    until(lambda: ctl("queue", "show", "t", "q", "-ojson").record()["idle_workers"] == 1, "they go")
    ctl("publish", "t", "x")
    check_equal(clients[1].wait(numbers[0]).body[1], 1, "the attempt")


def test_a_job_that_was_handed_to_a_closed_connection_loses_no_attempt(
    workspace: Workspace,
) -> None:
    node = workspace.node()
    bench = Bench(node, "dtctl")
    gone = wire.Client(node.endpoint)
    gone.call(
        Op.TAKE, ["dtctl.q", 1, HOUR_MS, 3000]
    )  # The lease is shorter than the usual patience.
    gone.close()
    port = f":{int(node.endpoint.rpartition(':')[2]):04X}"

    def is_connected() -> bool:
        with open("/proc/net/tcp", encoding="ascii") as table:
            rows = [line.split() for line in table]
        return any(row[1].endswith(port) and row[3] in ("01", "08") for row in rows)

    until(lambda: not is_connected(), "the node closes its end")
    bench.publish("true")
    until(lambda: bench.counts("held") == [0], "the job comes back")
    with bench.worker():
        bench.is_finished(1)


def test_jobs_pass_over_workers_whose_connections_have_closed(workspace: Workspace) -> None:
    cluster = Cluster(workspace, 3).start()
    leader, follower = (cluster.nodes[n] for n in (cluster.leader(), cluster.leader() % 3 + 1))
    check_gone_workers_get_no_job(leader.endpoint, follower.endpoint, cluster.ctl)
    # The next leader cannot know whether this worker is still there.
    token = wire.Client(leader.endpoint).call(Op.TAKE, ["t.q", 1, HOUR_MS, HOUR_MS]).body[1]
    leader.stop()
    reader = wire.Client(follower.endpoint)
    until(
        lambda: reader.wait(reader.send(Op.TAKE_READ, ["t.q", token])).code == NOT_HELD, "it ends"
    )


def test_jobs_pass_over_encrypted_connections_that_have_closed(workspace: Workspace) -> None:
    cluster_key, alice = key_files(workspace)
    node = workspace.node(cluster_key=cluster_key, insecure="yes")
    wire.use_key(alice)
    try:
        check_gone_workers_get_no_job(
            node.endpoint, node.endpoint, functools.partial(node.ctl, "--key", alice)
        )
    finally:
        wire._keys.clear()


if __name__ == "__main__":
    lib.main(globals())
