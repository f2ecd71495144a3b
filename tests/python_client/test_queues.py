#!/usr/bin/python3
"""Workers of the Python client, at a real node. The rules that all clients share are in tests/clients."""

import asyncio
import multiprocessing
import os
import signal
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any, AsyncIterator, Iterator, List

import leaks
import lib

import dongting
from dongting import If, aio, aio_threads, do
from dongting.take import NOT_APPLIED, UNSETTLED

raises = unittest.TestCase().assertRaises


def filled(endpoint: str, count: int) -> dongting.Store:
    """A store with the queue t.q, in which every failure leaves a dead letter."""
    store = dongting.connect(endpoint, **leaks.PATIENT)
    store.topic_add("t")
    store.queue_add("t", "q", max_attempts=1, lease=leaks.LONG_S)
    store.publish_many("t", map(str, range(count)))
    return store


def reasons(store: dongting.Store) -> List[Any]:
    lib.until(lambda: store.queue_get("t", "q").held == 0, "no job is held")
    return [(job.offset, job.reason) for job in store.job_list("t", "q", state="dead")]


def test_with_settles_a_job_unless_a_transaction_has(workspace: lib.Workspace) -> None:
    with filled(workspace.node().endpoint, 4) as store, store.work("t", "q", batch=4) as worker:
        with worker.next():
            pass
        with worker.next() as job:
            store.transaction([If.exists("none")], [do.ack(job)])
            lib.check(not job.settled, "a branch that has not run settles nothing")
            store.transaction([], [do.transaction([], [do.ack(job)])])
        with raises(ValueError), worker.next():
            raise ValueError("bad \udcff")
        with raises(dongting.NotHeld), worker.next():
            store.queue_seek("t", "q", "end")
        lib.check_equal(reasons(store), [(2, "ValueError: bad \\udcff")])
        lib.check_equal(store.queue_get("t", "q").acknowledged, 2)


def test_an_ack_that_was_not_applied_fails_the_job(workspace: lib.Workspace) -> None:
    endpoint = workspace.node().endpoint

    async def main() -> None:
        async with aio.connect(endpoint, **leaks.PATIENT) as own:
            async with await own.work("t", "q").next() as job:
                await own.transaction([If.exists("none")], [do.ack(job)])

    with filled(endpoint, 3) as store, store.work("t", "q") as worker:
        with worker.next() as job:
            store.transaction([If.exists("none")], [do.ack(job)])
        with worker.next() as job, raises(dongting.Fenced):
            store.using(guards=[("lock", 1)]).ack(job)
        asyncio.run(main())
        lib.check_equal(reasons(store), [(offset, NOT_APPLIED) for offset in range(3)])


def test_a_generator_acknowledges_no_job(workspace: lib.Workspace) -> None:
    endpoint = workspace.node().endpoint

    def plain(job: Any) -> Iterator[None]:
        yield

    async def of_asyncio(job: Any) -> AsyncIterator[None]:
        yield

    async def main() -> None:
        async with aio.connect(endpoint, **leaks.PATIENT) as own:
            with raises(TypeError):
                await own.work("t", "q", drain=True).run(of_asyncio)
            await own.work("t", "q", drain=True).run(lambda job: of_asyncio(job))

    with filled(endpoint, 1) as store:
        with raises(TypeError):
            store.work("t", "q", drain=True).run(plain)
        store.work("t", "q", drain=True).run(lambda job: plain(job))
        store.publish("t", "x")
        asyncio.run(main())
        lib.check_equal(["generator" in reason for _, reason in reasons(store)], [True, True])


def test_a_forked_child_of_a_handler_can_be_terminated(workspace: lib.Workspace) -> None:
    codes = []

    def handle(job: dongting.Job) -> None:
        child = multiprocessing.get_context("fork").Process(target=signal.pause)
        child.start()
        child.terminate()
        child.join(lib.WAIT_S)
        codes.append(child.exitcode)
        child.kill()

    with filled(workspace.node().endpoint, 2) as store:
        own = signal.signal(signal.SIGTERM, signal.SIG_DFL)  # the test runner has a handler
        try:
            store.work("t", "q", drain=True).run(handle)
        finally:
            signal.signal(signal.SIGTERM, own)
    lib.check_equal(codes, [-signal.SIGTERM] * 2)


def test_threads_that_hang_stop_neither_jobs_nor_the_loop(workspace: lib.Workspace) -> None:
    endpoint, gate = workspace.node().endpoint, threading.Event()

    async def handle(job: aio.Job) -> None:
        loop, started = asyncio.get_running_loop(), asyncio.Event()

        def hang() -> None:
            loop.call_soon_threadsafe(started.set)
            gate.wait()

        call = asyncio.ensure_future(asyncio.to_thread(hang))
        await started.wait()
        call.cancel()

    async def main() -> None:
        async with aio.connect(endpoint, **leaks.PATIENT) as own:
            await asyncio.wait_for(own.work("t", "q", drain=True).run(handle), lib.WAIT_S)

    with filled(endpoint, aio_threads.THREADS + 1) as store:
        asyncio.run(main())
        gate.set()
        lib.check_equal(store.queue_get("t", "q").acknowledged, aio_threads.THREADS + 1)


