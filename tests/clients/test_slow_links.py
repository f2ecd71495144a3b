"""Commands and workers whose own link to the nodes is slow: nothing healthy is taken for dead."""

import contextlib
import os
import pathlib
import socket
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

sys.path[:0] = [os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "e2e")]

import lib  # noqa: E402
from arena import GuardedArena  # noqa: E402
from helpers.distance import Distance  # noqa: E402
from helpers.keys import key_files  # noqa: E402
from helpers.workers import Bench  # noqa: E402
from lib import Workspace, check, check_equal, until  # noqa: E402

KINDS = ("dtctl", "sync", "asyncio", "js")
JOB_BYTES, RATE = 900000, 125000  # A job takes 7 seconds.
PYTHON = """
import sys, dongting
with dongting.connect(sys.argv[1], key=sys.argv[2], connect_timeout=float(sys.argv[3])) as store:
    store.put(sys.argv[4], "python")
"""
JAVASCRIPT = f"""
import {{ connect }} from '{lib.ROOT}/dtkv/client/js/src/index.js';
const [endpoint, keyFile, seconds, key] = process.argv.slice(1);
const store = await connect(endpoint, {{ keyFile, timeout: 1000 * seconds }});
await store.put(key, 'js');
await store.close();
"""


def put_with_libraries(*arguments: str, code: int = 0) -> list[lib.Ran]:
    programs = (
        ["/usr/bin/python3", "-B", "-c", PYTHON],
        ["node", "--input-type=module", "-e", JAVASCRIPT],
    )
    env = {"PYTHONPATH": f"{lib.ROOT}/dtkv/client/python"}
    with ThreadPoolExecutor() as pool:
        return list(pool.map(lambda each: lib.run([*each, *arguments], code, env=env), programs))


def test_distant_nodes_are_not_called_dead(workspace: Workspace) -> None:
    commands = ["cluster", "node ls", "group ls", "slow", "usage", "level show", "transactions"]
    commands += ["ls", "topic list", "debug bundle -", "group status 2", "put far.k 1"]
    with contextlib.closing(GuardedArena(workspace)) as arena:
        arena.start()
        arena.ctl("mkdir", "far")
        arena.move_subtree("far", 2, "3")
        for round_trip_ms, timeout in (500, "5s"), (1200, "30s"):
            arena.slow("clients", round_trip_ms=round_trip_ms)

            def run(command: str, timeout: str = timeout) -> None:
                ran = arena.ctl(*command.split(), timeout=timeout)
                said = ran.err + ran.text
                check("not answer" not in said and "left out" not in said, f"{command}: {said}")

            with ThreadPoolExecutor(len(commands)) as pool:
                runs = pool.map(run, commands if timeout == "30s" else ["cluster", "slow"])
                put_with_libraries(arena.endpoints, arena.admin_key, "30", "near")
                list(runs)


def test_a_tunnel_without_a_node_is_not_blamed_on_the_key(workspace: Workspace) -> None:
    def hang_up() -> None:
        with contextlib.suppress(OSError):
            while True:
                listener.accept()[0].close()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=hang_up, daemon=True).start()
        address = f"127.0.0.1:{listener.getsockname()[1]}"
        for ran in put_with_libraries(address, key_files(workspace)[1], "5", "k", code=1):
            check("no node greets at this address" in ran.err, ran.err)


@contextlib.contextmanager
def thin_link(node: lib.Node, rate: int = RATE) -> Iterator[Distance]:
    with contextlib.closing(Distance(int(node.endpoint.rpartition(":")[2]), 0.04, rate)) as link:
        yield link


def for_each_kind(workspace: Workspace, lease: str, try_out: Callable[[Bench], None]) -> None:
    node = workspace.node(service="tcp://127.0.0.1:*")
    with ThreadPoolExecutor(len(KINDS)) as pool:
        list(pool.map(lambda kind: try_out(Bench(node, kind, f"--lease={lease}")), KINDS))


def publish_large(bench: Bench) -> None:
    bench.publish("true " + "#" * JOB_BYTES)


