"""Partitioned topics over several groups, used from dtctl, Python and JavaScript while processes are killed.

A worker acknowledges a job in the transaction that appends it to a log topic in the job's group.
"""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests/e2e"), str(ROOT / "dtkv/client/python")]

import lib  # noqa: E402
from lib import check, check_equal  # noqa: E402

import dongting  # noqa: E402

LIVE = ROOT / "dtkv/client/js/test/live"
LANGUAGES = ("c", "python", "js")
KEYS, STEP, TOTAL = 20, 20, 140  # for each producer
WAIT_S = 120
# The arguments are a file that counts the jobs, and the number of the job at which it hangs.
SCRIPT = """echo >> "$0"
if [ "$1" != 0 ] && [ "$(wc -l < "$0")" -ge "$1" ]; then echo holding >&2; exec sleep 300; fi
echo "publish $(cat)/c"
"""


def three_groups(workspace: lib.Workspace) -> lib.Cluster:
    """Partitions 2 and 5 are down while node 3 is."""
    cluster = lib.Cluster(workspace, 3).start()
    for group, voters in ("2", "1,2,3"), ("3", "1,2,3"), ("4", "3"):
        cluster.ctl("group", "add", group, "--voters", voters, timeout="1m")
    for topic, count in ("events", "6"), ("log", "3"):
        cluster.ctl("topic", "add", topic, "--partitions", count, "--groups", "2,3,4", timeout="1m")
    return cluster


class User:
    """A producer, or a worker that hangs in its job number `limit`. With 0, it drains the queues."""

    def __init__(self, cluster: lib.Cluster, language: str, limit: int | None = None) -> None:
        workspace = cluster.workspace
        self.language = language
        self.output = Path(workspace.file(f"{language}-{len(workspace.processes)}"))
        role = ["produce"] if limit is None else ["work", str(limit)]
        command: list[Any] = [workspace.program("dtctl"), "-e", cluster.endpoints, "-t1m"]
        if language == "python":
            script = ROOT / "tests/clients/partition_user.py"
            command = [sys.executable, "-B", script, cluster.endpoints, *role]
        elif language == "js":
            command = ["node", LIVE / "partition_user.js", cluster.endpoints, *role]
        elif limit is None:
            command += ["publish", "events", "--producer=c", "--input=json"]
        else:
            command += ["work", "events", "--consumer=q", "--txn", *["--drain"] * (not limit)]
            command += ["--", "sh", "-c", SCRIPT, f"{self.output}.jobs", str(limit)]
        with self.output.open("wb") as output:
            self.process: Any = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=output, stderr=output
            )
        workspace.processes.append(self.process)

    def feed(self, messages: list[dict[str, str]]) -> None:
        lines = "".join(json.dumps(message) + "\n" for message in messages)
        os.write(self.process.stdin.fileno(), lines.encode())

    def until(self, condition: Any, *arguments: Any) -> None:
        def look() -> Any:
            check(self.process.poll() is None, f"{self.language} ended: {self.output.read_text()}")
            return condition(self, *arguments)

        lib.until(look, f"{self.language}: {condition.__name__} {arguments}", WAIT_S, 0.02)

    def is_holding(self) -> bool:
        return "holding" in self.output.read_text()

    def kill(self) -> None:
        self.process.kill()
        self.process.communicate()

    def finish(self) -> None:
        self.process.communicate(timeout=WAIT_S)
        check_equal(self.process.returncode, 0, f"{self.language}: {self.output.read_text()}")


class Trial:
    def __init__(self, cluster: lib.Cluster, store: dongting.Store) -> None:
        self.cluster = cluster
        self.store = store
        self.events = store.partitioned("events")
        self.events.queue_add("q", order_by_key=True, max_attempts=0, backoff=0, lease=1)

    def input(self, language: str) -> list[dict[str, str]]:
        """All producers use the same keys. A value is `LOG KEY/PRODUCER/NUMBER`."""
        messages = []
        for number in range(TOTAL):
            key = f"key-{number % KEYS}"
            log = self.events.paths.index(self.events.path_for(key)) % 3
            messages.append({"key": key, "value": f"log.{log} {key}/{language}/{number}"})
        return messages

    def producers(self, count: int) -> list[User]:
        users = [User(self.cluster, language) for language in LANGUAGES]
        for user in users:
            user.feed(self.input(user.language)[:count])
        return users

    def has_reached(self, user: User, path: str, sequence: int) -> bool:
        known = self.store.producer_list(path)
        return any(each.name == user.language and each.sequence >= sequence for each in known)

    def kill_everything(self, number: int) -> None:
        """Kill a node, each producer once a batch is in partition 0, and each worker while it holds a job."""
        before = (2 * number - 1) * STEP
        producers = self.producers(before)
        workers = [User(self.cluster, language, 12) for language in LANGUAGES]
        for user in producers:
            for path in self.events.paths:
                user.until(self.has_reached, path, before)
        self.cluster.nodes[number].kill()
        for user in producers:
            user.feed(self.input(user.language)[before : before + STEP])
        for user in producers:
            user.until(self.has_reached, "events.0", before + 1)
            user.kill()
        self.cluster.nodes[number].start()
        if number == 3:
            left = [each.sequence for each in self.store.producer_list("events.2")]
            check_equal(left, [before] * 3, "each producer has left a batch half published")
        for user in workers:
            user.until(User.is_holding)
            user.kill()

    def values(self, path: str) -> list[str]:
        return [(message.value or b"").decode() for message in self.store.read(path)]

    def verify(self) -> None:
        stored = {path: self.values(path) for path in self.events.paths}
        for path, values in stored.items():
            check(values, f"{path} has messages")
            for language in LANGUAGES:
                sent = [
                    one["value"]
                    for one in self.input(language)
                    if self.events.path_for(one["key"]) == path
                ]
                check_equal([value for value in values if f"/{language}/" in value], sent, path)
        published = [value.split()[1] for values in stored.values() for value in values]
        done = [value.rpartition("/") for log in range(3) for value in self.values(f"log.{log}")]
        for key in (f"key-{number}/" for number in range(KEYS)):
            in_order = [name for name in published if name.startswith(key)]
            check_equal([name for name, _, _ in done if name.startswith(key)], in_order, key)
        check_equal(len(done), 3 * TOTAL, "finished jobs")
        check_equal({worker for _, _, worker in done}, set(LANGUAGES), "workers")
        failures = sum(self.store.queue_get(path, "q").failures for path in stored)
        check(failures >= 9, f"each killed worker has cost an attempt, but {failures} have failed")


def test_nothing_is_lost_repeated_or_out_of_order(workspace: lib.Workspace) -> None:
    cluster = three_groups(workspace)
    with dongting.connect(cluster.endpoints, timeout=WAIT_S, connect_timeout=WAIT_S) as store:
        trial = Trial(cluster, store)
        for number in cluster.nodes:
            trial.kill_everything(number)
        for user in trial.producers(TOTAL):
            user.finish()
        for path in trial.events.paths:
            store.queue_set(path, "q", lease=WAIT_S)
        for user in [User(cluster, language, 0) for language in LANGUAGES]:
            user.finish()
        trial.verify()


if __name__ == "__main__":
    lib.main(globals())
