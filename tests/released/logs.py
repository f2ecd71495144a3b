"""logs - a sharded cluster of the released version with its whole logs, and the digests that it computed from them.

usage: DT_RELEASE=VERSION logs.py

Writes logs-VERSION.tar.xz, which test_logs.py reads:

    node1/ to node3/   three nodes that were killed before their first snapshot
    revived/           only of 0.4.0: node 1 again, after its groups were revived without the others
    queue/             the data of an application that embeds a node, with a snapshot
    told.json          digests by group and position in the log, and a hash of each group's keys

The nodes' addresses are unix sockets in the working directory, so copies of the cluster cannot meet.
"""

import contextlib
import glob
import hashlib
import json
import os
import shutil
from typing import Any

import release
import logs_edges
import mixture
from contents import GROUPS, TOLD_OTHERWISE, Contents, admin_socket
from lib import Cluster, Workspace, check_equal, run, until
from operation_names import Op
from test_import_export import source_tree

import dongting_client as dongting

PATH = os.path.join(release.HERE, f"logs-{release.VERSION}.tar.xz")
MIXED = 7  # The group for random writes. Its keys and sessions expire.
RESERVED = [] if release.since("0.3.0") else ["4294960001"]  # Later releases refuse this id.
LASTING = [*GROUPS, *RESERVED]
MESSAGES = [f"message {number}" for number in range(5000)]
FILES = {
    "a.env": 'B=x\nA="${B}/y"\nC=ab$cd\n',
    "a.ini": "[s]\nz = \"On\"\ny = 'x'\nx = #fff\nw = A & ~B\n",
    "python.ini": "[mariadb]\nhost: db\npassword = ab#cd\n",
    "guessed.ini": "[Unit]\nname: metre per second\n",
    "php.ini": '[PHP]\nz = On\npath = "${HOME}/x"\ntags = "a=b"\nlevel = E_ALL & ~E_NOTICE\n',
    "my.ini": '[mysqld]\nport = 3306\npassword = "ab#cd"\nskip-networking\n',
    "a.properties": "z=1\na.b=${z}\n",
    "a.yaml": "on: {80: http}\nmode: [0755, 0o17, -.5]\ndebug: yes\n",
    "a.toml": "z = 1\n[a]\nday = 2031-01-31\n",
}


class LocalCluster(Cluster):
    """Its workspace must be the working directory."""

    def __init__(self, workspace: Workspace) -> None:
        groups = ",".join(["1", "5", str(MIXED), *RESERVED])
        super().__init__(workspace, groups=groups, segment_size="16MiB", snapshot_after="1GiB")

    def _addresses(self, _ports: list[int]) -> None:
        self.peer = {number: f"ipc://peer{number}" for number in self.peer}
        self.service = {number: f"ipc://service{number}" for number in self.peer}


def small_tree(workspace: Workspace) -> str:
    """Files with every kind of name and value, but none that would make the archive large."""
    tree: str = source_tree(workspace)
    os.remove(f"{tree}/largest")
    return tree


def keys(endpoint: str, group: str) -> str:
    """The number of a group's keys, and a hash of their paths, values, indexes and versions."""
    with contextlib.closing(dongting.Client(endpoint, int(group), timeout=20)) as client:
        found = [
            (path, node[1], node[-1][:3])
            for path, node in client.list(b"", dongting.RECURSIVE | dongting.META)
            if path.split(b".")[0].decode(errors="replace") not in TOLD_OTHERWISE
        ]
    return f"{len(found)} {hashlib.sha256(repr(found).encode()).hexdigest()[:16]}"


def queue_node(workspace: Workspace, build: str) -> tuple[Any, list[str]]:
    """Start the demo dtqueue of a build. Returns its node, and the command that asks it."""
    node = workspace.node("queue", start=False, snapshot_after="64KiB")
    node.endpoint = f"ipc://{workspace.path}/queue.service"
    queue = os.path.join(build, "demos/queue/dtqueue")
    node.build = workspace.directory("queue-build")
    script = workspace.file(f"{node.build}/dtkv/dtd", f'#!/bin/sh\nexec {queue} serve "$@"\n')
    os.chmod(script, 0o755)
    node.start(wait=False)
    command = [queue, "-e", node.endpoint]
    until(lambda: run([*command, "create", "jobs"], code=None).code == 0, "it serves", period_s=0.1)
    return node, command