def test_a_large_job_arrives_and_crosses_the_link_once(workspace: Workspace) -> None:
    def try_out(bench: Bench) -> None:
        publish_large(bench)
        with thin_link(bench.node) as link, bench.worker(via=link.address, patience=2, ttl=10):
            bench.is_finished(1)
            carried = sum(link.carried("client", "server"))
            check(carried < 1.8 * JOB_BYTES, f"{bench.kind} has received {carried} bytes")

    for_each_kind(workspace, "30s", try_out)


def worker_log(bench: Bench) -> str:
    return pathlib.Path(
        bench.node.workspace.path, f"{bench.node.name}-{bench.kind}.log"
    ).read_text()


def give_back_twice(bench: Bench, *later: str) -> None:
    with thin_link(bench.node) as link, bench.worker(*later, via=link.address, ttl=10):
        until(lambda: bench.counts("idle_workers") == [1], "the worker waits")
        publish_large(bench)
        until(
            lambda: sum(link.carried("client", "server")) > 2.2 * JOB_BYTES,
            f"{bench.kind} takes the job a third time",
            wait_s=90,
        )
        check_equal(bench.counts("unfinished", "failures"), [1, 0], bench.kind)
        check("use a longer lease" in worker_log(bench), f"{bench.kind} says why")


def test_a_job_that_needs_longer_than_its_lease_loses_no_attempt(workspace: Workspace) -> None:
    for_each_kind(workspace, "4s", give_back_twice)


def test_a_job_that_just_fits_its_lease_crosses_the_link_once(workspace: Workspace) -> None:
    def try_out(bench: Bench) -> None:
        publish_large(bench)
        with thin_link(bench.node) as link, bench.worker(via=link.address, ttl=10):
            bench.is_finished(1)
            carried = sum(link.carried("client", "server"))
            check(carried < 1.1 * JOB_BYTES, f"{bench.kind} has received {carried} bytes")

    for_each_kind(workspace, "9s", try_out)


def test_a_job_for_one_of_several_queues_loses_no_attempt(workspace: Workspace) -> None:
    def try_out(bench: Bench) -> None:
        bench.add(f"{bench.kind}-later")
        give_back_twice(bench, f"{bench.kind}-later")

    for_each_kind(workspace, "4s", try_out)


def test_parallel_jobs_that_share_a_thin_link_lose_no_attempt(workspace: Workspace) -> None:
    def try_out(bench: Bench) -> None:
        for _ in range(5):
            publish_large(bench)
        options = {"concurrency": 3, "patience": 3, "ttl": 10}
        with thin_link(bench.node, 2 * RATE) as link:
            with bench.worker(via=link.address, **options):
                until(
                    lambda: sum(link.carried("client", "server")) > 5 * JOB_BYTES,
                    f"{bench.kind} keeps the link busy",
                    wait_s=90,
                )
                until(lambda: bench.counts("acknowledged") > [1], "it runs jobs", wait_s=90)
                check_equal(bench.counts("failures"), [0], bench.kind)
                check("may not have been settled" not in worker_log(bench), worker_log(bench))

    for_each_kind(workspace, "6s", try_out)


def test_a_job_that_does_not_arrive_goes_to_another_worker(workspace: Workspace) -> None:
    def try_out(bench: Bench) -> None:
        publish_large(bench)
        with thin_link(bench.node, RATE // 10) as link, bench.worker(via=link.address, ttl=10):
            until(lambda: bench.counts("held") == [1], "the distant worker has taken the job")
            bench.node.ctl("work", bench.kind, "--consumer=q", "--drain", "--", "true")
            bench.is_finished(1)
            until(lambda: "use a longer lease" in worker_log(bench), f"{bench.kind} says why")

    for_each_kind(workspace, "5s", try_out)


def test_a_large_message_arrives_and_a_large_value_names_the_timeout(workspace: Workspace) -> None:
    bench = Bench(workspace.node(service="tcp://127.0.0.1:*"), "dtctl")
    publish_large(bench)
    bench.node.ctl("put", "large", "-", stdin=b"#" * JOB_BYTES)
    with thin_link(bench.node) as link:
        dtctl = [workspace.program("dtctl"), "--endpoint", link.address, "--timeout", "4s"]
        check_equal(lib.run([*dtctl, "read", "dtctl"]).text.count("#"), JOB_BYTES)
        said = lib.run([*dtctl, "get", "large"], code=6).err
        check("give a longer timeout" in said and "quorum" not in said, said)


if __name__ == "__main__":
    lib.main(globals())
