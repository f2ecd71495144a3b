#!/usr/bin/python3
"""The pure producer and partitioned worker of the Python client, with nodes that fail. No test takes any time."""

import itertools
import random
import unittest
from collections import Counter
from datetime import datetime
from typing import Any, Dict, List

from world import Answer, Asked, World

import dongting
from dongting import codes, do, topic_listing
from dongting.engine import Options
from dongting.partitions import Partitions
from dongting.producer import Producer
from dongting.rotation import PATIENCE_S

DONE = [0, 9, 17]
DUPLICATE = [codes.DUPLICATE, 9, 17]
SESSION_LOST = [codes.SESSION_UNKNOWN, 9, None]
FULL = [codes.TOPIC_FULL, 9, None]


def scripted(*answers: Answer) -> World:
    """A node that gives these answers in turn, and then none."""
    script = iter(answers)
    return World(
        "a", answer=lambda asked: None if asked.operation == do.PING else next(script, None)
    )


class Producers(unittest.TestCase):
    def open(self, *answers: Answer) -> None:
        self.world = scripted([0, 9, [b"n", 3, 5, b"c", 1]], *answers)
        self.producer = self.world.result(Producer(self.world.engine, Options(), ["t"], "n").open())

    def publish(self) -> Any:
        return self.world.result(self.producer.publish([[b"v", None]], "d"))

    def test_a_batch_is_retried_in_a_new_session(self) -> None:
        self.open(None, SESSION_LOST, DUPLICATE)
        self.assertEqual((self.publish(), self.producer.sequence), (17, 6))
        sent = [each for each in self.world.asked[1:] if each.operation != do.PING]
        self.assertEqual([each.body[2] for each in sent], [[b"n", 3, 5, 6, b"d"]] * 3)
        self.assertEqual([each.options[2] for each in sent], [1, 1, 2])

    def test_numbers_that_may_be_used_are_never_sent_with_another_batch(self) -> None:
        for answers, error in (
            ([], dongting.OutcomeUnknown),
            ([None, SESSION_LOST, FULL], dongting.OutcomeUnknown),
            ([DUPLICATE], dongting.Duplicate),
        ):
            self.open(*answers)
            self.assertRaises(error, self.publish)
            self.assertRaisesRegex(dongting.OutcomeUnknown, "open the producer again", self.publish)

    def test_a_partly_published_batch_has_a_result_for_each_message(self) -> None:
        opened = [0, 9, [b"n", 3, 0, None, 1]]
        world = scripted(opened, opened, DONE, FULL)
        producer = world.result(Producer(world.engine, Options(), ["a", "b"], "n").open())
        with self.assertRaises(dongting.PartlyPublished) as raised:
            world.result(producer.publish([[b"v", None]] * 3, None))
        first, refused, last = raised.exception.results
        self.assertEqual((first, last), (("a", 17), ("a", 18)))
        self.assertIsInstance(refused, dongting.TopicFull)

    def test_a_cancellation_before_or_with_the_answer_closes_the_producer(self) -> None:
        for answer in None, DONE:
            self.open(answer)
            call = self.world.start(self.producer.publish([[b"v", None]], None))
            self.world.run(0.1)
            if not answer:
                self.assertRaises(RuntimeError, self.publish)
            call.abandon(self.producer.undo)
            self.assertRaisesRegex(dongting.OutcomeUnknown, "open the producer again", self.publish)


