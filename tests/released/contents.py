"""contents - a bit of everything that the store keeps, put there and told again by the released dtctl."""

import contextlib
import os
import re
import subprocess
import zlib
from collections.abc import Sequence
from functools import partial
from typing import Any

import gateway
import lib
import release
from lib import check, check_equal, until
from operation_names import Op

import dongting_client

LASTS = "10h"  # what is temporary outlives every test
GUEST = 103  # a group that comes while the node runs, and holds a mounted subtree
GONE = 104  # one that came and went
GROUPS = ("1", "5", str(GUEST))
NAMES = ("released", "later", "today", "mixed")  # that tests give to Contents.use
RENAMES = (
    "106"  # a group whose snapshots 0.3.0 writes but cannot load: see Contents.rename_long_path
)
TOPIC_IDS = "ids of topics"  # in what Contents.tell gives; a restore changes them
SPREAD_KEYS = 6  # below a quota that spans three groups
NOT_FOUND, DENIED, NOT_SERVED, UNKNOWN, OVER_LIMIT = 3, 5, 6, 7, 8  # exit codes of dtctl
# These directories are compared as rules, quotas and etcd's keys. Nodes copy the rules to other groups whenever they like.
# A gateway publishes its URL in etcd-members as soon as it runs.
TOLD_OTHERWISE = ("@access", "@quota", "etcd", "etcd-members")
SMALL = {"segment_size": "256KiB", "snapshot_after": "512KiB"}  # a second of load makes many files
PRODUCED = b"".join(b"%0300d\n" % number for number in range(30))  # fills blocks of a message file
WRITES_MIN = 1500  # of a load; they fill more than ten SMALL segments


def _top(key: dict[str, Any]) -> str:
    """The first name in the path of a listed key."""
    return str(key["name"].get("text", "").split(".")[0])


def _without(record: dict[str, Any], field: str) -> dict[str, Any]:
    return {name: value for name, value in record.items() if name != field}


def admin_socket(node: lib.Node) -> str:
    return f"ipc://{node.data_dir}/admin.sock"


