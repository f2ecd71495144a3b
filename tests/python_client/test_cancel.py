#!/usr/bin/python3
"""A cancelled wait of the Python client's asyncio store takes nothing and leaks nothing, at a real node.

Each test repeats one call and cancels it ever later: before it begins, and after each step of any task in the engine.
The last of those steps produces the result, so the cancellation also arrives together with the answer.
"""

import asyncio
import gc
import itertools
import time
from typing import Any, Awaitable, Callable, Iterator, List, Optional

import leaks
import lib

from dongting import aio
from dongting.kernel import Task

leaks.close_patiently()


class Cancellation:
    """Cancels a call after so many steps of the engine, and then so many turns of the event loop."""

    def __init__(self, steps: int, turns: int) -> None:
        self.steps, self.turns = steps, turns
        self.reached = False  # the call took that many steps
        self.cancelled = False  # and ended with CancelledError

    async def run(self, call: Awaitable[Any]) -> Any:
        task, step, count = asyncio.ensure_future(call), Task.step, itertools.count(1)

        def cancel(turns: int) -> None:
            self.reached = True
            if turns:
                task.get_loop().call_soon(cancel, turns - 1)
            else:
                task.cancel()

        def counted(inner: Task[Any]) -> None:
            step(inner)
            if next(count) == self.steps:
                cancel(self.turns)

        if self.steps == 0:
            cancel(self.turns)
        setattr(Task, "step", counted)
        try:
            done, _ = await asyncio.wait([task], timeout=lib.WAIT_S)
        finally:
            setattr(Task, "step", step)
        lib.check(done, f"the call does not end ({self.steps} steps, {self.turns} turns)")
        self.cancelled = task.cancelled()
        return None if self.cancelled else task.result()


def everywhere() -> Iterator[Cancellation]:
    """All cancellations of a call, up to the first that comes after its end."""
    cancelled = 0
    for turns in range(3):
        for steps in itertools.count():
            cancellation = Cancellation(steps, turns)
            yield cancellation
            cancelled += cancellation.cancelled
            if not cancellation.reached:
                break
    lib.check(cancelled >= 3, f"only {cancelled} calls were cancelled")


async def until(condition: Callable[[], Awaitable[bool]], what: str) -> None:
    deadline = time.monotonic() + lib.WAIT_S
    while not await condition():
        lib.check(time.monotonic() < deadline, f"waited in vain: {what}")
        await asyncio.sleep(0.001)


async def nothing_is_left(store: aio.Store) -> None:
    """No lock `l`, no stream, and nothing held in the engine."""
    left: List[str] = []

    async def clean() -> bool:
        left[:] = leaks.in_engine(store._runner.engine)
        locked, streams = await store.exists("l"), await store.run(leaks.streams())
        left.extend(["the lock"] * locked + ["a stream at the node"] * streams)
        return not left

    try:
        await until(clean, "nothing is left")
    except lib.Failure:
        raise lib.Failure(f"left behind: {left}") from None


def run(workspace: lib.Workspace, work: Callable[[aio.Store, str], Awaitable[None]]) -> None:
    endpoint = workspace.node().endpoint
    failures: List[Any] = []

    async def main() -> None:
        asyncio.get_running_loop().set_exception_handler(
            lambda _, context: failures.append(context)
        )
        async with aio.connect(endpoint, **leaks.PATIENT) as store:
            await work(store, endpoint)
            await nothing_is_left(store)

    asyncio.run(main())
    lib.check_equal(failures, [], "errors in the event loop")


def test_a_cancelled_reader_of_a_watch_takes_no_change(workspace: lib.Workspace) -> None:
    async def work(store: aio.Store, _: str) -> None:
        async with store.watch("n") as changes:
            reads: List[Callable[[], Awaitable[Any]]] = [changes.next, changes.__anext__]
            for read in reads:
                for cancellation in everywhere():
                    write = asyncio.ensure_future(store.increment("n"))
                    change = await cancellation.run(read()) or await changes.next(lib.WAIT_S)
                    lib.check_equal(change and change.value, b"%d" % await write, "the next change")

    run(workspace, work)


def test_a_cancelled_reader_of_a_topic_takes_no_message(workspace: lib.Workspace) -> None:
    async def work(store: aio.Store, _: str) -> None:
        await store.topic_add("t")
        async with store.read("t", follow=True) as reader:
            for cancellation in everywhere():
                write = asyncio.ensure_future(store.publish("t", "x"))
                message = await cancellation.run(reader.next()) or await reader.next(lib.WAIT_S)
                lib.check_equal(message and message.offset, await write, "the next message")

    run(workspace, work)


def test_a_cancelled_worker_costs_no_job_an_attempt(workspace: lib.Workspace) -> None:
    async def work(store: aio.Store, _: str) -> None:
        await store.topic_add("t")
        async with store.work("t", "q", lease=leaks.LONG_S) as worker:
            for cancellation in everywhere():
                write = asyncio.ensure_future(store.publish("t", "x"))
                job = await cancellation.run(worker.next()) or await worker.next(lib.WAIT_S)
                lib.check_equal(job and (job.offset, job.attempt), (await write, 1), "the next job")
                await job.ack()

    run(workspace, work)


def test_a_watch_that_is_cancelled_while_it_begins_is_removed(workspace: lib.Workspace) -> None:
    async def work(store: aio.Store, _: str) -> None:
        for cancellation in everywhere():
            watch = store.watch(
                "w", initial=True
            )  # still referenced, so the garbage collector does not close it

            async def use() -> None:
                async with watch:
                    await watch.next()

            await cancellation.run(use())
            if cancellation.steps == 0:  # the `with` may never have been reached
                watch.close()
            await nothing_is_left(store)

    run(workspace, work)


