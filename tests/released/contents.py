"""contents - a bit of everything that the store keeps, put there and told again by the released dtctl."""

import os
import re
import subprocess
import zlib
from typing import Any

import gateway
import lib
import release
from lib import check, check_equal, until

LASTS = "10h"  # what is temporary outlives every test
GUEST = 103  # a group that comes while the node runs, and holds a mounted subtree
GONE = 104  # one that came and went
GROUPS = ("1", "5", str(GUEST))
NOT_FOUND, DENIED, NOT_SERVED, UNKNOWN, OVER_LIMIT = 3, 5, 6, 7, 8  # exit codes of dtctl
# These directories are compared as rules, quotas and etcd's keys. Nodes copy the rules to other groups whenever they like.
# A gateway publishes its URL in etcd-members as soon as it runs.
TOLD_OTHERWISE = ("@access", "@quota", "etcd", "etcd-members")
SMALL = {"segment_size": "256KiB", "snapshot_after": "512KiB"}  # a second of load makes many files
WRITES_MIN = 1500  # of a load; they fill more than ten SMALL segments


def _top(key: dict[str, Any]) -> str:
    """The first name in the path of a listed key."""
    return str(key["name"].get("text", "").split(".")[0])


def admin_socket(node: lib.Node) -> str:
    return f"ipc://{node.data_dir}/admin.sock"


