#!/usr/bin/python3
"""Readers and publishers of the Python client, at real nodes. The rules that all clients share are in tests/clients."""

import asyncio
import os
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import List

import leaks
import lib

import dongting
from dongting import aio

raises = unittest.TestCase().assertRaises


def test_topics_keep_their_order_when_the_leader_is_killed(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace, 3).start()
    values = [b"%1000d" % number for number in range(8000)]

    async def follow_with_asyncio() -> List[dongting.Message]:
        async with aio.connect(cluster.endpoints, timeout=lib.WAIT_S) as own:
            reader = own.read("t", follow=True)
            return [await reader.next(lib.WAIT_S) for _ in values]

    with ThreadPoolExecutor() as pool, dongting.connect(
        cluster.endpoints, timeout=lib.WAIT_S
    ) as store:
        store.topic_add("t")
        leader = cluster.nodes[cluster.leader()]
        reader = store.read("t", follow=True)
        followers = [
            pool.submit(lambda: [next(reader) for _ in values]),
            pool.submit(asyncio.run, follow_with_asyncio()),
        ]
        with store.publisher("t") as publisher:
            for number, value in enumerate(values):
                publisher.publish(value)
                if number == len(values) // 2:
                    leader.kill()
        lib.check_equal(store.topic_get("t").end, len(values))
        for follower in followers:
            found = [(each.offset, each.value) for each in follower.result(lib.WAIT_S)]
            lib.check(found == list(enumerate(values)), "each message arrives once, in order")


def test_closing_ends_readers_and_flushes_publishers(workspace: lib.Workspace) -> None:
    endpoint = workspace.node().endpoint
    with ThreadPoolExecutor() as pool, dongting.connect(endpoint, **leaks.PATIENT) as store:
        store.topic_add("quiet")
        store.topic_add("t")
        readers = [store.read("quiet", follow=True) for _ in range(2)]
        waits = [pool.submit(list, reader) for reader in readers]
        lib.until(lambda: store.status()["topic_waiting_reads"] == 2, "both readers wait")
        readers[0].close()
        lib.check_equal(waits[0].result(lib.WAIT_S), [])
        good = store.publisher("t")
        list(pool.map(lambda _: [good.publish("x") for _ in range(2000)], range(3)))
        store.publisher("missing").publish("x")
        raises(dongting.NotFound, store.close)
        raises(dongting.Closed, waits[1].result, lib.WAIT_S)
        raises(dongting.Closed, good.publish, "late")
        good.flush()
        lib.check_equal((good.published, good.last_offset), (6000, 5999))

    async def forget_to_flush() -> None:
        async with aio.connect(endpoint, **leaks.PATIENT) as own:
            await own.publisher("t").publish("asyncio")
            await own.publisher("missing").publish("x")

    raises(dongting.NotFound, asyncio.run, forget_to_flush())
    program = (
        f"import dongting; p = dongting.connect('{endpoint}').publisher('t'); p.publish('exit')"
    )
    lib.run([sys.executable, "-Bc", program], cwd=os.path.dirname(dongting.__path__[0]))
    with dongting.connect(endpoint, **leaks.PATIENT) as store:
        lib.check_equal([each.value for each in store.read("t", start=6000)], [b"asyncio", b"exit"])


def test_exist_ok_leaves_an_existing_topic_unchanged(workspace: lib.Workspace) -> None:
    with dongting.connect(workspace.node().endpoint, **leaks.PATIENT) as store:
        lib.check_equal(store.topic_add("t", max_messages=9, exist_ok=True), True)
        store.publish_many("t", ["a", "b"])
        store.position_set("t", "c", 0)
        lib.check_equal(store.topic_add("t", max_messages=1, exist_ok=True), False)
        topic = store.topic_get("t")
        lib.check_equal((topic.first, topic.max_messages), (0, 9))
        for path in "t.inner", "t.a.b":
            raises(dongting.IsTopic, store.topic_add, path, exist_ok=True)
        raises(dongting.ValueExists, store.topic_add, "t.c", exist_ok=True)


def test_invalid_messages_leave_no_hole(workspace: lib.Workspace) -> None:
    with dongting.connect(workspace.node().endpoint, **leaks.PATIENT) as store:
        store.topic_add("t")
        with raises(dongting.TooBig) as caught:
            store.publish_many("t", [bytes(1 << 20)] * 9)
        lib.check("8388608 bytes" in str(caught.exception), "the error names the limit")
        publisher = store.publisher("t")
        publisher.publish("a")
        raises(TypeError, publisher.publish, 5)
        raises(dongting.Closed, publisher.publish, "b")
        raises(dongting.Closed, publisher.close)
        lib.check_equal([each.value for each in store.read("t")], [b"a"])


def test_a_listing_has_more_topics_than_one_page(workspace: lib.Workspace) -> None:
    paths = [f"many.{number:0200}" for number in range(700)]

    async def main() -> None:
        async with aio.connect(workspace.node().endpoint, **leaks.PATIENT) as store:
            await asyncio.gather(*map(store.topic_add, paths))
            lib.check_equal(await store.topic_add(paths[0], exist_ok=True), False)
            lib.check([topic.path for topic in await store.topic_list()] == paths, "all topics")
            lib.check_equal(
                [(await store.node(path)).is_topic for path in ("many", paths[0])], [False, True]
            )

    asyncio.run(main())


if __name__ == "__main__":
    lib.main(globals())
