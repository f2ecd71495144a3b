"""kept_cluster - what a release stores beside the trees of its groups, since 0.3.0.

All of it is in FOLDER:

    founder/, seeded/   the nodes of an encrypted cluster. The second joined through a seed and hosts no group
    *.key, token        the cluster key, client keys, and a token for the HTTP API
    BACKUPS             backups of each kind
    cache/              the cache of `dtctl render`

The nodes store their addresses. These are unix sockets in the working directory, so the copies of the cluster that
tests start need no particular ports, and cannot meet.
"""

import contextlib
import hashlib
import os
import pathlib
from collections.abc import Iterator
from typing import Any

import msgpack

import gateway
import release
from contents import PRODUCED
from lib import Node, Ran, Workspace, check_equal, until

FOLDER = "cluster"
WITHOUT_MESSAGES = ("etcdctl.db", "keys", "keys-encrypted")
BACKUPS = (*WITHOUT_MESSAGES, "messages-encrypted")
# The name of a cache file depends on the paths in the command, so these are the same in each workspace.
HERE = "/proc/self/cwd"


class Cluster:
    """The two nodes. They and dtctl are those of the workspace's build."""

    def __init__(self, workspace: Workspace) -> None:
        self.workspace = workspace
        members = "1=ipc://founder.peer,ipc://founder.service"
        self.founder = self._node("founder", node_id=1, cluster_id=77, members=members)
        self.seeded = self._node("seeded", node_id=2, zone="west")

    def _node(self, name: str, **settings: Any) -> Node:
        node = self.workspace.node(
            f"{FOLDER}/{name}",
            start=False,
            cluster_key="cluster.key",
            replicate=f"ipc://{name}.peer",
            console="tcp://127.0.0.1:*",
            **settings,
        )
        node.endpoint = f"ipc://{name}.service"
        node.log_path = os.path.join(self.workspace.path, f"{name}.log")
        return node

    def ctl(self, node: Node, *arguments: str, key: str = "admin.key", **options: Any) -> Ran:
        flags = ("--key", key, "--timeout", "20s")
        return release.ctl(node.endpoint, *flags, *arguments, build=self.workspace.build, **options)

    def gateway(self) -> contextlib.AbstractContextManager[gateway.Gateway]:
        build = self.workspace.build
        return gateway.running(self.workspace, build, self.founder.endpoint, "--key", "admin.key")

    def render(self, timeout: str) -> Ran:
        """Write the file `rendered`."""
        flags = ("--key", f"{HERE}/admin.key", "--timeout", timeout)
        command = ("render", "--from", "app", "--cache", "cache", "template:rendered")
        endpoint = f"ipc://{HERE}/founder.service"
        return release.ctl(endpoint, *flags, *command, build=self.workspace.build)

    def tell(self) -> dict[str, list[Any]]:
        """The parts of the catalog and of the rules that do not change by themselves."""
        told = {}
        for command, fields in (
            ("catalog show", "balance moves_max leader_zone generation groups last_backup_ms"),
            ("node ls", "id state zone peer service key"),
            ("plan ls", "id goal state steps_total created_ms ended_ms asked_by"),
            ("token ls", "id principal name expires_ms"),
        ):
            records = self.ctl(self.founder, *command.split(), "-o", "json").records()
            told[command] = [{name: each[name] for name in fields.split()} for each in records]
        return told


def cache_name(old: str) -> str:
    """The name that the release gives the cache here. Its middle is a hash that includes the rendered file's real path."""
    identity, job, command = old.split(".")
    source = b"".join(map(msgpack.packb, ("", f"{HERE}/admin.key", 0, b"app")))
    source += os.fsencode(os.path.realpath("rendered")) + b"\0"
    return f"{identity}.{hashlib.blake2b(source, digest_size=len(job) // 2).hexdigest()}.{command}"


def start(node: Node, **settings: Any) -> None:
    node.start(wait=False, **settings).wait_log(r"console at ", node.log_start)


@contextlib.contextmanager
def entered(workspace: Workspace) -> Iterator[Cluster]:
    """The cluster, whose folder is the working directory for the length of a `with` block."""
    with contextlib.chdir(workspace.directory(FOLDER)):
        yield Cluster(workspace)


def _found(cluster: Cluster) -> None:
    """Keys, rules, a second node, and a catalog with a plan and settings."""
    founder = cluster.founder
    admin_socket = "ipc://founder/admin.sock"
    release.ctl(admin_socket, "key", "new-cluster", "cluster.key")
    for name in ("admin", "stranger", "backup"):
        release.ctl(admin_socket, "key", "new", f"{name}.key", "--cluster", "cluster.key")
    start(founder)
    release.ctl(admin_socket, "--timeout", "20s", "access", "init", "admin.key")
    start(cluster.seeded, seed="ipc://founder.peer")
    cluster.ctl(founder, "node", "add", "2", "--empty")
    cluster.ctl(founder, "catalog", "set", "moves-max", "7", "leader-zone", "west")


def _use_gateway(cluster: Cluster) -> int:
    """etcd's users, a history file and a snapshot from etcdctl. Returns a revision that only the history file has."""
    with cluster.gateway() as running:
        until(lambda: "history-bytes-max=" in running.log(), "the gateway has the history saved")
        revision = int(running.json("put", "/shop/k", "old")["header"]["revision"])
        for command in (
            "put /shop/k new",
            "put /other secret",
            "user add root:one",
            "user grant-role root root",
            "role add shop",
            "role grant-permission shop --prefix read /shop/",
            "user add alice:two",
            "user grant-role alice shop",
            "auth enable",
            "--user root:one snapshot save etcdctl.db",
        ):
            running.ctl(*command.split())
    return revision


def write(workspace: Workspace) -> dict[str, Any]:
    """Have the release write the files; returns what they hold."""
    with entered(workspace) as cluster:
        _found(cluster)

        def ctl(line: str, **options: Any) -> Ran:
            return cluster.ctl(cluster.founder, *line.split(), **options)

        ctl("put -p app.port 8080")
        ctl("access add web")
        ctl("access grant web read app")
        workspace.file(f"{FOLDER}/token", ctl("token new web --ttl 3650d --name kept").out.strip())
        workspace.file(f"{FOLDER}/template", "port {{port}}")
        cluster.render("20s")
        os.remove("rendered")
        (cached,) = pathlib.Path("cache").iterdir()
        check_equal(cached.name, cache_name(cached.name), "the name of the cache")
        revision = _use_gateway(cluster)
        ctl("backup save keys")
        ctl("backup save keys-encrypted --encrypt-to backup.key")
        ctl("topic add topic")
        ctl("publish topic", stdin=PRODUCED)
        ctl("backup save messages-encrypted --encrypt-to backup.key")
        told: dict[str, Any] = {"revision": revision, "catalog": cluster.tell()}
        copy = pathlib.Path("seeded/cluster_catalog")
        noted = msgpack.packb(told["catalog"]["catalog show"][0]["last_backup_ms"])
        until(
            lambda: noted in copy.read_bytes(), "the seeded node has the last change of the catalog"
        )
        cluster.seeded.stop()
        cluster.founder.kill()
    return told
