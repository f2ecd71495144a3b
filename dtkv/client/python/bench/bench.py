#!/usr/bin/python3
"""bench - this client at a node beside redis-py at a Redis that is as careful, in turns, on this machine.

usage: bench.py [--build DIR] [--seconds N] [--turns N] [--dir DIR]

Starts a node of its own and a Redis of its own that syncs each write (appendfsync always) before it answers. Needs
redis-server and python3-redis. Keep the machine idle meanwhile. Prints medians, and in brackets the range.

CPU is the client's own: microseconds of processor time for each call.
"""

import argparse
import asyncio
import importlib
import importlib.util
import os
import shutil
import statistics
import subprocess
import sys
import threading
import time
from typing import Any, Awaitable, Callable, Dict, List, Sequence, Tuple

ROOT = os.path.realpath(os.path.join(os.path.dirname(os.path.realpath(__file__)), "../../../.."))
sys.path[:0] = [os.path.join(ROOT, "tests/e2e"), os.path.join(ROOT, "dtkv/client/python")]

import lib  # noqa: E402  after the path

import dongting  # noqa: E402
from dongting import aio  # noqa: E402

VALUE = b"v" * 256
Result = Tuple[float, float]  # calls a second, CPU microseconds a call


def measured(run: Callable[[], int]) -> Result:
    start, cpu = time.monotonic(), time.process_time()
    calls = run()
    return calls / (time.monotonic() - start), (time.process_time() - cpu) / calls * 1e6


def by_threads(call: Callable[[int], Any], threads: int, seconds: float) -> Result:
    """So many threads, each with one call after the other."""

    def run() -> int:
        done = [0] * threads
        end = time.monotonic() + seconds

        def work(mine: int) -> None:
            while not done[mine] or time.monotonic() < end:
                call(mine * 1000 + done[mine] % 1000)
                done[mine] += 1

        workers = [threading.Thread(target=work, args=(number,)) for number in range(threads)]
        for worker in workers:
            worker.start()
        for worker in workers:
            worker.join()
        return sum(done)

    return measured(run)


async def by_tasks(call: Callable[[int], Awaitable[Any]], tasks: int, seconds: float) -> int:
    done = [0] * tasks
    end = time.monotonic() + seconds

    async def work(mine: int) -> None:
        while not done[mine] or time.monotonic() < end:
            await call(mine * 1000 + done[mine] % 1000)
            done[mine] += 1

    await asyncio.gather(*(work(number) for number in range(tasks)))
    return sum(done)


class Dongting:
    name = "dongting"

    def __init__(self, workspace: lib.Workspace) -> None:
        self.endpoint = workspace.node().endpoint

    def threads(self, reads: bool, count: int, seconds: float) -> Result:
        with dongting.connect(self.endpoint) as store:
            store.put("bench.k0", VALUE)
            if reads:
                return by_threads(lambda _: store.get("bench.k0"), count, seconds)
            return by_threads(lambda number: store.put(f"bench.k{number}", VALUE), count, seconds)

    def tasks(self, reads: bool, count: int, seconds: float) -> Result:
        async def run() -> int:
            async with aio.connect(self.endpoint) as store:
                await store.put("bench.k0", VALUE)
                if reads:
                    return await by_tasks(lambda _: store.get("bench.k0"), count, seconds)
                return await by_tasks(
                    lambda number: store.put(f"bench.k{number}", VALUE), count, seconds
                )

        return measured(lambda: asyncio.run(run()))


class Redis:
    name = "redis-py"

    def __init__(self, workspace: lib.Workspace) -> None:
        self.redis, self.aio = (
            importlib.import_module(name) for name in ("redis", "redis.asyncio")
        )  # main has looked for it
        self.port = lib.free_ports(1)[0]
        workspace.processes.append(
            subprocess.Popen(
                [
                    "redis-server",
                    "--port",
                    str(self.port),
                    "--bind",
                    "127.0.0.1",
                    "--dir",
                    workspace.directory("redis"),
                    "--appendonly",
                    "yes",
                    "--appendfsync",
                    "always",
                    "--save",
                    "",
                ],
                stdout=subprocess.DEVNULL,
            )
        )
        lib.until(self._answers, "Redis answers")

    def _client(self) -> Any:
        return self.redis.Redis(host="127.0.0.1", port=self.port)

    def _answers(self) -> bool:
        try:
            return bool(self._client().ping())
        except self.redis.exceptions.RedisError:
            return False

    def threads(self, reads: bool, count: int, seconds: float) -> Result:
        client = self._client()
        client.set("bench.k0", VALUE)
        if reads:
            return by_threads(lambda _: client.get("bench.k0"), count, seconds)
        return by_threads(lambda number: client.set(f"bench.k{number}", VALUE), count, seconds)

    def tasks(self, reads: bool, count: int, seconds: float) -> Result:
        async def run() -> int:
            client = self.aio.Redis(host="127.0.0.1", port=self.port)
            await client.set("bench.k0", VALUE)
            try:
                if reads:
                    return await by_tasks(lambda _: client.get("bench.k0"), count, seconds)
                return await by_tasks(
                    lambda number: client.set(f"bench.k{number}", VALUE), count, seconds
                )
            finally:
                await client.connection_pool.disconnect()

        return measured(lambda: asyncio.run(run()))


def shown(values: Sequence[float], unit: float = 1.0) -> str:
    low, middle, high = (
        round(value / unit, 1) for value in (min(values), statistics.median(values), max(values))
    )
    return f"{middle:g} ({low:g} to {high:g})"


def main() -> int:
    parser = argparse.ArgumentParser(
        description="Compare the speed of this client with that of redis-py."
    )
    parser.add_argument(
        "--build", default=os.path.join(ROOT, "build/release"), help="where dtd was built"
    )
    parser.add_argument("--seconds", type=float, default=2.0, help="duration of each measurement")
    parser.add_argument("--turns", type=int, default=5)
    parser.add_argument("--dir", help="data directory, on the disk that you want to measure")
    arguments = parser.parse_args()
    if arguments.dir:
        os.environ["TMPDIR"] = arguments.dir
    if not shutil.which("redis-server") or not importlib.util.find_spec("redis"):
        sys.exit("bench: install redis-server and python3-redis first")
    workspace = lib.Workspace(os.path.abspath(arguments.build))
    try:
        stores: List[Any] = [Dongting(workspace), Redis(workspace)]
        print("| work | client | k calls/s | CPU us/call |\n|---|---|---|---|")
        for way, count in (("threads", 1), ("threads", 32), ("tasks", 1), ("tasks", 200)):
            for reads in (False, True):
                found: Dict[str, List[Result]] = {store.name: [] for store in stores}
                for _ in range(arguments.turns):
                    for store in stores:
                        found[store.name].append(
                            getattr(store, way)(reads, count, arguments.seconds)
                        )
                for name, results in found.items():
                    speeds, cpus = zip(*results)
                    print(
                        f"| {'get' if reads else 'put'}, {count} {way} | {name} | {shown(speeds, 1e3)} | {shown(cpus)} |",
                        flush=True,
                    )
    finally:
        workspace.close(False)
    return 0


if __name__ == "__main__":
    sys.exit(main())