class Contents:
    """What nodes hold. They are asked by the same program whatever version they are of."""

    def __init__(self, node: lib.Node, endpoints: str = "", key: str = "") -> None:
        """`endpoints` are those of the node's cluster. `key` is the administrator's key file if the cluster is encrypted;
        the caller also sets DTCTL_KEY to it."""
        self.node = node
        self.cluster_endpoints = endpoints
        self.key_flags = ["--key", key] if key else []
        self.session = ""

    @property
    def endpoints(self) -> str:
        return self.cluster_endpoints or self.node.endpoint

    def ctl(self, *arguments: str, admin: bool = False, **options: Any) -> lib.Ran:
        """The released dtctl, if need be as an administrator."""
        return release.ctl(
            self.admin_endpoints() if admin else self.endpoints,
            "--timeout",
            "20s",
            *arguments,
            **options,
        )

    def admin_endpoints(self) -> str:
        """Once there are rules, a cluster without encryption can be administered only through the leader's admin socket."""
        if self.key_flags or not release.since("0.2.0"):
            return self.endpoints

        def leader() -> str:
            for node in self.node.workspace.nodes if self.cluster_endpoints else [self.node]:
                ran = release.ctl(admin_socket(node), "status", "-o", "json", code=None)
                if ran.code == 0 and ran.record()["role"] == "leader":
                    return admin_socket(node)
            return ""

        return str(until(leader, "a node leads", period_s=0.05))

    def write(self, *arguments: str, **options: Any) -> None:
        """A write, given again while leaders change. One that happened unseen may then find its own work done."""
        codes: list[int] = []

        def done() -> bool:
            ran = self.ctl(*arguments, code=None, **options)
            codes.append(ran.code)
            if ran.code == DENIED and options.get("admin") and len(codes) < 5:
                return False  # the node lost the leadership, and the request went to another one without the admin socket's rights
            check(
                ran.code in (0, NOT_SERVED, UNKNOWN) or UNKNOWN in codes,
                f"{arguments}: {ran.code}: {ran.err}",
            )
            return ran.code not in (NOT_SERVED, UNKNOWN)

        until(done, f"{arguments} is done")

    def _queue_up(self, lock: str, *flags: str) -> None:
        """Have somebody hold a lock, or wait for it, and be killed: his lease goes on."""

        def entries() -> int:
            return len(self.ctl("lock", "--list", lock, code=None).lines)

        before = entries()
        program = os.path.join(release.BUILD, "dtkv/cli/dtctl")
        with subprocess.Popen(
            [program, "--endpoint", self.endpoints, "lock", "-p", lock, "--lease", LASTS, *flags],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        ) as holder:
            try:
                until(lambda: entries() > before, f"one more has asked for {lock}")
            finally:
                holder.kill()

    def fill(self) -> None:
        """Put in a bit of everything, groups included."""
        self.write("group", "add", str(GUEST), "sleep-after=17s", "history-bytes-max=1MiB")
        self.write("group", "add", str(GONE))
        self.write("--group", str(GONE), "put", "k", "gone")
        self.write("group", "rm", str(GONE), "--snapshot")
        self.write("mount", "-p", "eu.orders", str(GUEST))
        self.write("put", "-p", "eu.orders.a.b", "in the other group")
        self.write("group", "set", "5", "read-lease=no", "snapshot-after=1MiB")
        self.session = self.ctl("session", "open", "--ttl", LASTS).text.strip()
        if release.since("0.2.0") and not self.key_flags:
            self.write(
                "access",
                "init",
                "--open",
                admin=True,
                env={"HOME": self.node.workspace.directory("home")},
            )
            self.write("access", "grant", "anyone", "operate", admin=True)
        self.use("released")

    def use(self, name: str) -> None:
        """Write below a directory in every way there is."""
        # This comes first because it gives SMALL segments their full length: see full_segments.py.
        self.write("put", "-p", f"{name}.large", "-", stdin=b"0123456789abcdef" * 12000)
        self.write("import", os.path.join(release.SOURCE, "docs/adr"), "--to", f"{name}.import")
        self.write("--group", "5", "put", "-p", f"{name}.k", "five")
        self.write("put", f"{name}.binary", "-", stdin=bytes(range(256)))
        self.write("put", f"{name}.empty", "")
        self.write("mkdir", f"{name}.directory")
        for _ in range(3):
            self.write("incr", f"{name}.number", "7")
            self.write("put", "-s", f"{name}.sequence-", "1")
        self.write("put", f"{name}.removed", "1")
        self.write("rm", f"{name}.removed")
        self.write("mv", f"{name}.import", f"{name}.moved")
        self.write("cas", f"{name}.empty", "--version", "1", "set")
        self.write(
            "txn",
            "-",
            stdin=f"if exists {name}.empty\nthen put {name}.then 1\nelse put {name}.else 1\n".encode(),
        )
        self.write("put", "--ttl", LASTS, f"{name}.temporary", "1")
        self.write("mkdir", "--ttl", LASTS, f"{name}.temporary-directory")
        self.write("put", "--session", self.session, "--owned", f"{name}.owned", "1")
        self._queue_up(f"{name}.lock", "--value", "holds")
        self._queue_up(f"{name}.lock", "--value", "waits")
        self._queue_up(f"{name}.seats", "--semaphore", "2")
        self._queue_up(f"{name}.shared", "--shared")
        if release.since("0.2.0"):
            self._use_0_2_0(name)

    def _use_0_2_0(self, name: str) -> None:
        """Rules, quotas, attached values and etcd's keys."""
        self.write("access", "grant", "--role", f"{name}-readers", "read", name, admin=True)
        self.write("access", "add", name, admin=True)
        self.write("access", "grant", name, "role", f"{name}-readers", admin=True)
        self.write("put", "-p", f"{name}.full.only", "1")
        self.write("quota", "set", f"{name}.full", "--keys", "1", admin=True)
        self.write("quota", "set", name, "--bytes", "64MiB", "--warn", "70", admin=True)
        named = self.ctl(
            "session", "open", "--id", str(zlib.crc32(name.encode())), "--ttl", LASTS
        ).text.strip()
        self.write("put", "--attach", named, f"{name}.attached", "1")
        if not gateway.is_built(release.BUILD):
            lib.leave_out(
                "keys written through the gateway",
                "dtetcd was not built: its libraries are missing",
            )
            return
        with gateway.running(
            self.node.workspace, release.BUILD, self.endpoints, *self.key_flags
        ) as running:
            running.fill(name)

    def load(self) -> None:
        """Overwrite keys for a second, or longer on a busy machine, so that the log goes round."""
        bench = os.path.join(release.BUILD, "dtkv/bench/dtbench")
        written: list[int] = []

        def enough() -> bool:
            # Its exit code is 1 after a second without an answer, too.
            ran = lib.run(
                [
                    bench,
                    "--endpoint",
                    self.endpoints,
                    *self.key_flags,
                    "--duration",
                    "1",
                    "--warmup",
                    "0",
                    "--session",
                    "--value-size",
                    "2000",
                    "--key-count",
                    "300",
                    "--max-pending",
                    "300",
                    "--timeout",
                    "60000",
                ],
                code=None,
            )
            check(re.search(r"^failed +0$", ran.text, re.M), f"no write fails: {ran.text}{ran.err}")
            written.append(int(re.findall(r"^throughput +(\d+) /s$", ran.text, re.M)[0]))
            return sum(written) >= WRITES_MIN

        until(enough, f"{WRITES_MIN} writes are done", wait_s=180)

    def tell(self, without: str = "") -> dict[str, list[Any]]:
        """Everything that can be asked for, values and metadata; a directory may be left out."""
        told: dict[str, list[Any]] = {"mounts": self.ctl("mounts", "-o", "json").records()}
        for group in GROUPS:
            keys = self.ctl("--group", group, "ls", "-lRv", "-o", "json").records()
            keys = [key for key in keys if _top(key) not in (*TOLD_OTHERWISE, without or None)]
            for key in keys:
                key.pop("left_ms", None)  # it changes with the time
            check(keys, f"group {group} holds something")
            told[f"keys of {group}"] = keys
            told[f"settings of {group}"] = self.ctl("group", "show", group, "-o", "json").records()
        # Today's gateway, which is started below, raises these limits of the first group.
        raised = ("value-bytes-max", "history-bytes-max")
        told["settings of 1"] = [
            row for row in told["settings of 1"] if row["setting"] not in raised
        ]
        told["groups"] = sorted(
            {host["group"] for host in self.ctl("group", "ls", "-o", "json").records()}
        )
        if release.since("0.2.0"):
            told["rules"] = self.ctl("access", "show", "-o", "json", admin=True).records()
            told["quotas"] = self.ctl("quota", "show", "-o", "json").records()
            check(told["rules"] and told["quotas"], "there are rules and quotas")
        if gateway.is_built(release.BUILD):
            with gateway.running(
                self.node.workspace, self.node.build, self.endpoints, *self.key_flags
            ) as running:
                told["etcd's keys"] = running.keys()
            check(told["etcd's keys"], "the gateway finds keys")
        return told

    def check_alive(self) -> None:
        """What is no data, but must have lasted: the session, and the memory of a removed group."""
        self.ctl("session", "keepalive", self.session)
        refused = self.ctl("group", "add", str(GONE), code=None)
        check(refused.code != 0, f"group {GONE} is never taken again")
        if release.since("0.2.0"):
            check_enforced(self.node, "released")