class Requests(unittest.TestCase):
    def test_a_partial_publish_tells_refused_from_unknown(self) -> None:
        world = scripted(DONE, FULL)
        topic = Partitions(world.engine, Options(), "p", 256)
        with self.assertRaises(dongting.PartlyPublished) as raised:
            world.result(topic.publish([[b"v", key] for key in (b"a", b"b", b"c", b"a")]))
        first, refused, unknown, last = raised.exception.results
        self.assertEqual([first, last], [(topic.path_for(b"a"), 17), (topic.path_for(b"a"), 18)])
        self.assertEqual([refused.name, unknown.name], ["TOPIC_FULL", "OUTCOME_UNKNOWN"])

    def test_a_feed_is_routed_by_both_paths_and_its_error_names_them(self) -> None:
        world = scripted([codes.SPANS_GROUPS, 9, [[b"m.t", 5], [b"s", None]]], DONE)
        world.engine.places.learn(b"m", 5)
        with self.assertRaisesRegex(dongting.SpansGroups, "^m.t and s: "):
            world.do(do.topic_source("m.t", "s"))
        world.do(do.topic_source("m.t", "m.s"))
        self.assertEqual([asked.group for asked in world.asked], [0, 5])

    def test_timers_are_listed_from_all_pages(self) -> None:
        world = scripted(*([0, 9, [[[name, 1, 1, 1, 1]], name < b"b"]] for name in (b"a", b"b")))
        timers = world.result(topic_listing.timer_list(world.engine, Options(), "t"))
        self.assertEqual([timer.name for timer in timers], ["a", "b"])
        self.assertEqual(world.asked[1].body, [b"t", None, b"a"])

    def test_timers_and_producers_are_not_topics(self) -> None:
        paths = ["t", "t.q", "t.@timers", "t.@producers.n", "t.@source"]
        self.assertEqual(
            [path for path in paths if dongting.Node(path, 32, None).is_topic], paths[:2]
        )

    def test_a_time_that_would_be_misread_raises(self) -> None:
        for due in {}, {"delay": -1}, {"delay": "1"}, {"at": 5}, {"delay": 0, "at": datetime.now()}:
            self.assertRaises((TypeError, ValueError), do.publish_later, "t", "v", **due)


