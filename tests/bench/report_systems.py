"""The servers that scripts/bench-report compares, and the clients that load them.

A load is a function that runs one turn. Its client fails at any wrong reply."""

from __future__ import annotations

import glob
import json
import math
import os
import random
import re
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

import etcd_lib
import lib
import queue_servers
from helpers.access import Guarded
from report_usage import Meter, Usage, processor_us

HERE = Path(__file__).resolve().parent
WARMUP = 0.25  # Of a turn's length, and in addition to it.
WAIT_S = 600


class Plan(NamedTuple):
    seconds: float
    counts_calls: bool = False


class Turn(NamedTuple):
    per_second: float
    servers_us: float  # This and the next three are for one operation.
    switches: float
    system_calls: float
    client_us: float = 0  # This and the latencies are 0 if the client does not tell.
    p50_ms: float = 0
    p99_ms: float = 0


Load = Callable[[Plan], Turn]
Via = Callable[[str, int], int]  # From a server's name and peer port to the port of a proxy.


class System(NamedTuple):
    name: str
    address: str
    pids: list[int]
    build: str  # It has the client programs.
    peer: str = ""  # As these programs call it. Empty for Dongting.
    key: str = ""
    keys: int = 0  # How many it stores for dtbench or etcd's client.
    folder: str = ""  # Of Dongting's data.
    ctl: Callable[..., lib.Ran] | None = None

    def run(self, plan: Plan, *command: object) -> tuple[list[dict], Usage]:
        """The lines of JSON that a client prints, and what the servers have used meanwhile."""
        cache = Path(self.build, "CMakeCache.txt").read_text()
        (source,) = re.findall(r"^CMAKE_HOME_DIRECTORY:INTERNAL=(.*)", cache, re.M)
        env = {"BENCH_KEY": self.key, "BENCH_CLIENT": f"{source}/dtkv/client/python"}
        with Meter(self.pids, plan.counts_calls) as meter:
            before = meter.read()
            ran = lib.run([*map(str, command)], env=env, wait_s=WAIT_S)
            used = meter.read().since(before)
        self.settle()
        return [json.loads(line) for line in ran.lines if line.startswith("{")], used

    def settle(self) -> None:
        """Wait for work in the background, which would slow down the next turn of another system."""

        def is_quiet() -> bool:
            before = processor_us(self.pids)
            time.sleep(0.03)
            drafts = self.folder and glob.glob(
                f"{self.folder}/*/**/snapshots/*.tmp", recursive=True
            )
            return processor_us(self.pids) - before < 10000 and not drafts

        lib.until(is_quiet, f"{self.name} is quiet", 120)

    def program(self, name: str) -> str:
        return os.path.join(self.build, "dtkv/bench", name)


def dongting(
    workspace: lib.Workspace,
    nodes: int,
    is_encrypted: bool,
    keys: int,
    placement: str = "compact",
    via: Via | None = None,
) -> System:
    """The leader's address comes first. An encrypted cluster has access rules too."""
    settings = {"placement": placement, "heartbeat": "100ms"}  # Tests halve this default.
    if is_encrypted:
        guarded = Guarded(workspace, nodes, **settings)
        for node in guarded.cluster.nodes.values() if via else ():
            port = via(node.name, int(node.settings["replicate"].rsplit(":", 1)[1]))
            node.restart(advertise_peer=f"tcp://127.0.0.1:{port}")
        cluster, leader, ctl = guarded.cluster, guarded.leader(), guarded.admin
        key = guarded.add("program", "all .")
    else:
        cluster = lib.Cluster(workspace, nodes, **settings).start()
        leader, ctl, key = cluster.leader(), cluster.ctl, ""
    ctl("topic", "add", "bench")
    ordered = sorted(cluster.nodes.values(), key=lambda node: node is not cluster.nodes[leader])
    address = ",".join(node.endpoint for node in ordered)
    pids = [node.process.pid for node in ordered]
    system = System("Dongting", address, pids, workspace.build, "", key, keys, workspace.path, ctl)
    warm_up = (
        "--preload",
        keys,
        "--session",
        "--warmup",
        0,
        "--duration",
        max(0.1, keys / 10**6),
    )
    system.run(Plan(0), *dtbench_command(system), *warm_up)
    return system