def test_a_full_topic_costs_no_attempt(workspace: lib.Workspace) -> None:
    with filled(workspace.node().endpoint, 2) as store:
        store.topic_add("out", max_messages=1, refuse_when_full=True)
        store.publish("out", "x")
        worker = store.work("t", "q", batch=2)
        with raises(dongting.TopicFull), worker.next():
            store.publish("out", "x")
        with raises(dongting.TopicFull):
            for job in worker:
                store.transaction([], [do.ack(job), do.publish("out", "x")])
        lib.check_equal(reasons(store), [])
        lib.check_equal([job.attempts for job in store.job_list("t", "q")], [0, 0])


def test_every_way_of_leaving_a_job_fails_only_that_job(workspace: lib.Workspace) -> None:
    endpoint = workspace.node().endpoint

    async def main() -> None:
        async with aio.connect(endpoint, **leaks.PATIENT) as own:
            async for _job in own.work("t", "q", batch=9):
                break
            await asyncio.to_thread(reasons, store)
            async for job in own.work("t", "q", batch=9):
                with suppress(TimeoutError):
                    async with asyncio.timeout(0 if job.offset == 5 else None), job:
                        if job.offset > 5:  # That ends the worker, so the job is not to blame.
                            asyncio.current_task().cancel()
                        await asyncio.Future()

    with filled(endpoint, 9) as store:
        kept = store.work("t", "q", batch=9)
        for job in kept:
            if job.offset == 1:
                break
        reasons(store)
        store.work("t", "q", batch=9).next()
        reasons(store)
        program = f"import dongting; j = dongting.connect('{endpoint}', **{leaks.PATIENT}).work('t', 'q', batch=9).next()"
        lib.run([sys.executable, "-Bc", program], cwd=os.path.dirname(dongting.__path__[0]))
        raises(asyncio.CancelledError, asyncio.run, main())
        found = reasons(store)
        lib.check_equal(found[:5], [(offset, UNSETTLED) for offset in range(5)])
        lib.check_equal([offset for offset, _ in found[5:]], [5])


def test_run_tells_the_handler_of_a_lost_job_and_continues(workspace: lib.Workspace) -> None:
    endpoint = workspace.node().endpoint
    seen = []

    async def main() -> None:
        async with aio.connect(endpoint, **leaks.PATIENT) as own:

            async def handle(job: aio.Job) -> None:
                try:
                    if job.offset == 0:
                        await own.queue_seek("t", "q", 1)
                        await asyncio.Future()
                finally:
                    seen.append((job.offset, job.lost))

            await own.work("t", "q", lease=3, drain=True).run(handle)

    with filled(endpoint, 3) as store:
        raises(TypeError, store.work("t", "q").run, main)
        asyncio.run(main())
        lib.check_equal(seen, [(0, True), (1, False), (2, False)])
        store.publish("t", "x")
        with raises(KeyboardInterrupt), store.work("t", "q").next():
            raise KeyboardInterrupt
        store.work("t", "q", drain=True).run(lambda job: 1 / 0, concurrency=2)
        lib.check_equal(reasons(store), [(3, "ZeroDivisionError: division by zero")])


def test_a_queue_is_the_tuple_of_version_0_3_0(workspace: lib.Workspace) -> None:
    with filled(workspace.node().endpoint, 1) as store:
        store.queue_set("t", "q", rate=5)
        queue = store.queue_get("t", "q")
        lib.check_equal([len(queue), queue.rate, queue.oldest_age is None], [20, 5, False])
        lib.check_equal(queue, dongting.Queue(*queue))
        lib.check_equal(queue, store.topic_get("t").consumers["q"].queue)


def test_a_batch_with_holes_is_acknowledged_at_once(workspace: lib.Workspace) -> None:
    with filled(workspace.node().endpoint, 2000) as store:
        for jobs in store.work("t", "q", batch=1000, drain=True).batches():
            jobs.pop(3).reject("odd")
            store.transaction([], [do.ack(reversed(jobs)), do.increment("n", len(jobs))])
            lib.check(all(job.settled for job in jobs), "all are settled")
        lib.check_equal((store.get("n"), reasons(store)), (b"1998", [(3, "odd"), (1003, "odd")]))


def test_a_listing_has_more_jobs_than_one_page(workspace: lib.Workspace) -> None:
    with filled(workspace.node().endpoint, 1200) as store:
        list(store.work("t", "q", batch=1000, drain=True).batches())
        lib.check_equal(reasons(store), [(offset, UNSETTLED) for offset in range(1200)])


def test_a_worker_that_stops_waiting_is_given_no_job(workspace: lib.Workspace) -> None:
    with ThreadPoolExecutor() as pool, filled(workspace.node().endpoint, 2) as store:
        worker = store.work("t", "q", batch=2)
        for job in worker:
            worker.stop()
            job.ack()
        worker = store.work("t", "q")
        worker.next(0).ack()
        lib.check_equal([worker.next(0), worker.next(0.01), worker.ended], [None, None, False])
        wait = pool.submit(list, worker)
        lib.until(lambda: store.queue_get("t", "q").waiting, "the worker waits")
        worker.close()
        lib.check_equal(wait.result(lib.WAIT_S), [])
        store.publish("t", "x")
        lib.check_equal(store.job_list("t", "q"), [])


if __name__ == "__main__":
    lib.main(globals())
