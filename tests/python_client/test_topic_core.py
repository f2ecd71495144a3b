#!/usr/bin/python3
"""The pure readers and publishers of the Python client, with nodes that wait, hang or refuse. No test takes any time."""

import unittest
from typing import Any, List

from world import Answer, Asked, World

import dongting
from dongting import codes, do
from dongting.engine import UNDER_WAY, Options
from dongting.publisher import QUEUE_BYTES, Publisher
from dongting.reader import WAIT_S, Reader

EMPTY = [0, 9, [3, 0, 0, 0, []]]
ONE = [0, 10, [3, 0, 1, 0, [[1000, [b"a"]]]]]


def hold_waits(asked: Asked) -> Answer:
    return None if asked.operation == do.TOPIC_READ and asked.body[5] else EMPTY


def follow(world: World, **options: Any) -> Reader:
    return Reader(world.engine, Options(**options), "t", follow=True)


class Readers(unittest.TestCase):
    def test_a_node_that_waits_is_kept_and_one_that_hangs_is_left(self) -> None:
        world = World("a", "b", answer=hold_waits)
        world.start(follow(world, timeout=1).fill())
        for _ in range(10):
            world.run(WAIT_S + 0.5)
            world.tell(world.asked[-1], *EMPTY)
        self.assertEqual([asked.node for asked in world.asked], [world.asked[0].node] * 11)
        self.assertEqual([link.attempt for link in world.engine.links.ready()], [1, 1])
        world.run(WAIT_S + 2)
        self.assertNotEqual(world.asked[-1].node, world.asked[0].node)

    def test_readers_that_wait_do_not_hold_up_other_calls(self) -> None:
        world = World("a", answer=hold_waits)
        for _ in range(UNDER_WAY):
            world.start(follow(world).fill())
        world.run(0.1)
        self.assertEqual(world.result(world.engine.do(do.put("k", "1")), 0.1), 9)

    def test_a_long_outage_is_logged_once_and_survived(self) -> None:
        world = World("a", answer=hold_waits)
        waiting = world.start(follow(world, stale=5).fill())
        world.run(1)
        world.fail("a")
        with self.assertLogs("dongting") as logs:
            world.run(120)
        world.answer = lambda _: ONE
        world.up.add("tcp://a:9332")
        world.run(5)
        self.assertEqual((waiting.result(), len(logs.output)), (True, 1))
        self.assertEqual(world.asked[-1].options[4], 9)  # a replica that lags has to catch up

    def test_a_reply_after_the_deadline_goes_to_the_next_wait(self) -> None:
        world = World("a", answer=hold_waits)
        reader = follow(world)
        self.assertFalse(world.result(reader.fill(world.now + 1)))
        world.tell(world.asked[-1], codes.DENIED, 0, None)
        world.run(1)
        self.assertRaises(dongting.Denied, world.result, reader.fill(0))
        self.assertFalse(world.result(reader.fill(0)))
        world.tell(world.asked[-1], *ONE)
        world.run(1)
        self.assertTrue(world.result(reader.fill(0)))
        reader.close()
        self.assertEqual(reader.position, 0)


class Publishers(unittest.TestCase):
    def test_the_queue_is_bounded_and_nothing_follows_an_unknown_outcome(self) -> None:
        world = World("a", answer=lambda _: None)
        publisher = Publisher(world.engine, Options(), "t")
        added = sum(publisher.add([bytes(QUEUE_BYTES // 10)]) for _ in range(100))
        self.assertEqual(added, 10)
        world.result(publisher.space())
        self.assertRaises(dongting.OutcomeUnknown, publisher.add, [b"x"])
        self.assertEqual((publisher.published, publisher.uncertain), (0, 4))
        self.assertEqual({each.number for each in world.asked if each.operation == do.PUBLISH}, {1})

    def test_batches_shrink_to_the_limit_of_the_group(self) -> None:
        stored: List[Any] = []

        def answer(asked: Asked) -> Answer:
            if len(asked.body[1]) > 100:
                return [codes.BATCH_TOO_LARGE, 0, None]
            stored.extend(asked.body[1])
            return [0, 9, len(stored) - len(asked.body[1])]

        world = World("a", answer=answer)
        publisher = Publisher(world.engine, Options(), "t")
        messages = [[b"%d" % number] for number in range(1000)]
        self.assertTrue(all(map(publisher.add, messages)))
        world.result(publisher.drain())
        self.assertEqual(stored, messages)
        self.assertLess(len(world.asked), 25)


class Arguments(unittest.TestCase):
    def test_input_that_would_be_misread_raises(self) -> None:
        engine = World("a").engine
        for call in (
            lambda: do.publish("t", 5),
            lambda: do.publish("t", "x", headers=("ab", "cd")),
            lambda: do.publish_many("t", "abc"),
            lambda: do.publish_many("t", {"key": "value"}),
            lambda: do.publish_many("t", dongting.Message(b"x")),
            lambda: do.position_set("t", "c", None),
            lambda: do.topic_add("t", keep=True),
            lambda: do.topic_add("t", keep=0.0001),
            lambda: do.topic_set("t", until_consumed="false"),
            lambda: Reader(engine, Options(), "t", start="5"),
            lambda: Reader(engine, Options(), "t", start=-1),
            lambda: Reader(engine, Options(), "t", start=1.7e9),
        ):
            self.assertRaises((TypeError, ValueError), call)


if __name__ == "__main__":
    unittest.main()
