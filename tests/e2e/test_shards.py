"""The code of docs/use/SHARDS.md on three engines, and their shards through stops and faults."""

import re
import secrets
import shutil
import signal
import subprocess
from pathlib import Path

import lib
from lib import check, check_equal

UNKNOWN_GROUP, TIMEOUT, DENIED, BAD_CHANGE = -67, -71, -76, -84
NODES = (1, 2, 3)


class Engines:
    """Three processes of shard_node.c, which all have group 1."""

    def __init__(self, workspace):
        page = Path(lib.ROOT, "docs/use/SHARDS.md").read_text("utf-8")
        source = workspace.file("shards.c", "".join(re.findall(r"(?s)```c\n(.*?)```", page)))
        library = Path(workspace.build, "dtkv/node").resolve()
        lib.run(
            ["cc", "-Wall", "-Werror", source, f"{lib.ROOT}/tests/e2e/shard_node.c", "-o", "shards"]
            + [f"-I{lib.ROOT}", f"-I{lib.ROOT}/raft/engine"]
            + [f"-L{library}", f"-Wl,-rpath,{library}", "-ldongting-engine"],
            cwd=workspace.path,
        )
        self.workspace = workspace
        self.place = f"ipc://@{secrets.token_hex(8)}"
        self.processes = {}
        for node in NODES:
            lib.run(
                [workspace.program("dtd"), "--create", f"--data-dir={workspace.path}/data{node}"]
            )
            self.start(node)

    def members(self, *nodes):
        return " ".join(f"{n}={self.place}-peer{n},{self.place}-{n}" for n in nodes)

    def start(self, node):
        settings = f"""node-id {node} cluster-id 7 data-dir data{node} segment-size 4MiB
            disk-reserve 1MiB replicate {self.place}-peer{node} service {self.place}-{node}"""
        self.processes[node] = subprocess.Popen(
            ["./shards", *settings.split(), "members", self.members(*NODES)],
            cwd=self.workspace.path,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        self.workspace.processes.append(self.processes[node])

    def at(self, node, verb, group=1, number=0, nodes=(), error=0):
        process = self.processes[node]
        print(verb, group, number, self.members(*nodes), file=process.stdin, flush=True)
        *results, code = map(int, process.stdout.readline().split())
        check_equal(code, error, f"{verb} of group {group} at node {node}")
        return results

    def host(self, groups, nodes):
        for group in groups:
            for node in nodes:
                self.at(node, "host", group, nodes=nodes)

    def drop(self, node: int, group: int) -> None:
        lib.until(lambda: self.at(node, "drop", group) == [0], "the node knows of its removal")

    def load(self, node, group=1, count=100):
        before = self.at(node, "tally")[0]
        self.at(node, "load", group, count)
        lib.until(lambda: self.at(node, "tally")[0] > before + 3 * count, "commands succeed")

    def settle(self, node):
        """End the load, and return how many commands have succeeded."""
        self.at(node, "load")
        lib.until(lambda: self.at(node, "tally")[2] == 0, "all commands are answered")
        succeeded, unknown, _ = self.at(node, "tally")
        check_equal(unknown, 0, "unknown outcomes")
        return succeeded


def test_the_page_moves_a_shard_back_and_forth_and_evens_out_leaders(workspace):
    engines = Engines(workspace)
    at = engines.at
    engines.host((2, 3), NODES)
    engines.host([5], (1, 2))
    for count, (old, new) in enumerate([(2, 3), (3, 2)], 1):
        at(1, "write", 5)
        at(new, "host", 5, nodes=(1, old))
        check_equal(at(old, "drop", 5), [BAD_CHANGE])
        at(1, "move", 5, 9, [new], error=BAD_CHANGE)
        at(1, "move", 5, old, [old], error=BAD_CHANGE)
        at(1, "move", 5, old, [new])
        engines.drop(old, 5)
        check_equal(at(new, "read", 5), [count])
        at(old, "leader", 5, error=UNKNOWN_GROUP)
    at(3, "lead", 1, 1)
    engines.load(3)
    at(1, "cycle")
    check_equal([engines.settle(3)], at(1, "read"), "the applied commands")
    for group in (1, 2, 3):
        at(2, "lead", group, 3)

    def is_even():
        for node in NODES:
            at(node, "even")
        return [at(3, "leader", group) for group in (1, 2, 3)] == [[2], [3], [1]]

    lib.until(is_even, "each node leads one shard")


def test_a_shard_returns_in_either_order_after_a_restart_and_without_its_files(workspace):
    engines = Engines(workspace)
    at = engines.at
    engines.host([5], NODES)
    for group, twist in [
        (5, "late"),
        (5, "restart"),
        (5, "lost"),
        (5, "lost late"),
        (1, "restart"),
    ]:
        at(1, "leave", group, 3)
        at(3, "erase", group)
        count = at(1, "write", group)
        if "lost" in twist:
            shutil.rmtree(f"{workspace.path}/data3/groups/removed-5")
        if "late" in twist:
            at(1, "join", group, 1000, [3], error=TIMEOUT)
        at(3, "host", group, nodes=NODES, error=DENIED)
        for _ in range(2):
            if twist == "restart":
                at(3, "cycle")
            at(3, "host", group, nodes=(1, 2))
        at(1, "join", group, 20000, [3])
        at(1, "lead", group, 3)
        check_equal(at(3, "read", group), count, twist)


def test_a_voter_that_has_forgotten_a_shard_elects_nobody(workspace):
    engines = Engines(workspace)
    at = engines.at
    engines.host((5, 6), NODES)
    at(3, "write", 6)
    at(3, "erase", 6)
    shutil.rmtree(f"{workspace.path}/data3/groups/removed-6")
    at(3, "host", 6, nodes=(1, 2), error=DENIED)

    at(2, "lead", 5, 1)
    engines.processes[2].kill()
    engines.processes[2].wait()
    at(1, "write", 5)
    engines.processes[1].send_signal(signal.SIGSTOP)
    at(3, "erase", 5)
    at(3, "host", 5, nodes=(1, 2))
    engines.start(2)
    at(2, "join", 5, 5000, [2], error=TIMEOUT)
    check_equal(at(2, "leader", 5), [0])
    engines.processes[1].send_signal(signal.SIGCONT)
    check_equal(at(2, "read", 5), [1])


def test_a_shard_does_not_move_to_a_machine_that_fails_or_hangs(workspace: lib.Workspace) -> None:
    at = Engines(workspace).at
    for group, fault, word in [(5, "fail", "failed"), (6, "hang", "applied")]:
        for node in (1, 2):
            at(node, "host", group, nodes=[1])
        at(1, "write", group)
        at(2, fault, number=1)
        at(1, "join", group, 4000, [2], error=TIMEOUT)
        check_equal(at(1, "said", number=word), [1], fault)
        at(2, fault, number=0)
    at(1, "move", 6, 1, [2])
    check_equal(at(2, "read", 6), [1])


def test_two_groups_with_one_id_stay_apart(workspace: lib.Workspace) -> None:
    engines = Engines(workspace)
    at = engines.at
    at(1, "leave", 1, 3)
    engines.drop(3, 1)
    for node in NODES:
        engines.host((5, 6), [node])
        at(node, "write", 5)
    for group in (5, 6):
        at(1, "write", group)
        at(1, "restart", group)  # Its term is now the highest.
    for node, error in [(2, BAD_CHANGE), (3, TIMEOUT)]:
        at(1, "join", 5, 4000, [node], error=error)
        check_equal(at(node, "read", 5), [1])
        at(node, "erase", 5)
        at(node, "host", 5, nodes=[1])
        at(1, "join", 5, 20000, [node])
        check_equal(at(node, "read", 5), [2])
    at(1, "join", 6, 20000, [2], error=BAD_CHANGE)  # Even its first entries could hide a command.


def test_a_backup_needs_the_list_of_all_nodes(workspace: lib.Workspace) -> None:
    engines = Engines(workspace)
    engines.at(1, "leave", 1, 3)
    engines.drop(3, 1)
    engines.host([5], [3])
    save = [f"{workspace.build}/dtkv/cli/dtctl", "backup", "save", f"{workspace.path}/backup"]
    endpoints = [f"{engines.place}-{node}" for node in (1, 2, 3)]
    ran = lib.run([*save, "--endpoint", endpoints[0]], code=6)
    check("Give all nodes in --endpoint" in ran.err, ran.err)
    ran = lib.run([*save, "--endpoint", ",".join(endpoints)])
    check("group 5: saved" in ran.text, ran.text)


def test_orderly_changes_leave_no_outcome_unknown(workspace):
    engines = Engines(workspace)
    at = engines.at
    changes = [
        (node, verb) for verb in ("cycle", "restart", "lead", "erase", "leave") for node in (1, 3)
    ]
    for node, verb in changes * 3:
        at(3, "lead", 1, 1)
        engines.load(3)
        at(2 if verb == "leave" else node, verb, 1, node if verb == "leave" else 2)
        check_equal([engines.settle(3)], at(2, "read"), f"the commands after {verb} {node}")
        if verb in ("erase", "leave"):
            at(2, "leave", 1, node)
            at(node, "erase")
            at(node, "host", nodes=set(NODES) - {node})
            at(2, "join", 1, 20000, [node])


def test_a_hung_leader_of_many_groups_blocks_no_other_group_and_no_stop(workspace):
    engines = Engines(workspace)
    at = engines.at
    stuck = range(10, 30)
    engines.host(stuck, (1, 3))
    engines.host([2], NODES)
    for group in (1, *stuck):
        at(3, "lead", group, 1)
    at(3, "lead", 2, 2)
    for group in (1, *stuck):
        engines.load(3, group, 16)
    engines.processes[1].send_signal(signal.SIGSTOP)
    for group in stuck:
        at(3, "flood", group, 0)
        at(3, "flood", group, 1)
    for count in range(1, 50):
        check_equal(at(3, "write", 2, 100_000), [count])
        check_equal(at(3, "read", 2), [count])
    check(at(3, "write", 1) > [0], "group 1 has another leader")
    at(3, "cycle")
    engines.processes[1].kill()


if __name__ == "__main__":
    lib.main(globals())