class Contents:
    """What nodes hold. They are asked by the dtctl of `build`, whatever version they are of."""

    def __init__(self, node: lib.Node, endpoints: str = "", key: str = "") -> None:
        """`endpoints` are those of the node's cluster. `key` is the administrator's key file if the cluster is encrypted;
        the caller also sets DTCTL_KEY to it."""
        self.node = node
        self.cluster_endpoints = endpoints
        self.key_flags = ["--key", key] if key else []
        self.session = ""
        self.build = release.BUILD
        self.groups = list(GROUPS)

    @property
    def endpoints(self) -> str:
        return self.cluster_endpoints or self.node.endpoint

    def ctl(self, *arguments: str, admin: bool = False, **options: Any) -> lib.Ran:
        """Run dtctl, if need be as an administrator."""
        endpoints = self.admin_endpoints() if admin else self.endpoints
        return release.ctl(endpoints, "--timeout", "20s", *arguments, build=self.build, **options)

    def records(self, *arguments: str, **options: Any) -> list[Any]:
        """What dtctl prints in JSON, without the times that are running down."""
        records = self.ctl(*arguments, "-o", "json", **options).records()
        return [_without(record, "left_ms") for record in records]

    def admin_endpoints(self) -> str:
        """Once there are rules, a cluster without encryption can be administered only through the leader's admin socket."""
        if self.key_flags or not release.since("0.2.0"):
            return self.endpoints

        def leader() -> str:
            for node in self.node.workspace.nodes if self.cluster_endpoints else [self.node]:
                ran = release.ctl(
                    admin_socket(node), "status", "-o", "json", code=None, build=self.build
                )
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
                env={"HOME": self.node.workspace.directory(f"home-{self.node.name}")},
            )
            self.write("access", "grant", "anyone", "operate", admin=True)
            # The admin socket of one node does not reach the groups that other nodes lead.
            for name in NAMES if release.since("0.3.0") else ():
                for path in (name, f"{name}-spread"):
                    self.write("access", "grant", "anyone", "admin", path, admin=True)
        if release.since("0.3.0"):
            # A subtree can move there only if the group takes values as large as the gateway's.
            self.write(
                "group", "set", str(GUEST), "transaction-work-max=5s", "value-bytes-max=2MiB"
            )
        self.use("released")

    def use(self, name: str) -> None:
        """Write below a directory in every way there is."""
        # This comes first, and gives SMALL segments their full length. Bulk writes can crash 0.1.0 until then.
        self.write("put", "-p", f"{name}.large", "-", stdin=b"0123456789abcdef" * 12000)
        self.write("import", os.path.join(release.SOURCE, "actors"), "--to", f"{name}.import")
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
        if release.since("0.3.0"):
            self._use_0_3_0(name)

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

    def _use_0_3_0(self, name: str) -> None:
        """Limits of a principal, a raised index, versions, topics and subtrees in other groups."""
        self.write("limit", "set", name, "connections", "100", "writes", "5000", admin=True)
        self.write("raise-index", "--by", "1000000", admin=True)
        self.write("topic", "add", f"{name}.feed", "--source", f"{name}.config", "--keep", "7d")
        self._keep_versions(f"{name}.config")
        self._publish(name)
        self._work(f"{name}.jobs")
        self._spread(f"{name}-spread")
        self._keep_versions(name, "--group", str(GUEST))  # in a group without topics

    def _write_when_granted(self, *arguments: str) -> None:
        """A write that can be repeated, in a group that learns of a new permission only within a second."""

        def done() -> bool:
            ran = self.ctl(*arguments, code=None)
            check(ran.code in (0, DENIED, NOT_SERVED, UNKNOWN), f"{arguments}: {ran.err}")
            return ran.code == 0

        until(done, f"{arguments} is done", period_s=0.1)

    def _keep_versions(self, path: str, *group: str) -> None:
        """Versions of typed keys, with messages and removals."""
        self._write_when_granted(*group, "versions", path, "--count", "20", "--age", "30d")
        for document in (b'{"port": 1, "on": true, "hosts": ["a", "b"]}', b'{"port": "any"}'):
            flags = ("--format", "json", "--prune", "-m", "a reason")
            self.write(*group, "apply", "-", "--to", path, *flags, stdin=document)

    def rename_long_path(self, directory: str) -> None:
        """Rename a key with versions whose path has over 24 bytes. 0.3.0 cannot load the next snapshot."""
        if RENAMES not in self.groups:
            self.groups.append(RENAMES)
            self.write("group", "add", RENAMES)
            self.write("--group", RENAMES, "versions", "shop", "--count", "20", admin=True)
        self.write("--group", RENAMES, "put", "-p", f"{directory}.hostname", "db1")
        self.write("--group", RENAMES, "mv", f"{directory}.hostname", f"{directory}.host")

    def _publish(self, name: str) -> None:
        """A topic with a message file, each part of a message, a consumer, timers and a producer."""
        topic = f"{name}.topic"
        limits = ("--max-bytes", "1MiB", "--max-messages", "1000", "--refuse-when-full", "yes")
        self.write("topic", "add", topic, *limits)
        self.write("publish", topic, "--producer", "import", stdin=PRODUCED)
        self.write("publish", topic, "-", "-k", "key", "-H", "a=1", stdin=bytes(range(256)))
        self.write("publish", topic, "--nil")
        self.write("position", "set", topic, "reader", "7")
        self.write("topic", "trim", topic, "--before", "2")
        self.write("timer", "set", topic, "reminder", "--delay", LASTS, "due", "-k", "k")
        self.write("publish", topic, "--delay", LASTS, stdin=b"first\nsecond\n")

    def _work(self, topic: str) -> None:
        """A queue with a dead letter and a delayed, a finished and a held job, and a paused one in order by key."""
        self.write("topic", "add", topic)
        self.write("publish", topic, "-k", "k", stdin=b"1\n2\n3\n4\n5\n")
        self.write("queue", "add", topic, "ordered", "--order-by-key", "yes", "--max-open", "9")
        delays = ("--backoff", LASTS, "--max-backoff", LASTS)
        self.write("queue", "add", topic, "workers", "--lease", LASTS, *delays)
        work = ("work", topic, "--consumer", "workers", "-n", "1", "--", "sh", "-c")
        for command, code in (("exit 65", 1), ("exit 1", 1), ("exit 0", 0)):
            self.ctl(*work, command, code=code)
        self._take(f"{topic}.workers")

        def settled() -> bool:
            """The leader copies dead letters, and reads the keys of jobs, in the background."""
            ordered, workers = self.records("queue", "ls", topic)
            return bool(workers["copied_bytes"]) and ordered["ready"] == 5

        until(settled, "the dead letter is copied and the keys are known", period_s=0.05)
        self.write("queue", "pause", topic, "ordered")

    def _take(self, queue: str) -> None:
        """Hold a job in the long session. The session of `dtctl work` would end after a minute."""
        if self.key_flags:
            dongting_client.use_key(self.key_flags[1])

        def taken_at(endpoint: str) -> bool:
            with contextlib.closing(dongting_client.Client(endpoint, timeout=20)) as client:
                reply = client.wait(client.send(Op.TAKE, [queue, 1], {2: int(self.session)}))
            return bool(reply.code == 0 and reply.body[2] == 1)

        until(lambda: any(map(taken_at, self.endpoints.split(","))), "the leader gives a job")

    def _spread(self, path: str) -> None:
        """Partitions in two groups and a subtree that has moved to a third, all below one full quota."""
        self._write_when_granted(
            "topic", "add", f"{path}.events", "--partitions", "2", "--groups", "1,5"
        )
        for key in "ad":  # These keys belong to different partitions.
            self.write("publish", f"{path}.events", "-k", key, key)
        self.write("put", "-p", "--ttl", LASTS, f"{path}.moved.k", "1")
        self._write_when_granted("move-subtree", f"{path}.moved", "--to", str(GUEST))
        self.write("quota", "set", path, "--keys", str(SPREAD_KEYS), "--disk", "1GiB", admin=True)
        self._quotas()

    def _without_copies(self, quota: dict[str, Any]) -> dict[str, Any]:
        """From feature level 11 on, a quota also counts the copy of the dead letter below it."""
        if self.ctl("status", "-o", "json").record().get("level", 0) < 11:
            return quota
        topic = f"{quota['path']['text']}.jobs"
        ran = self.ctl("queue", "ls", topic, "-o", "json", code=None)
        copied = sum(queue["copied_bytes"] for queue in ran.records()) if ran.code == 0 else 0
        return {**quota, "bytes": quota["bytes"] - copied}

    def _quotas(self) -> list[Any]:
        """The quotas, once those that span groups have counted the other groups."""

        def counted() -> list[Any]:
            quotas = self.records("quota", "show")
            spread = [quota for quota in quotas if quota["path"]["text"].endswith("-spread")]
            return quotas if all(quota["keys"] == SPREAD_KEYS for quota in spread) else []

        return list(until(counted, "there are quotas, and they count all groups", period_s=0.1))

    def save(self, folder: str, build: str) -> None:
        """Back up all groups with the dtctl of a build. Only `backup save` includes messages."""
        command = ("backup", "save") if release.since("0.3.0") else ("snapshot", "save", "--all")
        release.ctl(self.admin_endpoints(), "--timeout", "20s", *command, folder, build=build)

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
        for group in self.groups:
            keys = self.records("--group", group, "ls", "-lRv")
            keys = [key for key in keys if _top(key) not in (*TOLD_OTHERWISE, without or None)]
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
            check(told["rules"], "there are rules")
            told["quotas"] = [self._without_copies(quota) for quota in self._quotas()]
        if release.since("0.3.0"):
            told.update(self._tell_0_3_0())
        if gateway.is_built(self.build):
            with gateway.running(
                self.node.workspace, self.node.build, self.endpoints, *self.key_flags
            ) as running:
                told["etcd's keys"] = running.keys()
            check(told["etcd's keys"], "the gateway finds keys")
        return told

    def _tell_0_3_0(self) -> dict[str, list[Any]]:
        """Limits, versions, and topics with all that is in them."""
        told = {"limits": self.records("limit", "show", admin=True)}
        for group in self.groups:
            told[f"versions of {group}"] = self.records("--group", group, "versions", ".")
            for subtree in told[f"versions of {group}"]:
                path = subtree["path"]["text"]
                told[f"log of {path}"] = self.records("--group", group, "log", path)
        topics = self.records("topic", "list")
        told["topics"] = [_without(topic, "id") for topic in topics]
        told[TOPIC_IDS] = [topic["id"] for topic in topics]
        for topic in topics:
            path = topic["topic"]["text"]
            told[f"messages of {path}"] = self.records("read", path)
            if topic["producers"]:
                told[f"producers of {path}"] = self.records("producer", "list", path)
            if topic["timers"]:  # Their messages are the values of keys.
                # They are delays, which do not run while the node is down.
                timers = self.records("timer", "list", path)
                told[f"timers of {path}"] = [_without(timer, "due_time_ms") for timer in timers]
        told["queues"] = self.records("queue", "ls")
        for queue in told["queues"]:
            names = (queue["topic"]["text"], queue["consumer"]["text"])
            for kind in ("jobs", "dead"):
                told[f"{kind} of {'.'.join(names)}"] = self.records("queue", kind, *names, "-v")
        states = [job["state"] for job in told["jobs of released.jobs.workers"]]
        check_equal(states[:2], ["delayed", "held"], "the states of the open jobs")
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


