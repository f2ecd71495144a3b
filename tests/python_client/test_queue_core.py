#!/usr/bin/python3
"""The pure worker of the Python client, with a node that answers late or refuses. No test takes any time."""

import gc
import itertools
import unittest
import weakref
from typing import Any, Dict, List
from unittest import mock

from world import Answer, Asked, World

import dongting
from dongting import aio_renewer, codes, do, queue_admin
from dongting.engine import Options
from dongting.operations import Reply
from dongting.pool import Pool
from dongting.queues import NO_ROOM, Claimed
from dongting.reader import Reader
from dongting.take import NO_ROOM_DELAY_MS, REST_S
from dongting.worker import Worker

TOKEN, LEASE_S = 8, 3
TAKEN = [0, 9, [5, TOKEN, 2, LEASE_S * 1000, 0, 0, 2]]
WAITING = [0, 9, [5, TOKEN, 0, LEASE_S * 1000, 0, 0, 0]]
NOT_HELD = [codes.NOT_HELD, 9, None]
READ_ONLY = [codes.READ_ONLY, 0, None]
REFERRED = [codes.UNKNOWN_GROUP, 0, None, {2: 2, 4: "tcp://down:9332"}]


class Workers(unittest.TestCase):
    def setUp(self) -> None:
        self.answers: Dict[int, Answer] = {
            do.TAKE: TAKEN,
            do.TAKE_READ: [0, 9, [TOKEN, 1, 2, 0, [[1000, [b"a"]], [1000, [b"b"]]]]],
        }
        self.world = World("a", answer=lambda asked: self.answers.get(asked.operation, [0, 9, 1]))

    def worker(self, **options: Any) -> Worker:
        return Worker(self.world.engine, Options(), "t", "q", **{"batch": 2, **options})

    def sent(self, *operations: int) -> List[Asked]:
        return [asked for asked in self.world.asked if asked.operation in operations]

    def test_a_lease_is_extended_until_the_job_timeout_which_extend_restarts(self) -> None:
        (job,) = self.world.result(self.worker(job_timeout=10).next(1))
        self.world.run(5.5)
        self.assertEqual(len(self.sent(do.TAKE_EXTEND)), 5)
        self.world.result(job.take.extend_job(job.claim))
        self.world.run(9)
        self.assertFalse(job.claim.lost)
        self.world.run(100)
        self.assertEqual(len(self.sent(do.TAKE_EXTEND)), 16)
        self.assertEqual(
            [asked.body[2:] for asked in self.sent(do.SETTLE, do.TAKE_END)],
            [[do.FAIL, 0, 1, None, "the job timeout has passed"], []],
        )
        self.assertRaises(dongting.NotHeld, self.world.result, job.take.extend_job(job.claim))

    def test_a_finished_take_is_freed_without_the_garbage_collector(self) -> None:
        gc.disable()
        self.addCleanup(gc.enable)
        worker, takes = self.worker(), weakref.WeakSet()
        for _ in range(10):
            (job,) = self.world.result(worker.next(1))
            job.claim.settled = True
            takes.add(job.take)
        self.assertEqual(set(takes), {job.take})

    def test_jobs_that_were_lost_during_a_pause_are_not_handed_out(self) -> None:
        worker = self.worker(drain=True)
        self.world.result(worker.next(1))[0].claim.settled = True
        self.answers.update({do.TAKE: WAITING, do.TAKE_EXTEND: NOT_HELD, do.TAKE_END: [0, 9, 0]})
        self.world.now += LEASE_S
        with self.assertLogs("dongting") as logs:
            self.assertEqual(self.world.result(worker.next(1)), [])
        self.assertIn("job 1: lost before the start", logs.output[0])

    def test_only_workers_that_wait_for_a_drained_queue_are_woken(self) -> None:
        self.answers[do.TAKE] = [0, 9, [5, TOKEN, 0, LEASE_S * 1000, 0, 0, 1]]
        self.answers[do.TAKE_READ] = None
        other = Worker(self.world.engine, Options(), "t", "other", drain=True)
        for worker in self.worker(drain=True), self.worker(), other:
            self.world.start(worker.next(1))
        self.world.run(0.01)
        self.answers[do.TAKE] = [0, 9, [5, 0, 0, LEASE_S * 1000, 0, 0, 0]]
        self.assertEqual(self.world.result(self.worker(drain=True).next(1)), [])
        self.assertEqual([asked.body[0] for asked in self.sent(do.TAKE_END)], [b"t.q"])

    def test_the_waits_of_a_draining_worker_grow_until_it_gets_a_job(self) -> None:
        empty = [0, 9, [5, 0, 0, LEASE_S * 1000, 0, 0, 1]]
        takes = iter([*[empty] * 7, TAKEN, WAITING])
        self.world.answer = lambda asked: (
            next(takes)
            if asked.operation == do.TAKE
            else self.answers.get(asked.operation, NOT_HELD)
        )
        worker = self.worker(drain=True)
        while jobs := self.world.result(worker.next(1)):
            jobs[0].claim.settled = True
        waits = [asked.body[2] for asked in self.sent(do.TAKE)]
        self.assertEqual(waits, [0, 40, 80, 160, 320, 500, 500, 500, 20])

    def test_a_worker_that_stops_without_the_answer_to_its_take_says_so(self) -> None:
        worker = self.worker()
        self.answers[do.TAKE] = None
        self.world.start(worker.next(1))
        self.world.run(0.1)
        with self.assertLogs("dongting") as logs:
            self.world.result(worker.close(30))
        self.assertEqual(sum("got no answer" in line for line in logs.output), 1)

    def test_jobs_of_a_lost_session_are_not_handed_out(self) -> None:
        worker = self.worker(drain=True)
        self.world.result(worker.next(1))[0].claim.settled = True
        self.answers[do.TAKE] = WAITING
        self.world.engine.session(0, 0).end()
        self.assertEqual(self.world.result(worker.next(1)), [])

    def test_a_job_that_could_not_be_failed_is_not_released(self) -> None:
        worker = self.worker()
        self.world.result(worker.next(1))
        self.answers[do.SETTLE] = [codes.BUSY, 0, None]
        self.world.result(worker.close(30))
        self.assertEqual(self.sent(do.TAKE_END, do.TAKE_EXTEND), [])
        self.assertEqual(self.world.engine.takes, set())

    def test_an_unreadable_job_is_reported_and_not_released(self) -> None:
        self.answers[do.TAKE_READ] = [codes.CORRUPT, 9, None]
        with self.assertLogs("dongting"):
            self.assertEqual(self.world.result(self.worker().next(1, 5)), [])
        self.assertEqual(self.sent(do.TAKE_END, do.TAKE_EXTEND), [])

    def test_a_take_in_flight_is_given_back_before_the_session_is_closed(self) -> None:
        self.answers[do.TAKE] = None
        waiting = self.world.start(self.worker().next(1))
        self.world.run(0.1)
        self.world.start(self.world.engine.close())
        self.world.run(0.1)
        self.world.tell(self.sent(do.TAKE)[0], *TAKEN)
        self.world.run(5)
        operations = [asked.operation for asked in self.world.asked]
        self.assertEqual(operations, [do.TAKE, do.TAKE_END, do.SESSION_CLOSE])
        self.assertRaises(dongting.Closed, waiting.result)

    def test_an_outage_a_loss_and_a_limit_are_logged_once_each(self) -> None:
        worker = self.worker()
        self.answers[do.TAKE] = None
        with self.assertLogs("dongting") as logs:
            waiting = self.world.start(worker.next(1))
            self.world.run(60)
            self.assertRaises(RuntimeError, self.world.result, worker.next(1))
            self.answers[do.TAKE] = [0, 9, [5, TOKEN, 2, 3000, 17, 3, 2]]
            self.world.run(60)
            for _ in range(3):
                self.world.result(worker.next(2))
        for words in "still trying", "17 messages", "dead letters":
            self.assertEqual(sum(words in line for line in logs.output), 1, words)
        self.assertEqual(waiting.result()[0].message.value, b"a")

    def test_takes_and_extensions_outlast_a_read_only_group(self) -> None:
        self.answers[do.TAKE] = self.answers[do.TAKE_EXTEND] = READ_ONLY
        with self.assertLogs("dongting") as logs:
            waiting = self.world.start(self.worker().next(1))
            self.world.run(60)
            self.answers[do.TAKE] = TAKEN
            self.world.run(LEASE_S)
        self.assertEqual(["read-only" in line for line in logs.output], [True, True])
        self.assertGreater(len(self.sent(do.TAKE_EXTEND)), 3)
        self.assertFalse(waiting.result()[0].claim.lost)

    def test_a_crowded_queue_is_asked_again_but_one_over_its_quota_is_not(self) -> None:
        worker = self.worker()
        self.world.result(worker.next(2))
        self.answers[do.TAKE] = [codes.OVER_QUOTA, 9, None]
        self.assertEqual(self.world.result(worker.next(1, 5)), [])
        self.assertRaises(dongting.OverQuota, self.world.result, self.worker().next(1))
        self.assertEqual(self.sent(do.TAKE)[-1].body[2], 0)

    def test_a_group_whose_hosts_are_down_is_awaited_but_a_removed_one_is_not(self) -> None:
        for opens in True, False:
            self.setUp()
            world = self.world
            self.answers[do.TOPIC_READ] = [0, 9, [3, 0, 0, 0, []]]
            reader = Reader(world.engine, Options(), "t", follow=True)
            world.result(reader.begin())
            world.opens, world.refusal = opens, REFERRED
            world.answer = lambda _: self.world.refusal
            waits = [world.start(self.worker().next(1)), world.start(reader.fill())]
            world.run(120)
            self.assertEqual([wait.known for wait in waits], [False, False])
            world.refusal = REFERRED[:3]
            world.run(30)
            for wait in waits:
                self.assertRaises(dongting.UnknownGroup, wait.result)

    def test_settling_outlasts_an_outage_under_one_number(self) -> None:
        for outage in None, REFERRED, [codes.NOT_LEADER, 0, None], READ_ONLY:
            self.setUp()
            world, usual = self.world, self.world.answer
            one, two = world.result(self.worker().next(2))
            request = do.transaction([], [do.ack(Claimed(two.claim))])
            world.answer = lambda _, answer=outage: answer
            calls = [
                world.start(one.take.extend_job(one.claim)),
                world.start(one.take.conclude(one.claim, None, Options())),
                world.start(world.engine.do(request)),
            ]
            world.run(200)
            world.answer, self.answers[do.TRANSACTION] = usual, [0, 9, [True, [[0, None]]]]
            world.run(20)
            self.assertEqual([call.result() for call in calls], [None, None, (True, [None])])
            self.assertTrue(one.claim.settled and two.claim.settled)
            sent = self.sent(do.SETTLE, do.TRANSACTION)
            self.assertEqual(len({asked.number for asked in sent}), 2)

    def test_a_stop_or_a_lost_session_leaves_an_unanswered_ack_unknown(self) -> None:
        for stops in True, False:
            self.setUp()
            worker, self.answers[do.SETTLE] = self.worker(), None
            (job,) = self.world.result(worker.next(1))
            call = self.world.start(job.take.conclude(job.claim, None, Options()))
            self.world.run(60)
            self.assertFalse(call.known)
            if stops:
                worker.stop()
            else:
                self.answers[do.SETTLE] = [codes.SESSION_UNKNOWN, 9, None]
            self.world.run(11)
            self.assertRaises(dongting.OutcomeUnknown, call.result)

    def test_an_interrupted_block_does_not_wait_for_the_end_of_an_outage(self) -> None:
        (job,) = self.world.result(self.worker().next(1))
        self.answers[do.SETTLE] = [codes.NOT_LEADER, 0, None]
        leaving = job.take.conclude(job.claim, KeyboardInterrupt(), Options(1))
        self.assertRaises(dongting.NotLeader, self.world.result, leaving, 2)

    def test_a_full_store_releases_the_job_and_slows_the_worker(self) -> None:
        worker = self.worker()
        for kind in NO_ROOM:
            (job,) = self.world.result(worker.next(1))
            with self.assertLogs("dongting") as logs:
                self.world.result(job.take.conclude(job.claim, kind(), Options()))
            self.assertIn(kind.__name__, logs.output[0])
            self.assertEqual(self.world.result(worker.next(1, REST_S / 2)), [])
        sent = [asked.body[2:] for asked in self.sent(do.SETTLE)]
        self.assertEqual(sent, [[do.RELEASE, 0, 1, NO_ROOM_DELAY_MS]] * 4)

    def test_the_log_counts_the_failed_jobs_of_a_batch(self) -> None:
        worker = self.worker()
        self.world.result(worker.next(2))
        with self.assertLogs("dongting") as logs:
            self.world.result(worker.close(10))
        self.assertIn("2 jobs from offset 0 to 1 failed", logs.output[0])

    def run_one_job(self, seconds: float, outage: float = 0) -> List[List[int]]:
        """Stop the worker before its ack is answered. Returns the operations in each frame."""
        page = [TOKEN, 1, 1, 0, [[1000, [b"a"]]]]
        self.answers.update({do.TAKE: [0, 9, [5, TOKEN, 1, 30000, 0, 0, 2, page]], do.SETTLE: None})
        worker, kernel = self.worker(batch=1), self.world.engine.kernel

        def launch(job: Any, outcome: Any) -> Any:
            kernel.at(kernel.now + seconds, outcome, None)
            if outage:
                self.answers[do.TAKE] = None
            return lambda: None

        running = self.world.start(Pool(self.world.engine, Options(), worker, 1, 10).run(launch))
        self.world.run(seconds + 0.1 + outage)
        worker.stop()
        self.world.tell(self.sent(do.SETTLE)[-1], 0, 9, 0)
        if outage:
            self.world.tell(self.sent(do.TAKE)[-1], 0, 9, [5, TOKEN + 1, 1, 30000, 0, 0, 1])
        self.world.run(0.1)
        running.result()
        frames = [[request[1] for request in frame] for frame in self.world.frames]
        return [frame for frame in frames if max(frame) >= do.TAKE]

    def test_the_next_take_goes_with_an_ack_and_is_released_at_a_stop(self) -> None:
        self.assertEqual(self.run_one_job(0.1), [[do.TAKE], [do.SETTLE, do.TAKE], [do.TAKE_END]])

    def test_that_take_outlasts_an_outage(self) -> None:
        self.assertEqual(self.run_one_job(0.1, outage=25)[-1], [do.TAKE_END])
        self.assertEqual(len({take.number for take in self.sent(do.TAKE)[1:]}), 1)

    def stop_in_an_outage(self, operation: int, grace: float, batch: int = 2) -> Any:
        """From the first job on, the node does not answer that operation. Returns the task of `run`."""
        self.answers[do.TAKE] = [0, 9, [5, TOKEN, batch, 3600000, 0, 0, batch]]
        self.answers[do.TAKE_READ] = [0, 9, [TOKEN, 1, batch, 0, [[1000, [b"a"]]] * batch]]
        worker = self.worker(batch=batch)

        def launch(job: Any, outcome: Any) -> Any:
            self.answers[operation] = None
            self.world.engine.kernel.at(self.world.now + (batch - 1), outcome, None)
            return lambda: None

        pool = Pool(self.world.engine, Options(), worker, 1, grace)
        running = self.world.start(pool.run(launch))
        self.world.run(0.5)
        worker.stop()
        return running

    def test_unstarted_jobs_are_released_after_an_outage_within_the_grace(self) -> None:
        for operation, batch in (do.TAKE_END, 2), (do.TAKE, 1):
            self.setUp()
            running = self.stop_in_an_outage(operation, 100, batch)
            self.world.run(50)
            self.assertFalse(running.known)
            self.answers.update({do.TAKE: TAKEN, do.TAKE_END: [0, 9, 1]})
            self.world.asked.clear()
            self.world.run(10)
            self.assertTrue(running.known and self.sent(do.TAKE_END))

    def test_a_finished_job_is_not_failed_when_its_worker_gives_up(self) -> None:
        running = self.stop_in_an_outage(do.SETTLE, 3)
        self.world.run(3 + Options().timeout + 0.1)
        self.assertTrue(running.known)
        self.world.run(60)
        self.assertEqual({asked.body[2] for asked in self.sent(do.SETTLE)}, {do.ACK})

    def test_the_ack_of_a_long_job_goes_alone(self) -> None:
        self.assertEqual(self.run_one_job(0.5), [[do.TAKE], [do.SETTLE]])

    def test_input_that_would_be_misread_raises(self) -> None:
        queue, run = (self.world.engine, Options(), "t", "q"), self.world.result
        for call in (
            lambda: self.worker(batch=0),
            lambda: self.worker(lease=0),
            lambda: self.worker(job_timeout=0),
            lambda: self.worker(drain="no"),
            lambda: do.ack([]),
            lambda: do.ack(dongting.Message(b"x")),
            lambda: do.to_reason(5),
            lambda: run(queue_admin.discard(*queue, None)),
            lambda: run(queue_admin.queue_seek(*queue, None)),
            lambda: run(queue_admin.queue_set(*queue, paused="false")),
            lambda: run(queue_admin.job_list(*queue, state="")),
        ):
            self.assertRaises((TypeError, ValueError), call)


class BlockedLoop(unittest.TestCase):
    def test_the_failure_of_a_job_is_sent_until_it_is_answered(self) -> None:
        take = mock.Mock(lease=LEASE_S, timeout_at=0, failures=lambda: [None])
        engine, runner = mock.Mock(takes={take}, session_ttl=1), mock.Mock()
        engine.kernel.now = 0
        runner.wait.side_effect = [Reply.own(code, "") for code in (codes.TIMEOUT, codes.SUCCESS)]
        with mock.patch.object(aio_renewer, "threading") as threading:
            threading.Event().wait.side_effect = [False] * 4 + [True]
            aio_renewer.Renewer(engine, lambda: runner)
        with mock.patch("dongting.clock.now", side_effect=itertools.count(100)):
            threading.Thread.call_args.kwargs["target"]()
        self.assertEqual(runner.wait.call_count, 2)


if __name__ == "__main__":
    unittest.main()
