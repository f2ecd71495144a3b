#!/usr/bin/python3
"""KeyboardInterrupt in the Python client's synchronous store takes nothing and leaks nothing, at a real node.

Python runs signal handlers when a function begins, after a call into C, and while it waits for a lock. Each test repeats
one call and raises KeyboardInterrupt at the next such point inside the package, so also just after the answer arrived.
"""

import gc
import itertools
import os
import sys
import threading
import warnings
from types import FrameType
from typing import Any, Callable, Iterator, List

import leaks
import lib

import dongting

PACKAGE = os.path.dirname(dongting.__file__)
setattr(
    dongting.sync_runner, "HURRY_S", lib.WAIT_S
)  # a busy machine may take longer than a second to clean up
leaks.close_patiently()
warnings.filterwarnings(
    "ignore", "coroutine .* was never awaited"
)  # an interruption can come just after one was made


class Interruption:
    """Raises KeyboardInterrupt at the point with this number."""

    def __init__(self, point: int) -> None:
        self.point = point
        self.where = ""  # the event and the function; empty if the call ended before that point

    def run(self, call: Callable[[], Any]) -> Any:
        count = itertools.count()

        def profile(frame: FrameType, event: str, called: Any) -> None:
            code = frame.f_code
            is_point = event in ("call", "c_return") or (
                event == "c_call" and called.__name__ == "acquire"
            )
            if (
                is_point
                and code.co_filename.startswith(PACKAGE)
                and code.co_name != "__del__"
                and next(count) == self.point
            ):
                self.where = f"{event} {code.co_name}"
                raise KeyboardInterrupt

        sys.setprofile(profile)
        try:
            return call()
        except KeyboardInterrupt:
            return None
        finally:
            sys.setprofile(None)


def everywhere() -> Iterator[Interruption]:
    """All interruptions of a call, up to the first that comes after its end."""
    for point in itertools.count():
        interruption = Interruption(point)
        yield interruption
        if not interruption.where:
            lib.check(point >= 3, f"the call has only {point} points")
            return


def nothing_is_left(store: dongting.Store, interruption: Interruption) -> None:
    lib.until(
        lambda: not (
            leaks.in_engine(store._runner.engine)
            or store.exists("l")
            or store.run(leaks.streams()) > 0
        ),
        f"nothing is left after point {interruption.point}: {interruption.where}",
        period_s=0.001,
    )


def test_an_interrupted_reader_of_a_watch_takes_no_change(workspace: lib.Workspace) -> None:
    with dongting.connect(workspace.node().endpoint, **leaks.PATIENT) as store, store.watch(
        "n"
    ) as changes:
        reads: List[Callable[[], Any]] = [changes.next, changes.__next__]
        for read, concurrently in itertools.product(reads, (False, True)):
            for number, interruption in enumerate(everywhere()):
                writer = threading.Thread(target=store.put, args=("n", str(number)))
                writer.start()
                if not concurrently:
                    lib.until(
                        lambda: changes._core.changes, "the change has arrived", period_s=0.001
                    )
                change = interruption.run(read) or changes.next(lib.WAIT_S)
                writer.join()
                lib.check_equal(
                    change and change.value,
                    b"%d" % number,
                    f"the change after {interruption.where}",
                )


def test_an_interrupted_worker_keeps_no_job(workspace: lib.Workspace) -> None:
    with dongting.connect(workspace.node().endpoint, **leaks.PATIENT) as store:
        store.topic_add("t")
        store.queue_add("t", "q", lease=leaks.LONG_S, backoff=0)
        worker = store.work("t", "q")
        for interruption in everywhere():
            offset = store.publish("t", "x")
            job = interruption.run(worker.next) or worker.next(lib.WAIT_S)
            lib.check_equal(job and job.offset, offset, interruption.where)
            job.ack()


