"""Runs a worker process on a queue."""

import contextlib
import json
import os
import signal
import subprocess
from collections.abc import Iterator
from typing import Any

import lib
from lib import Node, check_equal, until


class Bench:
    """A topic whose queue makes a dead letter of every lost attempt, and a worker of one kind."""

    def __init__(self, node: Node, kind: str, *settings: str) -> None:
        self.node, self.kind = node, kind
        self.add(kind, *settings)

    def add(self, topic: str, *settings: str) -> None:
        self.node.ctl("topic", "add", topic)
        self.node.ctl("queue", "add", topic, "q", "--max-attempts=1", *(settings or ["--lease=1h"]))

    def publish(self, *commands: str, topic: str = "") -> None:
        self.node.ctl("publish", topic or self.kind, stdin="\n".join(commands).encode())

    def counts(self, *names: str) -> list[int]:
        record = self.node.ctl("queue", "show", self.kind, "q", "-ojson").record()
        return [record[name] for name in names]

    def jobs(self, which: str, *names: str) -> list[list[Any]]:
        records = self.node.ctl("queue", which, self.kind, "q", "-ojson").records()
        return [[record[name] for name in names] for record in records]

    def is_finished(self, count: int) -> None:
        until(lambda: self.counts("unfinished") == [0], f"{self.kind} finishes its jobs")
        check_equal(self.counts("acknowledged", "failures"), [count, 0], self.kind)

    @contextlib.contextmanager
    def worker(self, *later: str, via: str = "", **options: float) -> Iterator[Any]:
        endpoint = via or self.node.endpoint
        tail = [endpoint, json.dumps(options), self.kind, *later]
        if self.kind == "dtctl":
            names = {"concurrency": "parallel", "timeout": "job-timeout", "grace": "grace"}
            names["patience"] = "timeout"
            flags = [f"--{names[name]}={value}" for name, value in options.items() if name != "ttl"]
            flags += [f"--then={topic}.q" for topic in later]
            command = [self.node.workspace.program("dtctl"), "-e", endpoint, "work"]
            command += [self.kind, "--consumer=q", *flags, "--", "sh", "-c", 'eval "$(cat)"']
        elif self.kind == "js":
            command = ["node", f"{lib.ROOT}/dtkv/client/js/test/live/worker.js", *tail]
        else:
            program = f"{lib.ROOT}/tests/python_client/worker.py"
            command = ["/usr/bin/python3", "-B", program, self.kind, *tail]
        with open(self.node.workspace.file(f"{self.node.name}-{self.kind}.log"), "wb") as log:
            process = subprocess.Popen(
                command, stdout=subprocess.PIPE, stderr=log, start_new_session=True
            )
        try:
            yield process
        except lib.Failure:
            with open(log.name, encoding="utf-8", errors="replace") as text:
                print(f"--- the worker of {self.kind}\n{text.read()[-3000:]}")
            raise
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
