"""A node that is killed while its groups write to its journal."""

from __future__ import annotations

import subprocess

import lib
from lib import check_equal

GROUPS = 4
BEGINS = "now share their syncs"


def load(node: lib.Node, groups: int, seconds: int) -> subprocess.Popen[bytes]:
    command = [node.workspace.program("dtkv/bench/dtbench"), "--endpoint", node.endpoint, "--plain"]
    command += ["--group", "1", "--groups", str(groups), "--key-count", "20", "--max-pending", "20"]
    command += ["--warmup", "0", "--duration", str(seconds)]
    node.workspace.processes.append(
        subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    )
    return node.workspace.processes[-1]


def kill_under_load(node: lib.Node) -> None:
    """Each group's key `last` is acknowledged just before."""
    writing = load(node, GROUPS, 60)
    node.wait_log(BEGINS, node.log_start)
    for group in range(1, GROUPS + 1):
        node.ctl("-g", str(group), "put", "last", str(group))
    node.kill()
    writing.kill()


def contents(node: lib.Node) -> list[str]:
    for group in range(1, GROUPS + 1):
        check_equal(node.ctl("-g", str(group), "get", "last").text, str(group))
    return [node.ctl("-g", str(g), "ls", "-R", "--values").text for g in range(1, GROUPS + 1)]