def test_interruptions_lose_no_message_of_a_topic(workspace: lib.Workspace) -> None:
    with dongting.connect(workspace.node().endpoint, **leaks.PATIENT) as store:
        store.topic_add("t")
        reader, publisher = store.read("t", follow=True), store.publisher("t")
        for interruption in everywhere():
            offset = store.publish("t", "x")
            message = interruption.run(reader.next) or reader.next(lib.WAIT_S)
            lib.check_equal(message and message.offset, offset, interruption.where)
        for interruption in everywhere():
            start = store.topic_get("t").end
            interruption.run(lambda: publisher.publish("maybe"))
            publisher.publish("sure")
            publisher.flush()
            values = [message.value for message in store.read("t", start=start)]
            lib.check(values in ([b"sure"], [b"maybe", b"sure"]), f"{interruption.where}: {values}")


def test_a_watch_that_is_interrupted_while_it_begins_is_removed(workspace: lib.Workspace) -> None:
    with dongting.connect(workspace.node().endpoint, **leaks.PATIENT) as store:
        for interruption in everywhere():
            watch = interruption.run(lambda: store.watch("w").__enter__())
            if watch:
                watch.close()
            nothing_is_left(store, interruption)


def test_an_interrupted_with_leaves_the_lock_free(workspace: lib.Workspace) -> None:
    with dongting.connect(workspace.node().endpoint, **leaks.PATIENT) as store:
        lock = store.lock("l", lease=leaks.LONG_S)

        def use() -> None:
            with lock:
                lock.guarded.put("x", "1")

        for interruption in everywhere():
            interruption.run(use)
            if (
                interruption.where == "call __exit__"
            ):  # no context manager written in Python can act before its first line
                lock.release()
            lib.check(not lock.held, f"the lock is held after {interruption.where}")
            nothing_is_left(store, interruption)


def test_an_interrupted_acquire_leaves_the_lock_free(workspace: lib.Workspace) -> None:
    with dongting.connect(workspace.node().endpoint, **leaks.PATIENT) as store:
        lock = store.lock("l", lease=leaks.LONG_S)
        for interruption in everywhere():
            if interruption.run(lock.acquire):
                lock.release()
            lib.check(not lock.held, f"the lock is held after {interruption.where}")
            nothing_is_left(store, interruption)


def test_an_interrupted_reader_of_a_listing_continues_where_it_was(
    workspace: lib.Workspace,
) -> None:
    with dongting.connect(workspace.node().endpoint, **leaks.PATIENT) as store:
        for name in "ab":
            store.put(f"d.{name}", b"x" * 600000)  # a page each
        for interruption in everywhere():
            nodes = store.list("d")
            found: List[dongting.Node] = []
            interruption.run(lambda: found.extend(nodes))
            found.extend(nodes)
            lib.check_equal(
                [node.name for node in found], ["a", "b"], f"the names after {interruption.where}"
            )


def test_an_interrupted_connect_leaves_no_descriptor_to_the_garbage_collector(
    workspace: lib.Workspace,
) -> None:
    endpoint = workspace.node().endpoint
    gc.collect()
    before = leaks.descriptors()
    gc.disable()
    try:
        for interruption in everywhere():
            store = interruption.run(lambda: dongting.connect(endpoint, **leaks.PATIENT))
            if store:
                store.close()
            lib.until(
                lambda: leaks.descriptors() <= before,
                f"the descriptors are closed after {interruption.where}",
            )
    finally:
        gc.enable()


def test_an_interrupted_connect_or_close_leaves_no_thread_and_no_session(
    workspace: lib.Workspace,
) -> None:
    endpoint = workspace.node().endpoint
    for interruption in everywhere():
        store = interruption.run(lambda: dongting.connect(endpoint, **leaks.PATIENT))
        if store:
            store.close()
        lib.until(
            lambda: threading.active_count() == 1, f"the thread ends after {interruption.where}"
        )
    with dongting.connect(endpoint, **leaks.PATIENT) as other:
        for interruption in everywhere():
            store = dongting.connect(endpoint, **leaks.PATIENT)
            store.put("mine", "1", owned=True)
            interruption.run(store.close)
            store = None  # as at the end of the program, whatever close did not do happens now
            lib.until(
                lambda: other.run(leaks.sessions()) == 0 and threading.active_count() == 2,
                f"the session and the thread end after {interruption.where}",
            )


if __name__ == "__main__":
    lib.main(globals())