class Recorder:
    """Notes the digests of node 1, which leads all groups."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.digests: dict[str, dict[int, int]] = {}

    def note(self, *groups: str) -> None:
        for group in groups:
            state = self.cluster.nodes[1].ctl("--group", group, "status", "-o", "json").record()
            digests = self.digests.setdefault(group, {})
            offset = state.get("index_offset", 0) if release.since("0.7.0") else 0
            digests[state["applied_index"] - offset] = int(state["digest"])

    def lead(self, *groups: str) -> None:
        for group in groups:
            command = ("--group", group, "transfer-leader", "1")
            until(lambda c=command: self.cluster.ctl(*c, code=None).code == 0, "node 1 leads")


def _mix(recorder: Recorder, writer: mixture.Writer) -> None:
    with contextlib.closing(dongting.Client("ipc://service1", MIXED, timeout=20)) as client:
        for _ in range(40):
            mixture.write(client, writer, 1)
            recorder.note(str(MIXED))


def _revive(cluster: Cluster, session: int) -> dict[str, dict[int, int]]:
    """Before level 12, sessions outlast a revival. Node 1 keeps its directory as it was."""
    node, recorder = cluster.nodes[1], Recorder(cluster)
    node.data_dir = shutil.copytree(
        node.data_dir, "revived", ignore=shutil.ignore_patterns("*.sock")
    )
    node.start(wait=False)
    revive = [cluster.workspace.program("dtctl"), "-e", admin_socket(node), "group", "revive"]
    until(lambda: run([*revive, "--all", "--yes"], code=None).code == 0, "they are revived", 120)
    with contextlib.closing(dongting.Client(node.endpoint, timeout=20)) as client:
        numbered = client.send(Op.PUT, ["edge.numbered", "1"], {1: 1, 2: session, 3: 1})
        check_equal(client.wait(numbered).code, 0, "the code of a write in the old session")
    recorder.note("1")
    node.kill()
    return recorder.digests


def _write_cluster(workspace: Workspace) -> dict[str, Any]:
    cluster = LocalCluster(workspace).start()
    recorder, writer = Recorder(cluster), mixture.Writer(1)
    recorder.lead("1", "5", str(MIXED))
    _mix(recorder, writer)
    for _ in logs_edges.steps(cluster):
        recorder.note("1", "5")
    cluster.ctl("import", small_tree(workspace), "--to", "imported")
    for name, text in FILES.items() if release.since("0.3.0") else ():
        cluster.ctl("apply", workspace.file(name, text), "--to", name.replace(".", "-"))
    for group in RESERVED:
        cluster.ctl("--group", group, "put", "a", "old")
    contents = Contents(cluster.nodes[1], cluster.endpoints)
    contents.fill()
    _mix(recorder, writer)  # Now there are access rules.
    check_equal(writer.done[Op.TAKE] > 0, release.since("0.3.0"), "queues were used")
    if release.VERSION == "0.4.0":
        logs_edges.fire_timers(cluster)
    told = {"keys": {group: keys("ipc://service1", group) for group in LASTING}}
    recorder.note(*LASTING)
    for node in cluster.nodes.values():
        node.kill()
    if release.VERSION == "0.4.0":
        told["revived"] = _revive(cluster, int(contents.session))
    return {**told, "digests": recorder.digests}


def main() -> None:
    workspace = Workspace(release.BUILD)
    failed = True
    try:
        with contextlib.chdir(workspace.path):
            workspace.file("told.json", json.dumps(_write_cluster(workspace)))
            node, command = queue_node(workspace, release.BUILD)
            run([*command, "produce", "jobs"], stdin="\n".join([*MESSAGES, ""]).encode())
            until(lambda: os.listdir("queue/groups/1/snapshots"), "the state is saved")
            node.kill()
            flags = ("--sparse", "--owner=0", "--group=0", "--exclude=reserve", "--exclude=*.sock")
            names = ("node1", "node2", "node3", *glob.glob("revived"), "queue", "told.json")
            run(["tar", "-cf", PATH, "-I", "xz -9", *flags, *names], wait_s=300)
        failed = False
    finally:
        workspace.close(failed)


if __name__ == "__main__":
    main()