def _restored(workspace: lib.Workspace, source: str, build: str, groups: Sequence[str]) -> str:
    number = 1000 + len(os.listdir(workspace.path))
    place = workspace.directory(f"digests-{number}")
    lib.run(
        [
            workspace.program("dtd", build),
            "--restore",
            source,
            "--data-dir",
            place,
            "--groups",
            ",".join(groups),
            "--cluster-id",
            str(number),
        ]
    )
    return place


def digests(
    workspace: lib.Workspace, source: str, build: str, groups: Sequence[str] = GROUPS
) -> dict[int, tuple[int, str]]:
    """{group: (index, digest)} that a version finds in a stopped node's directory or in backups, the log carried out to its end."""
    place = _restored(workspace, source, build, groups)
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


def check_replayed_alike(
    workspace: lib.Workspace, source: str, groups: Sequence[str] = GROUPS
) -> None:
    """The release and today's version find the same keys and versions in a stopped node's directory.

    Their restores change the state in different ways, so digests cannot be compared."""
    found = []
    for build in (release.BUILD, workspace.build):
        name = os.path.basename(_restored(workspace, source, build, groups))
        node = workspace.node(name, groups=",".join(groups), cluster_id=name.split("-")[1])
        contents = Contents(node)
        contents.build = workspace.build
        told = {}
        for group in groups:
            ask = partial(contents.records, "--group", group)
            told[f"keys of {group}"] = [
                key for key in ask("ls", "-lRv") if _top(key) not in TOLD_OTHERWISE
            ]
            for subtree in ask("versions", "."):
                path = subtree["path"]["text"]
                told[f"log of {path} in {group}"] = ask("log", path)
        found.append(told)
        node.kill()
    check_equal(list(found[1]), list(found[0]), "the subtrees with versions")
    check_same(found[1], found[0], "replayed by today's version")


def check_same(told: dict[str, list[Any]], before: dict[str, list[Any]], when: str) -> None:
    """Fail, and show what differs, unless both tell the same."""
    for topic in before:
        missing = [record for record in before[topic] if record not in told[topic]]
        added = [record for record in told[topic] if record not in before[topic]]
        check(
            not missing and not added, f"{when}: {topic}: before {missing[:3]}, after {added[:3]}"
        )