class Workers(unittest.TestCase):
    """Partitions 1 and 3 are in another group."""

    def setUp(self) -> None:
        self.backlog = [0] * 4
        self.faults: Dict[int, Answer] = {}  # by partition
        self.held: Dict[int, int] = {}  # by token: the number of jobs, which is 0 while it waits
        self.parked: Dict[int, Asked] = {}  # reads, by token
        self.world = World("a", answer=self.answer)
        for path in b"p.1", b"p.3":
            self.world.engine.places.learn(path, 5)

    def answer(self, asked: Asked) -> Answer:
        if asked.operation in (do.SETTLE, do.TAKE_EXTEND, do.TAKE, do.TAKE_READ, do.TAKE_END):
            if asked.body[0][:3] in (b"p.1", b"p.3") and asked.group != 5:
                return [codes.MOVED, 9, [asked.body[0][:3], 5]]
        if asked.operation in (do.SETTLE, do.TAKE_EXTEND):
            return self.faults.get(int(asked.body[0].split(b".")[1]), DONE)
        if asked.operation not in (do.TAKE, do.TAKE_READ, do.TAKE_END):
            return DONE
        place, token = int(asked.body[0].split(b".")[1]), asked.body[1]
        if place in self.faults:
            return self.faults[place]
        if asked.operation == do.TAKE:
            count = min(1, self.backlog[place])
            self.backlog[place] -= count
            token = len(self.world.asked) + 1 if count or asked.body[2] else 0
            if token:
                self.held[token] = count
            return [0, 9, [5, token, count, 30000, 0, 0, count]]
        if asked.operation == do.TAKE_END:
            self.backlog[place] += self.held.pop(token, 0)
            if token in self.parked:
                self.world.tell(self.parked.pop(token), codes.NOT_HELD, 9, None)
            return DONE
        if self.held.get(token) == 0:
            self.parked[token] = asked
            return None
        return [0, 9, [token, 1, 1, 0, [[1000, [place]]]]]

    def start(self, **options: Any) -> None:
        self.worker = Partitions(self.world.engine, Options(), "p", 4).work("q", options)

    def work(self, count: int) -> List[int]:
        """Finish jobs, and return their partitions."""
        places = []
        for _ in range(count):
            (job,) = self.world.result(self.worker.next(1))
            self.assertEqual(self.held, {job.claim.token: 1})
            self.held.clear()
            job.claim.settled = True
            places.append(job.message.value)
        return places

    def test_backlogs_are_served_in_turn_with_one_take_for_each_job(self) -> None:
        self.backlog = [99] * 4
        self.start()
        first = self.work(4)
        self.world.asked.clear()
        self.assertEqual((sorted(first), self.work(8)), ([0, 1, 2, 3], first * 2))
        self.assertEqual([each.operation for each in self.world.asked], [do.TAKE, do.TAKE_READ] * 8)

    def test_empty_partitions_cost_little_but_do_not_starve(self) -> None:
        self.backlog[0] = 999
        self.start()
        self.work(100)
        self.assertLess(Counter(asked.operation for asked in self.world.asked)[do.TAKE], 120)
        self.backlog[3] = 1
        self.assertIn(3, self.work(30))

    def test_it_waits_at_all_partitions_until_a_timeout_or_a_cancellation(self) -> None:
        self.start()
        for cancels in False, True:
            waiting = self.world.start(self.worker.next(1, 1))
            self.world.run(0.5)
            self.assertEqual(len(self.parked), 4)
            if cancels:
                waiting.abandon(self.worker.undo)
            self.world.run(0.6)
            self.assertEqual((waiting.known, self.held), (True, {}))
        self.backlog[2] = 1
        self.assertEqual(len(self.world.result(self.worker.next(1, 0))), 1)

    def test_a_group_that_is_down_is_passed_over_reported_and_awaited_by_drain(self) -> None:
        self.backlog = [21, 2, 21, 2]
        self.start(drain=True)
        self.work(4)
        self.faults, began = dict.fromkeys([1, 3], [codes.NOT_LEADER, 0, None]), self.world.now
        self.assertEqual(Counter(self.work(40)), {0: 20, 2: 20})
        self.assertLess(self.world.now - began, 2 * PATIENCE_S)
        with self.assertLogs("dongting") as logs:
            self.assertEqual(self.world.result(self.worker.next(1, 1)), [])
        self.assertEqual(len(logs.output), 2)
        self.assertEqual([each.stalled for each in self.worker.sources], [False, True] * 2)
        self.faults = {}
        self.world.run(20)
        self.assertEqual(sorted(self.work(2)), [1, 3])
        self.assertEqual((self.world.result(self.worker.next(1)), self.worker.stopped), ([], True))

    def test_cancellations_do_not_renew_the_patience(self) -> None:
        for jobs_before, seed in itertools.product((0, 4), range(8)):
            random.seed(seed)  # It chooses the first partition.
            self.setUp()
            self.backlog = [99] * 4
            self.start()
            self.work(jobs_before)
            self.faults = dict.fromkeys([1, 3], [codes.NOT_LEADER, 0, None])
            places = []
            for _ in range(14):
                call = self.world.start(self.worker.next(1))
                self.world.run(0.3 * PATIENCE_S)
                if call.known:
                    (job,) = call.result()
                    job.claim.settled = True
                    places.append(job.message.value)
                else:
                    call.abandon(self.worker.undo)
            self.assertEqual(Counter(places[:8]), {0: 4, 2: 4})

    def test_a_job_is_given_up_when_its_group_is_down_for_a_whole_lease(self) -> None:
        self.backlog[1] = 1
        self.start()
        (job,) = self.world.result(self.worker.next(1))
        self.faults[1], self.backlog[0], self.held = [codes.NOT_LEADER, 0, None], 1, {}
        ack = self.world.start(job.take.conclude(job.claim, None, Options()))
        self.world.run(29)
        self.assertFalse(ack.known)
        self.world.run(30)
        self.assertRaises(dongting.NotHeld, ack.result)
        self.assertEqual(self.work(1), [0])

    def test_a_removed_queue_raises_although_other_partitions_have_jobs(self) -> None:
        self.backlog[0] = 99
        self.start()
        self.work(1)
        self.faults[2] = [codes.NOT_FOUND, 9, None]
        self.assertRaisesRegex(dongting.NotFound, "p.2.q", self.work, 50)
        self.assertEqual(self.held, {})


if __name__ == "__main__":
    unittest.main()
