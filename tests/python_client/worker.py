#!/usr/bin/python3
"""A worker for tests/e2e/test_workers.py: `worker.py sync|asyncio ENDPOINT OPTIONS TOPIC...`. A message is a shell
command. One that begins with "block " blocks the event loop, and any other one ignores cancellation. One that ends
with "no ack" leaves the acknowledgement to `run`. Any "#" at the end is padding."""

import asyncio
import contextlib
import json
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../../dtkv/client/python"))

import dongting  # noqa: E402
from dongting import aio, do  # noqa: E402

kind, endpoint, options = sys.argv[1], sys.argv[2], json.loads(sys.argv[3])
queues = [(topic, "q") for topic in sys.argv[4:]]
terms = {"job_timeout": options.pop("timeout", None)}
settings = {"session_ttl": options.pop("ttl", 1)}
if "patience" in options:
    settings["timeout"] = options.pop("patience")


def run(job: dongting.Job | aio.Job) -> None:
    subprocess.run(job.value.removeprefix(b"block ").rstrip(b"#"), shell=True, check=True)


def main() -> None:
    def handle(job: dongting.Job) -> None:
        run(job)
        if not job.value.endswith(b"no ack"):
            store.transaction([], [do.ack(job)])

    with dongting.connect(endpoint, **settings) as store:
        store.work_by_priority(queues, **terms).run(handle, **options)


async def main_of_asyncio() -> None:
    async def handle(job: aio.Job) -> None:
        if job.value.startswith(b"block "):
            run(job)
        else:
            done = asyncio.ensure_future(asyncio.to_thread(run, job))
            while not done.done():
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.wait([done])
            done.result()
        if not job.value.endswith(b"no ack"):
            await store.transaction([], [do.ack(job)])

    async with aio.connect(endpoint, **settings) as store:
        await store.work_by_priority(queues, **terms).run(handle, **options)
    os._exit(0)  # asyncio would wait for the handlers that ignore cancellation


if kind == "sync":
    main()
else:
    asyncio.run(main_of_asyncio())