def mount(system: System) -> System:
    """Mount a group at top.own, and another at top.far."""
    ctl = system.ctl
    assert ctl
    ctl("mkdir", "top")
    for group, path in ("2", "top.own"), ("3", "top.far"):
        ctl("group", "add", group)
        ctl("mount", path, group)
    # With three leaders on three nodes, no run gains by a lucky election.
    for group in "123":
        words = ("--group", group, "transfer-leader", group)
        lib.until(lambda words=words: ctl(*words, code=None).code == 0, f"node {group} leads")
    return system


def floor(workspace: lib.Workspace, build: str) -> System:
    program = workspace.program("dtkv/bench/floor_bench", build)
    ports = [str(port) for port in lib.free_ports(4)]
    nodes = [
        queue_servers.Process(workspace, f"floor{n}", [program, "node", n, "log", *ports], {})
        for n in "012"
    ]
    system = System("the floor", ports[3], [each.process.pid for each in nodes], build)
    floor_calls(system, "put", 1, 1)(Plan(0.3))  # The nodes connect meanwhile.
    return system


def gateway(workspace: lib.Workspace, ours: System) -> System:
    server = etcd_lib.Gateway(workspace, ours.address, "dtetcd", "--key", ours.key).start()
    return ours._replace(address=server.address, pids=[*ours.pids, server.process.pid])


def etcd(workspace: lib.Workspace, keys: int, via: Via = lambda _, port: port) -> System:
    """Three members. Clients go to the leader, as ours do."""
    members = [etcd_lib.Etcd(workspace, f"etcd{number}") for number in range(3)]
    urls = {each.name: f"http://127.0.0.1:{via(each.name, each.peer)}" for each in members}
    everybody = ",".join(f"{name}={url}" for name, url in urls.items())
    for each in members:
        each.flags = (
            "--initial-cluster",
            everybody,
            "--initial-advertise-peer-urls",
            urls[each.name],
        )
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(etcd_lib.Etcd.start, members))
    states = {each.address: each.call("/v3/maintenance/status", {}) for each in members}
    (leader,) = (at for at, each in states.items() if each["leader"] == each["header"]["member_id"])
    name = f"etcd {states[leader]['version']}"
    members.sort(key=lambda each: each.address != leader)
    pids = [each.process.pid for each in members]
    system = System(name, leader, pids, workspace.build, "etcd", keys=keys)
    program = etcd_lib.go_program(workspace, "dtkv/etcd/bench")
    flags = ("--keys", keys, "--work", "fill", "--fill-batch", 100, "--workers", 10)
    system.run(Plan(0), program, "--endpoints", leader, *flags)
    return system


def redis(workspace: lib.Workspace, notifies: bool = False) -> System:
    system = System(*queue_servers.redis(workspace, 1), workspace.build, "redis")
    if notifies:
        setting = ("config", "set", "notify-keyspace-events", "K$")
        lib.run(["redis-cli", "-p", system.address, *setting])
    return system


def nats(workspace: lib.Workspace) -> System:
    return System(*queue_servers.nats(workspace, 3), workspace.build, "nats")


def dtbench_command(system: System) -> list[object]:
    flags = ["--key-count", system.keys, "--seed", random.randrange(1, 10**9), "--json"]
    flags += ["--key", system.key] if system.key else []
    return [system.program("dtbench"), "--endpoint", system.address, *flags]


def dtbench_turn(found: dict, used: Usage, operations: float) -> Turn:
    rate = found["throughput"]
    latencies = (found["latency_us"][name] / 1000 for name in ("p50", "p99"))
    return Turn(rate, *used.per(operations), found["bench_cpu"] * 1e6 / rate, *latencies)


def dtbench(system: System, *flags: object, warmup: float = WARMUP) -> Load:
    """The C library, on random keys."""

    def load(plan: Plan) -> Turn:
        times = ("--duration", plan.seconds, "--warmup", plan.seconds * warmup)
        (found,), used = system.run(plan, *dtbench_command(system), "--no-preload", *flags, *times)
        return dtbench_turn(found, used, found["requests"] * (1 + warmup))

    return load


def threads(system: System, work: str, count: int) -> Load:
    """C threads that share a client, and each wait for their call."""
    return dtbench(system, "--op", work, "--sync", "--session", "--threads", count)


