#!/usr/bin/python3
"""What is particular to the Python client's asyncio shell, at a real node. The rest is in tests/clients, by both shells."""

import asyncio
import os
import sys
import threading
from typing import Any, Awaitable, Callable

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path[:0] = [os.path.join(ROOT, "tests/e2e"), os.path.join(ROOT, "dtkv/client/python")]

import lib  # noqa: E402

import dongting  # noqa: E402
from dongting import aio  # noqa: E402


def run(workspace: lib.Workspace, work: Callable[[aio.Store, str], Awaitable[None]]) -> None:
    """Do it with a store, in a loop that is not debugged and a process with no thread of ours."""
    endpoint = workspace.node().endpoint

    async def main() -> None:
        async with aio.connect(endpoint) as store:
            lib.check_equal(threading.active_count(), 1, "threads")
            await asyncio.wait_for(work(store, endpoint), lib.WAIT_S)

    asyncio.run(main())


async def raises(kind: Any, work: Awaitable[Any]) -> None:
    try:
        await work
    except kind:
        return
    raise lib.Failure(f"{kind} was not raised")


def test_many_tasks_share_a_store(workspace: lib.Workspace) -> None:
    async def work(store: aio.Store, _: str) -> None:
        numbers = await asyncio.gather(*(store.increment("n") for _ in range(3000)))
        lib.check_equal(sorted(numbers), list(range(1, 3001)))

    run(workspace, work)


def test_who_is_cancelled_leaves_the_queue_of_a_lock(workspace: lib.Workspace) -> None:
    async def work(store: aio.Store, _: str) -> None:
        async with store.lock("l"):
            await raises(asyncio.TimeoutError, asyncio.wait_for(store.lock("l").acquire(), 0.3))
            while await store.count("l") > 1:
                await asyncio.sleep(0.01)
        async with store.lock("l") as lock:
            lib.check(lock.held, "it is free for the next")

    run(workspace, work)


def test_a_watch_that_is_not_awaited_in_time_is_refused(workspace: lib.Workspace) -> None:
    async def work(store: aio.Store, _: str) -> None:
        awaited, late = await store.watch("x"), store.watch("x")
        await store.put("x", "1")
        lib.check_equal((await awaited.next()).value, b"1")
        await raises(TypeError, late.next())

    run(workspace, work)


def test_a_closed_store_says_so_to_all_who_wait(workspace: lib.Workspace) -> None:
    async def work(_: aio.Store, endpoint: str) -> None:
        store = await aio.connect(endpoint)
        await store.put("x", "1")
        lock, watch = store.lock("l"), await store.watch("x")
        await lock.acquire()
        waiting = [
            asyncio.ensure_future(waits)
            for waits in (store.lock("l").acquire(), watch.next(), lock.wait_lost())
        ]
        await asyncio.sleep(0.1)
        await store.close()
        await raises(dongting.DongtingError, waiting[0])
        lib.check_equal(await waiting[1], None)
        lib.check_equal(await waiting[2], "the session has ended")
        lib.check(not lock.held, "no lock is held")
        await raises(dongting.Closed, store.get("x"))
        await store.close()

    run(workspace, work)


if __name__ == "__main__":
    lib.main(globals())