def test_a_watch_that_nobody_can_read_is_removed(workspace: lib.Workspace) -> None:
    async def work(store: aio.Store, _: str) -> None:
        await store.watch("w", initial=True).next()
        gc.collect()

    run(workspace, work)


def test_a_cancelled_with_leaves_the_lock_free(workspace: lib.Workspace) -> None:
    async def work(store: aio.Store, _: str) -> None:
        lock = store.lock("l", "candidate", lease=leaks.LONG_S)

        async def use() -> None:
            async with lock:
                await lock.guarded.put("x", "1")

        for cancellation in everywhere():
            await cancellation.run(use())
            lib.check(not lock.held, "the lock is held")
            await nothing_is_left(store)

    run(workspace, work)


def test_a_cancelled_waiter_does_not_keep_the_lock_that_passes_to_it(
    workspace: lib.Workspace,
) -> None:
    async def work(store: aio.Store, _: str) -> None:
        first, second = (store.lock("l", lease=leaks.LONG_S) for _ in range(2))
        for cancellation in everywhere():
            await first.acquire()
            waiting = asyncio.ensure_future(cancellation.run(second.acquire()))
            while not waiting.done() and await store.count("l") < 2:
                pass
            await first.release()
            acquired = await waiting
            lib.check_equal(second.held, bool(acquired), "held")
            if acquired:
                await second.release()
            await nothing_is_left(store)

    run(workspace, work)


def test_a_lock_can_be_asked_for_again_at_once_after_a_cancellation(
    workspace: lib.Workspace,
) -> None:
    async def work(store: aio.Store, _: str) -> None:
        lock = store.lock("l", lease=leaks.LONG_S)

        async def insist() -> None:
            try:
                await lock.acquire()
            except asyncio.CancelledError:
                lib.check(await lock.acquire(lib.WAIT_S), "the lock is free")
                raise

        for cancellation in everywhere():
            await cancellation.run(insist())
            if lock.held:
                await lock.release()
            await nothing_is_left(store)

    run(workspace, work)


def test_a_cancelled_reader_of_a_listing_continues_where_it_was(workspace: lib.Workspace) -> None:
    async def work(store: aio.Store, _: str) -> None:
        for name in "abc":
            await store.put(f"d.{name}", b"x" * 600000)  # a page each
        for cancellation in everywhere():
            nodes, names = store.list("d"), []

            async def read() -> None:
                async for node in nodes:
                    names.append(node.name)

            await cancellation.run(read())
            await read()
            lib.check_equal(names, ["a", "b", "c"])

    run(workspace, work)


def test_a_cancelled_first_write_leaves_its_session_usable(workspace: lib.Workspace) -> None:
    async def work(_: aio.Store, endpoint: str) -> None:
        for cancellation in everywhere():
            async with aio.connect(endpoint, **leaks.PATIENT) as store:
                await cancellation.run(store.put("x", "1"))
                await store.put("x", "2")
                await nothing_is_left(store)

    run(workspace, work)


def test_a_store_that_is_closed_after_a_cancelled_first_write_leaves_no_session(
    workspace: lib.Workspace,
) -> None:
    async def work(other: aio.Store, endpoint: str) -> None:
        async def no_session() -> bool:
            return await other.run(leaks.sessions()) == 0

        for cancellation in everywhere():
            async with aio.connect(endpoint, **leaks.PATIENT) as store:
                await cancellation.run(store.put("x", "1"))
        await until(no_session, "all sessions are closed")

    run(workspace, work)


def test_a_cancelled_wait_lost_does_not_take_the_loss(workspace: lib.Workspace) -> None:
    async def work(store: aio.Store, _: str) -> None:
        for cancellation in everywhere():
            await store.put("mine", "1", owned=True)
            await store.close_session((await store.node("mine")).session)
            notice = asyncio.ensure_future(
                store.put("x", "1")
            )  # finds the session gone, and opens the next one
            lost = await cancellation.run(store.wait_lost())
            await notice
            lib.check(lost or await store.wait_lost(0), "the loss is reported")
            lib.check(not await store.wait_lost(0), "the loss is reported once")

    run(workspace, work)


def test_a_cancelled_connect_leaves_no_descriptor(workspace: lib.Workspace) -> None:
    async def work(_: aio.Store, endpoint: str) -> None:
        before = leaks.descriptors()
        for cancellation in everywhere():
            opening = aio.connect(endpoint, **leaks.PATIENT)
            store: Optional[aio.Store] = await cancellation.run(opening)
            if store:
                await store.close()
            lib.check_equal(leaks.descriptors(), before, "open descriptors")

    run(workspace, work)


def test_a_cancelled_close_still_ends_the_session(workspace: lib.Workspace) -> None:
    async def work(other: aio.Store, endpoint: str) -> None:
        async def no_session() -> bool:
            return await other.run(leaks.sessions()) == 0

        before = leaks.descriptors()
        for cancellation in everywhere():
            store = await aio.connect(endpoint, **leaks.PATIENT)
            await store.lock("l", lease=leaks.LONG_S).acquire()
            await cancellation.run(store.close())
            if (cancellation.steps, cancellation.turns) == (
                0,
                0,
            ):  # the task was cancelled before it called close
                await store.close()
            lib.check_equal(leaks.descriptors(), before, "open descriptors")
            await until(no_session, "the session is closed")

    run(workspace, work)


if __name__ == "__main__":
    lib.main(globals())