def connections(system: System, count: int) -> Load:
    """Puts from 100 C threads on so many connections.

    Handshakes must not count, so the servers are read when dtbench logs the end of a second."""
    flags = ("--sync", "--session", "--threads", 100, "--clients", count, "--warmup", 1)

    def load(plan: Plan) -> Turn:
        command = [*dtbench_command(system), *flags, "--duration", max(round(plan.seconds), 1)]
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        with Meter(system.pids, plan.counts_calls) as meter:
            with subprocess.Popen([*map(str, command)], **pipes) as client:
                lines = {line: meter.read() for line in client.stdout}
        lib.check(client.returncode == 0, f"dtbench has failed: {''.join(lines)}")
        system.settle()
        first, *_, last = (used for line, used in lines.items() if line.endswith(" /s\n"))
        found = json.loads(list(lines)[-1])
        return dtbench_turn(found, last.since(first), found["requests"])

    return load


def go(system: System, program: str, work: str, workers: int, links: int = 1) -> Load:
    command = [program, "--endpoints", system.address, "--keys", system.keys]
    command += ["--work", work, "--workers", workers, "--connections", links]

    def load(plan: Plan) -> Turn:
        times = ("--duration", f"{plan.seconds}s", "--warmup", f"{plan.seconds * WARMUP}s")
        (*_, found), used = system.run(plan, *command, *times)
        rate = found["per_second"]
        costs = *used.per(rate * plan.seconds * (1 + WARMUP)), found["client_cores"] * 1e6 / rate
        return Turn(rate, *costs, found["p50_ms"], found["p99_ms"])

    return load


def messages(system: System, work: str) -> Load:
    """A workload of topic_bench. Each turn leaves the queue empty."""
    works = {
        "publish": ("publish=1000000", "take=1000000"),
        "bulk": ("bulk=1000000", "take=1000000"),
        "take": ("bulk=1000000", "take=1000000"),
        "take-one": ("bulk=1000", "take-one=1000"),
    }[work]
    program = system.program(f"topic_bench_{system.peer}".rstrip("_"))
    if not os.path.exists(program):
        raise lib.Skipped(f"{program} is missing; see tests/bench/README.md")
    command = [program, system.address, ",".join(map(str, system.pids)), "256", "3840"]

    def load(plan: Plan) -> Turn:
        records, _ = system.run(plan, *command, f"{plan.seconds:.3f}", *works)
        (found,) = (each for each in records if each["work"] == work)
        return Turn(
            found["per_second"], found["servers_us"], math.nan, math.nan, found["driver_us"]
        )

    return load


def driver(system: System, *command: object) -> Load:
    """A program that takes the seconds last, and prints its calls, rate and processor time."""

    def load(plan: Plan) -> Turn:
        (found,), used = system.run(plan, *command, plan.seconds)
        return Turn(found["per_second"], *used.per(found["calls"]), found["client_us"])

    return load


def script(system: System, way: str, count: int) -> Load:
    """A way of report_puts.py, or puts from JavaScript's `promises`."""
    command = ["/usr/bin/python3", "-B", HERE / "report_puts.py", way]
    if way == "promises":
        command = [
            f"{lib.ROOT}/scripts/deps-js",
            "node",
            f"{lib.ROOT}/dtkv/client/js/bench/puts.js",
        ]
    return driver(system, *command, system.address, count)


def transactions(system: System, directory: str, tasks: int) -> Load:
    command = ["/usr/bin/python3", "-B", HERE / "report_transactions.py", directory]
    return driver(system, *command, system.address, tasks)


def floor_calls(system: System, work: str, batch: int, window: int) -> Load:
    return driver(system, system.program("floor_bench"), work, system.address, batch, window)


def idle(system: System) -> Load:
    """No client. A second counts as one operation."""
    time.sleep(3.5)  # Groups stop their heartbeats after three seconds.

    def load(plan: Plan) -> Turn:
        whole = math.ceil(plan.seconds)  # Some timers fire once a second.
        return Turn(1, *system.run(plan, "sleep", whole)[1].per(whole))

    return load


def bare(system: System, work: str, connections: int) -> Load:
    """TCP sockets without a library, each with one request in flight."""
    port = system.address.rsplit(":", 1)[-1]
    command = [system.program("bare_bench"), system.peer or "dongting", port, work, connections]

    def load(plan: Plan) -> Turn:
        whole = max(round(plan.seconds), 1)
        (*_, found), used = system.run(plan, *command, whole)
        return Turn(found["per_second"], *used.per(found["per_second"] * whole))

    return load