def check_enforced(node: lib.Node, name: str) -> None:
    """An unencrypted node enforces the rules and quotas that Contents.use(name) stored. This asks by today's dtctl."""
    node.ctl("put", f"{name}.full.more", "1", "--timeout", "20s", code=OVER_LIMIT)
    node.ctl("put", "@access.who.intruder", "admin .", code=DENIED)
    for verb, code in (("read", 0), ("write", DENIED)):
        ran = lib.run(
            [
                node.workspace.program("dtctl"),
                "--endpoint",
                admin_socket(node),
                "access",
                "check",
                name,
                verb,
                f"{name}.binary",
            ],
            code=None,
        )
        check_equal(ran.code, code, f"may {name} {verb}? {ran.text}{ran.err}")


def digests(workspace: lib.Workspace, source: str, build: str) -> dict[int, tuple[int, str]]:
    """{group: (index, digest)} that a version finds in a stopped node's directory or in backups, the log carried out to its end."""
    place = workspace.directory(f"digests-{len(os.listdir(workspace.path))}")
    lib.run(
        [
            workspace.program("dtd", build),
            "--restore",
            source,
            "--data-dir",
            place,
            "--groups",
            ",".join(GROUPS),
            "--cluster-id",
            "9",
        ]
    )
    found = lib.run(
        [
            workspace.program("storage/dtutl", build),
            "dump",
            "snapshot",
            "--data-dir",
            place,
            "-o",
            "json",
        ]
    ).records()
    return {record["group"]: (record["index"], record["state_digest"]) for record in found}


def check_same(told: dict[str, list[Any]], before: dict[str, list[Any]], when: str) -> None:
    """Fail, and show what differs, unless both tell the same."""
    for topic in before:
        missing = [record for record in before[topic] if record not in told[topic]]
        added = [record for record in told[topic] if record not in before[topic]]
        check(
            not missing and not added, f"{when}: {topic}: before {missing[:3]}, after {added[:3]}"
        )
