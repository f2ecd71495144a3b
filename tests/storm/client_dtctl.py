"""dtctl, with a process for each call."""

import contextlib
import itertools
import json
import subprocess
from typing import Any, Iterator, Optional

import lib
from client import LEASE_MS, TIMEOUT_S, Client, Failed, Refused, Unknown, flatten, text_of
from records import FEED, JOBS, LOCK, QUEUE, RESULTS, TOP, Change

# Exit codes.
JOB_LOST, NOT_FOUND, CONFLICT, UNAVAILABLE, UNKNOWN = 1, 3, 4, 6, 7
CONDITION_FALSE, LOCK_LOST, MISSED = 10, 11, 12


def _failure(code: int, message: str, refusals: tuple[int, ...]) -> Failed:
    kind = Unknown if code == UNKNOWN else Refused if code in refusals else Failed
    return kind(f"exit code {code}: {message.strip()}")


class Dtctl(Client):
    name = "dtctl"

    def __init__(self, cluster: lib.Cluster) -> None:
        program = cluster.workspace.program("dtctl")
        self.command = [program, "--endpoint", cluster.endpoints, "--timeout", f"{TIMEOUT_S}s"]

    def run(self, *words: str, refusals: tuple[int, ...] = (), also_good: int = 0) -> lib.Ran:
        ran = lib.run([*self.command, *words], code=None)
        if ran.code not in (0, also_good):
            raise _failure(ran.code, ran.err, refusals)
        return ran

    def transact(self, gets: list[str], puts: list[str], value: str, is_job: bool) -> list[Any]:
        lines = [f"get {path}" for path in gets] + [f"put {path} {value}" for path in puts]
        if is_job:
            lines.append(f"publish {JOBS} {value}")
        _, *results = self.run("txn", "-o", "json", *lines).records()
        return [text_of(result) for result in results[: len(gets)]]

    def rename(self, path: str, to: str) -> None:
        self.run("mv", path, to, refusals=(NOT_FOUND, CONFLICT))

    def listing(self, top: str) -> list[Change]:
        items = self.run("ls", "-Rv", top, "-o", "json").records()
        return [(f"{top}.{text_of(item, 'name')}", text_of(item)) for item in items]

    def export(self) -> list[Change]:
        return flatten(json.loads(self.run("export", TOP, "--format", "json").out))

    def watch(self, cursor: str, count: int) -> tuple[list[list[Change]], Optional[str]]:
        flags = ["--from", cursor, "--cursor", "--count", str(count), "-o", "json"]
        ran = self.run("watch", TOP, *flags, also_good=MISSED)
        items = [item for item in ran.records() if "path" in item]
        writes = [
            [(text_of(item, "path"), text_of(item)) for item in write]
            for _, write in itertools.groupby(items, lambda item: item["cursor"])
        ]
        return writes, None if ran.code == MISSED else items[-1]["cursor"]

    def read_feed(self, offset: int) -> list[Change]:
        items = self.run("read", FEED, "--from", str(offset), "-o", "json").records()
        return [(text_of(item, "key"), text_of(item)) for item in items]

    @contextlib.contextmanager
    def lock(self) -> Iterator[int]:
        times = ["--wait", f"{LEASE_MS}ms", "--lease", f"{LEASE_MS}ms"]
        script = "echo $DONGTING_LOCK_TOKEN; exec cat"  # It ends with its input.
        command = [*self.command, "lock", LOCK, *times, "--", "sh", "-c", script]
        pipe = subprocess.PIPE
        process = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, text=True)
        assert process.stdout
        try:
            if token := process.stdout.readline():
                yield int(token)
        finally:
            _, message = process.communicate()
        if process.returncode != 0:
            raise _failure(process.returncode, message, (CONFLICT, UNAVAILABLE, LOCK_LOST))

    def put_guarded(self, path: str, value: str, token: int) -> None:
        lines = f"if lock {LOCK} {token}", f"then put {path} {value}"
        self.run("txn", *lines, refusals=(CONDITION_FALSE,))

    def work(self) -> bool:
        flags = ["--consumer", QUEUE, "--drain", "--count", "1", "--txn", "-o", "json"]
        script = f"read job; echo incr {RESULTS}.$job"
        ran = self.run("work", JOBS, *flags, "--", "sh", "-c", script, refusals=(JOB_LOST,))
        return bool(ran.records())
